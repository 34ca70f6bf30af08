package series

import (
	"sync"
	"time"

	"github.com/rollcall-metrics/rollcall/agent/filestore"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/block"
)

const (
	// maxOutlines limits the memory of outlines, in bytes.
	maxOutlines = 4 << 20
	// outlinesLifetime is how often they are all dropped, and so also those of blocks that are gone. Queries read blocks
	// in order, so evicting the least recently used would keep none that the next query needs.
	outlinesLifetime = time.Hour
)

// outlines remembers those of the closed blocks that queries have read. It is safe for concurrent use.
type outlines struct {
	mu     sync.Mutex
	known  map[outlineKey]*block.Outline
	bytes  int
	expiry time.Time
}

// An outlineKey identifies a version of a block, which is immutable.
type outlineKey struct {
	node string
	id   filestore.ID
}

// get returns an outline, or nil.
func (o *outlines) get(key outlineKey) *block.Outline {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.known[key]
}

// put adds or replaces an outline, unless there is no room or its block may still grow.
func (o *outlines) put(key outlineKey, outline block.Outline) {
	o.expire()
	o.mu.Lock()
	defer o.mu.Unlock()
	grown := outline.Bytes()
	if old := o.known[key]; old != nil {
		grown -= old.Bytes()
	}
	if grown <= 0 || o.bytes+grown > maxOutlines || key.id.To > time.Now().Unix()-maxLate {
		return
	}
	o.known[key] = &outline
	o.bytes += grown
}

// expire drops all outlines if their time is over.
func (o *outlines) expire() {
	o.mu.Lock()
	defer o.mu.Unlock()
	if now := time.Now(); now.After(o.expiry) {
		o.known = map[outlineKey]*block.Outline{}
		o.bytes = 0
		o.expiry = now.Add(outlinesLifetime)
	}
}

// An outlinedBlock is the [contents] of a file, which it opens only for series that it may have.
type outlinedBlock struct {
	*block.Outline
	reader *reader
	at     location
}

func (b outlinedBlock) Select(s *block.Scanner, yield func(block.Series)) error {
	if !b.MayMatch(s.Matchers) {
		return nil
	}
	return b.reader.readEncoded(b.at, b.Open, func(c contents) error { return c.Select(s, yield) })
}
