package filestore

import (
	"cmp"
	"math"
	"time"

	"github.com/rollcall-metrics/rollcall/agent/ring"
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

// Horizon returns the time at or before which blocks have expired, in Unix seconds.
func (s *Store) Horizon() int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.horizon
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
		if c.SeriesEvictedBefore != 0 && c.SeriesEvictedBefore <= s.horizon {
			c.SeriesEvictedBefore, c.unsaved = 0, true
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

// measure updates s.limit, and returns the bytes that the store may still take from the file system. The
// caller runs in change, so deleted files are gone.
func (s *Store) measure() (spare int64) {
	spare = math.MaxInt64 / 2
	if usage, err := s.fs.GetDiskUsage(s.cfg.Dir); err == nil { // not every file system reports its usage
		spare = int64(min(usage.AvailBytes, uint64(spare))) - s.reserved()
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.limit = s.cfg.Budget
	if !s.isOwn() {
		s.limit = max(0, min(s.limit, s.used()+spare))
	}
	return spare
}

// reserved returns the free space that the store must leave, in bytes. Copies leave what the node's own
// data needs to reach its limits.
func (s *Store) reserved() int64 {
	if s.isOwn() {
		return ring.MinFree
	}
	bytes := s.cfg.Ring.Reserve()
	for _, own := range s.cfg.Own {
		own.mu.Lock()
		bytes += max(0, own.cfg.Budget-own.used())
		own.mu.Unlock()
	}
	return bytes
}

// perCopy returns the size limit of one copy, in bytes. A node with this agent's settings has no more data. So a
// faulty source cannot displace all other copies.
func (s *Store) perCopy() int64 {
	if s.isOwn() {
		return s.cfg.Budget
	}
	bytes := s.cfg.Ring.MaxDisk()
	for _, own := range s.cfg.Own {
		bytes += own.cfg.Budget
	}
	return bytes
}

// makeRoom evicts blocks until need more bytes fit, for the block id of c. It returns false if that block is
// the one to evict. The agent's own blocks are evicted only for their budget, because the file system may be
// full for just a moment. The caller runs in change.
func (s *Store) makeRoom(c *nodeCopy, id ID, need int64) bool {
	if spare := s.measure(); s.isOwn() && need > spare {
		return false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	perCopy, incoming := s.perCopy(), s.incoming
	if id.isSeries() {
		incoming += s.incomingSeries
	}
	for {
		var from *nodeCopy
		var first *file
		switch {
		case need > min(s.limit, perCopy):
		case c.bytes+need > perCopy:
			from, first = c, c.victim()
		case s.used()+incoming+need > s.limit:
			from, first = s.victim()
		default:
			return true
		}
		if first == nil || s.evictsFirst(c, id, from, first.ID) {
			s.evict(c, id)
			return false
		}
		s.evict(from, first.ID)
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
		s.evict(c, f.ID)
	}
	free, series := s.limit-s.used(), int64(0)
	for _, c := range s.copies {
		series += c.seriesBytes()
	}
	for _, c := range s.copies {
		refetch := func(before *int64, free, size int64) {
			if *before != 0 && free > s.cfg.Budget/2 && size < s.perCopy()/2 && time.Since(c.evictedAt) >= refetchAfter {
				*before, c.unsaved = 0, true
				c.losses++
			}
		}
		refetch(&c.EvictedBefore, free+series, c.bytes-c.seriesBytes())
		if !s.isOwn() { // The agent's own blocks are restored into its copy.
			refetch(&c.SeriesEvictedBefore, free, c.bytes)
		}
	}
}

// victim returns the next file of c to evict, or nil: the series or else the file that ends first.
func (c *nodeCopy) victim() (first *file) {
	for _, f := range c.files {
		if first == nil || cmp.Or(seriesLast(first.ID, f.ID), cmp.Compare(f.To, first.To)) < 0 {
			first = f
		}
	}
	return first
}

// victim returns the next file to evict, or nil. The caller holds s.mu.
func (s *Store) victim() (from *nodeCopy, first *file) {
	for _, c := range s.copies {
		if f := c.victim(); f != nil && (first == nil || s.evictsFirst(c, f.ID, from, first.ID)) {
			from, first = c, f
		}
	}
	return from, first
}

// evictsFirst reports whether the block aID of a is evicted before the block bID of b.
func (s *Store) evictsFirst(a *nodeCopy, aID ID, b *nodeCopy, bID ID) bool {
	if aID.isSeries() != bID.isSeries() {
		return aID.isSeries()
	}
	if own := s.cfg.Node; (a.node == own) != (b.node == own) {
		return b.node == own
	}
	return aID.To < bID.To || aID.To == bID.To && a.node <= b.node
}

// evict deletes the blocks of c that end no later than id. If that is a block of series, it deletes only
// series. The caller holds s.mu.
func (s *Store) evict(c *nodeCopy, id ID) {
	c.evictedAt, c.unsaved = time.Now(), true
	s.wakeUp()
	if id.isSeries() {
		s.evictSeries(c, id.To)
		return
	}
	if c.EvictedBefore == 0 {
		s.log.Warn("no room: the oldest blocks are evicted", "dir", s.cfg.Dir, "node", c.node, "budget", s.cfg.Budget, "usable", s.limit)
	}
	c.EvictedBefore = max(c.EvictedBefore, id.To)
	s.remove(c, func(f *file) bool { return f.To <= id.To })
}
