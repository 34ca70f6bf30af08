package store

import (
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/copies"
)

const (
	// copyOverhead is the disk space of a copy's directory and its state, in bytes.
	copyOverhead = 2 * pageSize
	// expireAlone is how long the store waits for aggregators before it expires blocks itself. It
	// then lags behind their last order by as much, so their clock decides whenever they run.
	expireAlone = time.Hour
	// refetchAfter is the minimum time from an eviction until the blocks may be fetched again. It
	// limits the traffic if the free space of the file system fluctuates.
	refetchAfter = 15 * time.Minute
)

// Expire deletes the blocks of all copies that end at or before a time, in Unix seconds. They are
// not fetched again. Zero has no effect.
func (s *Store) Expire(before int64) {
	if before <= 0 {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.expireBefore, s.expireAt, s.horizon = before, time.Now(), before
	s.expire()
}

// expire deletes expired blocks, and the copies that are no longer needed. It measures time with
// the monotonic clock, so a jump of the wall clock deletes nothing. The caller holds s.mu.
func (s *Store) expire() {
	if alone := time.Since(s.expireAt) - expireAlone; alone > 0 {
		s.horizon = s.expireBefore + int64(alone/time.Second)
	}
	for _, c := range s.copies {
		expired := s.remove(c, func(f *file) bool { return f.To <= s.horizon && !f.receiving })
		if c.EvictedBefore != 0 && c.EvictedBefore <= s.horizon {
			c.EvictedBefore, c.unsaved = 0, true
		}
		if len(c.files) == 0 && c.receivers == 0 && c.EvictedBefore == 0 && (expired || time.Since(c.heldAt) > copies.FetchFor) {
			s.drop(c)
		}
	}
}

// used returns the disk space of all copies. The caller holds s.mu.
func (s *Store) used() (bytes int64) {
	for _, c := range s.copies {
		bytes += c.bytes + copyOverhead
	}
	return bytes
}

// measure updates s.limit. The caller runs in change, so deleted files are gone.
func (s *Store) measure() {
	usage, err := s.fs.GetDiskUsage(s.cfg.Dir)
	spare := int64(min(usage.AvailBytes, 1<<62)) - s.cfg.Ring.Reserve()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.limit = s.cfg.Budget
	if err == nil { // not every file system reports its usage
		s.limit = max(0, min(s.limit, s.used()+spare))
	}
}

// makeRoom evicts blocks until need more bytes fit, for a block of c that ends at the time to. It
// returns false if that block is the one to evict. The caller runs in change.
func (s *Store) makeRoom(c *nodeCopy, to, need int64) bool {
	s.measure()
	s.mu.Lock()
	defer s.mu.Unlock()
	for {
		var from *nodeCopy
		var oldest *file
		switch {
		case need > min(s.limit, s.cfg.Ring.MaxDisk()):
		case c.bytes+need > s.cfg.Ring.MaxDisk():
			// No ring is that large. So a faulty source cannot displace all other copies.
			from, oldest = c, c.oldest()
		case s.used()+s.incoming+need > s.limit:
			from, oldest = s.victim()
		default:
			return true
		}
		if oldest == nil || s.evictsFirst(c, to, from, oldest.To) {
			s.evict(c, to)
			return false
		}
		s.evict(from, oldest.To)
	}
}

// enforceLimit evicts blocks while the copies exceed the limit. If there is ample room instead, it
// allows evicted blocks to be fetched again. The caller runs in change.
func (s *Store) enforceLimit() {
	s.measure()
	s.mu.Lock()
	defer s.mu.Unlock()
	for s.used() > s.limit {
		c, f := s.victim()
		if f == nil {
			return
		}
		s.evict(c, f.To)
	}
	if s.limit-s.used() <= s.cfg.Budget/2 {
		return
	}
	for _, c := range s.copies {
		if c.EvictedBefore != 0 && c.bytes < s.cfg.Ring.MaxDisk()/2 && time.Since(c.evictedAt) >= refetchAfter {
			c.EvictedBefore, c.unsaved = 0, true
			c.losses++
		}
	}
}

// oldest returns the file that ends first, or nil.
func (c *nodeCopy) oldest() (oldest *file) {
	for _, f := range c.files {
		if oldest != nil && f.From >= oldest.To {
			break
		}
		if oldest == nil || f.To < oldest.To {
			oldest = f
		}
	}
	return oldest
}

// victim returns the next file to evict, or nil. The caller holds s.mu.
func (s *Store) victim() (from *nodeCopy, oldest *file) {
	for _, c := range s.copies {
		if f := c.oldest(); f != nil && (oldest == nil || s.evictsFirst(c, f.To, from, oldest.To)) {
			from, oldest = c, f
		}
	}
	return from, oldest
}

// evictsFirst reports whether a block of a is evicted before a block of b, given their ends.
func (s *Store) evictsFirst(a *nodeCopy, aTo int64, b *nodeCopy, bTo int64) bool {
	if own := s.cfg.Node; (a.node == own) != (b.node == own) {
		return b.node == own
	}
	return aTo < bTo || aTo == bTo && a.node <= b.node
}

// evict deletes the blocks of c that end at or before the time to. The caller holds s.mu.
func (s *Store) evict(c *nodeCopy, to int64) {
	if c.EvictedBefore == 0 {
		s.log.Warn("no room: the oldest blocks are evicted", "dir", s.cfg.Dir, "node", c.node, "budget", s.cfg.Budget, "usable", s.limit)
	}
	c.EvictedBefore, c.evictedAt, c.unsaved = max(c.EvictedBefore, to), time.Now(), true
	s.remove(c, func(f *file) bool { return f.To <= to })
	s.wakeUp()
}
