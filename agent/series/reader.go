package series

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"math"
	"slices"

	"github.com/rollcall-metrics/rollcall/agent/filestore"
	"github.com/rollcall-metrics/rollcall/agent/ring"
	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/block"
	"github.com/rollcall-metrics/rollcall/pkg/period"
)

const (
	// margin is how far the contents of a block may lie outside the period of its ID, in seconds.
	margin = maxLate + labelled.MaxSkew
	// maxPeriods limits the periods in the records that one query holds in memory. A block without failures
	// has two for each source.
	maxPeriods = 1 << 19

	whyPaused = "the agent was restarting, or stopped before it had stored the series"
	whyLost   = "the series were damaged, or deleted for lack of room; see --max-series-disk and --max-copies-disk"
)

var errTooLong = errors.New("the period has too many blocks of series; select a shorter one")

// Reader returns the series of a node: the agent's own, including restored blocks, or one of which it has a
// copy. Any other node has no series and no collections. The reader always has the store's current contents.
func (s *Store) Reader(node string) labelled.Reader {
	return &reader{store: s, node: node, maxGathered: maxGathered}
}

type reader struct {
	store       *Store
	node        string
	maxGathered int
}

// A location is where a version of a block is. Only one of open, payload and files is set.
type location struct {
	id      filestore.ID
	open    *block.Builder
	payload []byte
	files   *filestore.Store
}

// contents is an open or an encoded block.
type contents interface {
	Records() []block.Record
	Select(*block.Scanner, func(block.Series)) error
}

// around returns the period that the ID of a block overlaps if it has points from start through end, in Unix milliseconds.
func around(start, end int64) period.Period {
	return period.Period{From: start/1000 - margin - 1, To: end/1000 + margin + 1}
}

// blocks lists the longest version of each block that overlaps a period, sorted by start.
func (r *reader) blocks(p period.Period) []location {
	var all []location
	s, stores := r.store, []*filestore.Store{r.store.cfg.Copies}
	if r.node == s.cfg.Node { // Other nodes in the own store came with the disk.
		stores = []*filestore.Store{s.cfg.Own, s.cfg.Copies}
		s.mu.RLock() // Memory comes first, because blocks move from there to the disk.
		if s.open != nil {
			all = append(all, location{id: s.open.id, open: s.open.Builder})
		}
		for _, b := range s.waiting {
			all = append(all, location{id: b.id, payload: b.payload})
		}
		s.mu.RUnlock()
		all = slices.DeleteFunc(all, func(at location) bool { return at.id.To <= p.From || at.id.From >= p.To })
	}
	for _, files := range stores {
		ids := files.BlocksIn(r.node, filestore.KindSeries, p)
		all = slices.Grow(all, len(ids))
		for _, id := range ids {
			all = append(all, location{id: id, files: files})
		}
	}
	slices.SortStableFunc(all, func(a, b location) int {
		return cmp.Or(cmp.Compare(a.id.From, b.id.From), cmp.Compare(a.id.Seq, b.id.Seq), cmp.Compare(b.id.To, a.id.To))
	})
	return slices.CompactFunc(all, func(a, b location) bool { return a.id.From == b.id.From && a.id.Seq == b.id.Seq })
}

// read calls f with a block, unless that has expired or has an unknown format. The error wraps
// [ring.ErrDamaged] if the block was damaged, and is now deleted.
func (r *reader) read(ctx context.Context, at location, f func(contents) error) error {
	labelled.ReportProgress(ctx)
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	if at.open != nil {
		r.store.mu.RLock()
		defer r.store.mu.RUnlock()
		return f(at.open)
	}
	if meta, ok := r.store.metas.Get(blockKey{r.node, at.id}); ok {
		return f(lazyBlock{meta, r, at})
	}
	return r.readEncoded(at, block.Open, f)
}

// readEncoded is like read for a block that is not open.
func (r *reader) readEncoded(at location, open func(io.ReaderAt, int64) (*block.Block, error), f func(contents) error) error {
	decode := func(in io.ReaderAt, size int64) error {
		b, err := open(in, size)
		if err == nil {
			err = f(b)
		}
		switch {
		case err == nil:
			r.store.metas.add(blockKey{r.node, at.id}, b.Meta)
		case errors.Is(err, block.ErrFormat):
			r.store.metrics.invalid.Inc()
			return nil
		case errors.Is(err, block.ErrInvalid):
			r.store.metrics.invalid.Inc()
			return fmt.Errorf("%w: %w", ring.ErrDamaged, err)
		}
		return err
	}
	if at.files != nil {
		return at.files.Read(r.node, at.id, decode)
	}
	return decode(bytes.NewReader(at.payload), int64(len(at.payload)))
}

// A record is that of one source in one block.
type record struct {
	*block.Record
	id filestore.ID
	// hidden is the part of Stored that a later block has too. It is set by hideOverlaps.
	hidden period.Set
	// keptBefore is the first reading of the blocks that hide this one, in Unix milliseconds. Earlier points
	// remain visible, so that an update of the agent does not change the past.
	keptBefore int64
	// lastFound is the last decoded series that the block has.
	lastFound *gathered
}

// records holds the records that a query has read.
type records struct {
	bySource map[labelled.Source][]*record
	periods  int
}

// add adds the records of a block, and returns them.
func (rs *records) add(id filestore.ID, c contents) (added []*record, err error) {
	if rs.bySource == nil {
		rs.bySource = map[labelled.Source][]*record{}
	}
	all := c.Records()
	for i := range all {
		r := &all[i]
		rs.periods += r.Periods()
		added = append(added, &record{Record: r, id: id})
		rs.bySource[r.Source] = append(rs.bySource[r.Source], added[len(added)-1])
	}
	if rs.periods > maxPeriods {
		return nil, errTooLong
	}
	return added, nil
}

// hideOverlaps leaves each interval of a source to the last block that has it. It sorts the records, with
// the last one first.
func (rs *records) hideOverlaps() {
	for _, all := range rs.bySource {
		slices.SortStableFunc(all, func(a, b *record) int { return cmp.Compare(b.id.Seq, a.id.Seq) })
		if areDisjoint(all) {
			continue
		}
		var later period.Set
		for i, r := range all {
			r.hidden = r.Stored.Intersect(later)
			later = later.Union(r.Stored)
			if len(r.hidden) > 0 {
				r.keptBefore = firstReading(all[:i], r.hidden.Bounds())
			}
		}
	}
}

// areDisjoint reports whether each record ends before the previous one begins, as they usually do.
func areDisjoint(all []*record) bool {
	limit := int64(math.MaxInt64)
	for _, r := range all {
		if len(r.Stored) == 0 {
			continue
		}
		stored := r.Stored.Bounds()
		if stored.To > limit {
			return false
		}
		limit = stored.From
	}
	return true
}

// firstReading returns the earliest first reading of the records that overlap a period or end at its start.
func firstReading(all []*record, p period.Period) int64 {
	first := int64(math.MaxInt64)
	for _, r := range all {
		if stored := r.Stored.Bounds(); stored.From < p.To && stored.To >= p.From {
			first = min(first, r.First)
		}
	}
	return first
}

// Collections implements [labelled.Reader].
func (r *reader) Collections(ctx context.Context, p period.Period) (all []labelled.Collection, err error) {
	var rs records
	for _, at := range r.blocks(period.Period{From: p.From - margin - maxPause, To: math.MaxInt64}) {
		err := r.read(ctx, at, func(c contents) error {
			_, err := rs.add(at.id, c)
			return err
		})
		if err != nil && !filestore.IsGone(err) {
			return nil, fmt.Errorf("read the series of %s: %w", r.node, err)
		}
		if at.id.From-margin-maxPause >= p.To { // The first block after p reports whether earlier ones are lost.
			break
		}
	}
	rs.hideOverlaps()
	horizon := r.store.cfg.Copies.Horizon()
	if r.node == r.store.cfg.Node {
		horizon = r.store.cfg.Own.Horizon()
	}
	for _, source := range slices.Sorted(maps.Keys(rs.bySource)) {
		if c := collection(rs.bySource[source], p, horizon); len(c.Enabled) > 0 {
			all = append(all, c)
		}
	}
	return all, nil
}

// collection merges the records of a source. Blocks that end before horizon have expired, and are not lost.
func collection(all []*record, p period.Period, horizon int64) labelled.Collection {
	c := labelled.Collection{Source: all[0].Source}
	var stored, final, enabled []period.Period
	for _, r := range all {
		stored = append(stored, r.Stored...)
		final = append(final, r.Final...)
		enabled = append(enabled, r.Enabled...)
		enabled = append(enabled, period.Period{From: max(r.Since, horizon), To: r.Enabled.Bounds().To})
		if len(r.Enabled.Within(p)) > 0 {
			c.Interval = max(c.Interval, r.Interval)
		}
		for metric, set := range r.Dropped {
			set = set.Subtract(r.hidden).Within(p)
			if len(set) == 0 {
				continue
			}
			if c.Dropped == nil {
				c.Dropped = map[string]period.Set{}
			}
			c.Dropped[metric] = c.Dropped[metric].Union(set)
		}
	}
	c.Stored = period.Of(stored...).Within(p)
	c.Final = period.Of(final...).Within(p)
	running := period.Of(enabled...)
	var pauses period.Set
	for i := 1; i < len(running); i++ {
		if pause := (period.Period{From: running[i-1].To, To: running[i].From}); pause.To-pause.From <= maxPause {
			pauses = append(pauses, pause)
		}
	}
	c.Interval, c.Enabled = cmp.Or(c.Interval, all[0].Interval), running.Union(pauses).Within(p)

	if missing := c.Enabled.Subtract(c.Stored); len(missing) > 0 {
		last := period.Set{{From: missing.Bounds().To - 1, To: missing.Bounds().To}}
		switch i := slices.IndexFunc(all, func(r *record) bool { return r.Enabled.Contains(last) }); {
		case i >= 0:
			c.Why = all[i].Why
		case pauses.Contains(last):
			c.Why = whyPaused
		case !slices.ContainsFunc(all, func(r *record) bool { return period.Of(r.Enabled.Bounds()).Contains(last) }):
			c.Why = whyLost
		}
	}
	return c
}
