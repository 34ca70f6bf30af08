package series

import (
	"time"

	"github.com/rollcall-metrics/rollcall/agent/filestore"
	"github.com/rollcall-metrics/rollcall/pkg/bounded"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/block"
)

const (
	// maxMetaBytes limits the memory of a [metaCache].
	maxMetaBytes = 4 << 20
	// metaLifetime is how long an unused entry is kept, such as the entry of a block that is gone.
	metaLifetime = time.Hour
)

// A metaCache has the [block.Meta] of the closed blocks that queries have read. It is safe for concurrent use.
type metaCache struct {
	*bounded.Map[blockKey, *block.Meta]
}

// A blockKey identifies a version of a block, which is immutable.
type blockKey struct {
	node string
	id   filestore.ID
}

func newMetaCache() metaCache {
	return metaCache{bounded.NewMap[blockKey, *block.Meta](maxMetaBytes, metaLifetime)}
}

// add keeps a meta, unless the cache has as much of its block already, or that block may still grow.
func (c metaCache) add(key blockKey, meta block.Meta) {
	old, known := c.Get(key)
	addsNothing := known && old.Bytes() >= meta.Bytes()
	mayGrow := key.id.To > time.Now().Unix()-maxLate
	if !addsNothing && !mayGrow {
		c.Put(key, &meta, meta.Bytes())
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
