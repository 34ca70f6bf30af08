package filestore

import (
	"github.com/rollcall-metrics/rollcall/pkg/copies"
	"github.com/rollcall-metrics/rollcall/pkg/period"
)

// periods returns the union of the periods of the blocks of one kind. The caller holds Store.mu.
func (c *nodeCopy) periods(kind string) period.Set {
	var joined []period.Period
	for _, f := range c.files {
		last := len(joined) - 1
		switch {
		case f.Kind != kind:
		case last >= 0 && f.From <= joined[last].To:
			joined[last].To = max(joined[last].To, f.To)
		default:
			joined = append(joined, f.Period)
		}
	}
	return period.Of(joined...)
}

// kinds describes the change log and the series of c. It omits other kinds, of which a faulty source could send
// any number. The result is not nil. The caller holds Store.mu.
func (c *nodeCopy) kinds() map[copies.Kind]copies.Stored {
	kinds := map[copies.Kind]copies.Stored{}
	for _, kind := range []copies.Kind{copies.States, copies.Series} {
		if periods := c.periods(string(kind)); len(periods) > 0 {
			kinds[kind] = copies.Stored{Periods: periods}
		}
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
