package filestore

import "github.com/rollcall-metrics/rollcall/pkg/copies"

// KindSeries is the kind of the blocks of labelled series. In copies, they take only the room that other
// kinds leave.
const KindSeries = string(copies.Series)

func (id ID) isSeries() bool { return id.Kind == KindSeries }

// Series returns the disk space of a node's series in bytes, and the time before which they were evicted.
func (s *Store) Series(node string) (bytes, evictedBefore int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if c := s.copies[node]; c != nil {
		return c.seriesBytes(), max(c.EvictedBefore, c.SeriesEvictedBefore)
	}
	return 0, 0
}

// seriesBytes returns the part of c.bytes that is series.
func (c *nodeCopy) seriesBytes() (bytes int64) {
	for _, f := range c.files {
		if f.isSeries() {
			bytes += diskSpace(f.size)
		}
	}
	return bytes
}

// evictSeries deletes the series of c that end at or before the time to. The caller holds s.mu.
func (s *Store) evictSeries(c *nodeCopy, to int64) {
	if c.SeriesEvictedBefore == 0 {
		s.log.Warn("no room: the oldest series are evicted", "dir", s.cfg.Dir, "node", c.node, "budget", s.cfg.Budget, "usable", s.limit)
	}
	c.SeriesEvictedBefore = max(c.SeriesEvictedBefore, to)
	s.remove(c, func(f *file) bool { return f.isSeries() && f.To <= to })
}

// limit shortens the list of files to what every source accepts. It omits the oldest series first, and
// excludes them, so that they are not sent again.
func (w *Want) limit() {
	excess, kept := len(w.Have)-(maxHave-1), w.Have[:0] // SeriesAfter takes the place of one file
	for _, id := range w.Have {
		if excess > 0 && id.isSeries() {
			w.SeriesAfter, excess = max(w.SeriesAfter, id.To), excess-1
		} else {
			kept = append(kept, id)
		}
	}
	w.Have = kept[max(0, excess):]
}

// seriesLast orders the blocks of series after all others.
func seriesLast(a, b ID) int {
	switch {
	case a.isSeries() == b.isSeries():
		return 0
	case a.isSeries():
		return 1
	}
	return -1
}
