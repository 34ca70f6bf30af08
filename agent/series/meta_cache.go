package series

import (
	"sync"
	"time"

	"github.com/rollcall-metrics/rollcall/agent/filestore"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/block"
)

const (
	// maxMetas limits the memory of outlines, in bytes.
	maxMetas = 4 << 20
	// outlinesLifetime is how often they are all dropped, and so also those of blocks that are gone. Queries read blocks
	// in order, so evicting the least recently used would keep none that the next query needs.
	outlinesLifetime = time.Hour
)

// outlines remembers those of the closed blocks that queries have read. It is safe for concurrent use.
type outlines struct {
	mu     sync.Mutex
	known  map[blockKey]*block.Meta
	bytes  int
	expiry time.Time
}

// A blockKey identifies a version of a block, which is immutable.
type blockKey struct {
	node string
	id   filestore.ID
}

// get returns an meta, or nil.
func (o *outlines) get(key blockKey) *block.Meta {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.known[key]
}

// put adds or replaces an meta, unless there is no room or its block may still grow.
func (o *outlines) put(key blockKey, meta block.Meta) {
	o.expire()
	o.mu.Lock()
	defer o.mu.Unlock()
	grown := meta.Bytes()
	if old := o.known[key]; old != nil {
		grown -= old.Bytes()
	}
	if grown <= 0 || o.bytes+grown > maxMetas || key.id.To > time.Now().Unix()-maxLate {
		return
	}
	o.known[key] = &meta
	o.bytes += grown
}

// expire drops all outlines if their time is over.
func (o *outlines) expire() {
	o.mu.Lock()
	defer o.mu.Unlock()
	if now := time.Now(); now.After(o.expiry) {
		o.known = map[blockKey]*block.Meta{}
		o.bytes = 0
		o.expiry = now.Add(outlinesLifetime)
	}
}

// A lazyBlock is the [contents] of a file, which it opens only for series that it may have.
type lazyBlock struct {
	*block.Meta
	reader *reader
	at     location
}

func (b lazyBlock) Select(s *block.Scanner, yield func(block.Series)) error {
	if !b.MayMatch(s.Matchers) {
		return nil
	}
	return b.reader.readEncoded(b.at, b.Open, func(c contents) error { return c.Select(s, yield) })
}
