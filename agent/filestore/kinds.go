package filestore

import (
	"github.com/rollcall-metrics/rollcall/pkg/copies"
	"github.com/rollcall-metrics/rollcall/pkg/period"
)

// kinds describes the change log and the series of c. It omits other kinds, of which a faulty source could send
// any number. The result is not nil. The caller holds Store.mu.
func (c *nodeCopy) kinds() map[copies.Kind]copies.Stored {
	blocks := map[copies.Kind][]period.Period{}
	for _, f := range c.files {
		if kind := copies.Kind(f.Kind); kind == copies.States || kind == copies.Series {
			blocks[kind] = append(blocks[kind], f.Period)
		}
	}
	kinds := make(map[copies.Kind]copies.Stored, len(blocks))
	for kind, periods := range blocks {
		kinds[kind] = copies.Stored{Periods: period.Of(periods...)}
	}
	if c.SeriesEvictedBefore != 0 {
		kinds[copies.Series] = copies.Stored{Periods: kinds[copies.Series].Periods, EvictedBefore: c.SeriesEvictedBefore}
	}
	return kinds
}

// OwnKinds describes the blocks of [Config.Own]. The result is not nil. It never waits for the disk.
func (s *Store) OwnKinds() map[copies.Kind]copies.Stored {
	kinds := map[copies.Kind]copies.Stored{}
	for _, own := range s.cfg.Own {
		own.mu.Lock()
		if c := own.copies[s.cfg.Node]; c != nil {
			stored := c.kinds()[copies.Kind(own.cfg.Kind)]
			stored.EvictedBefore = max(c.EvictedBefore, c.SeriesEvictedBefore)
			kinds[copies.Kind(own.cfg.Kind)] = stored
		}
		own.mu.Unlock()
	}
	return kinds
}
