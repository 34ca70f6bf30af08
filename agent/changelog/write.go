package changelog

import (
	"context"
	"math"
	"math/rand/v2"
	"reflect"
	"time"

	"github.com/rollcall-metrics/rollcall/agent/filestore"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

const (
	// maxSpan is the age at which a block is closed, in seconds. A block repeats the state of all objects,
	// so long blocks make queries cheap. But it expires as a whole, and damage loses all of it.
	maxSpan = 6 * 3600
	// minChanges is the number of changes and events that fit into any block. A node with more objects
	// has room for one change of each, so the repeated states take at most half of the log.
	minChanges = 128
	// maxEventAge limits how far an event may precede its update, in seconds, and so the blocks that the
	// update reads. The API server keeps events for an hour by default.
	maxEventAge = 2 * 3600
)

// write stores an update. The caller has the turn.
func (s *Store) write(ctx context.Context, u state.Update) error {
	if err := s.cfg.Own.Err(); err != nil {
		return err
	}
	changed := extent(u)
	horizon := s.horizon(changed.To)
	changed.From = max(changed.From, horizon)

	var open *state.Log
	r := s.newReader(ctx, &state.Filter{Kinds: kinds()})
	for _, id := range s.cfg.Own.Blocks(s.cfg.Node, Kind) {
		if id.To <= changed.From && id != s.open {
			continue
		}
		l, err := r.add(block{s.cfg.Own, s.cfg.Node, id})
		if err != nil {
			return err
		}
		if id == s.open {
			open = l
		}
	}
	stored := state.Merge(r.logs...)
	updated, err := stored.Apply(u)
	if err != nil {
		return err
	}

	id := s.open
	if open == nil || isFull(open) || changed.To-id.From > maxSpan {
		id = newID(max(stored.Watched.Bounds().To-1, changed.From))
	}
	if late := (period.Period{From: changed.From, To: id.From}); !late.Empty() && !reflect.DeepEqual(during(&stored, late), during(&updated, late)) {
		id = newID(late.From)
	}
	// Holders identify a version by its end, so each version must end later than the previous one.
	id.To = max(id.To+1, changed.To, updated.Watched.Bounds().To)
	payload, err := encode(during(&updated, period.Period{From: id.From, To: math.MaxInt64}))
	if err != nil {
		return err
	}
	if err := s.cfg.Own.Put(ctx, id, payload); err != nil {
		return err
	}
	s.open = id
	s.cfg.Own.Expire(horizon)
	return nil
}

// newID returns the ID of an empty block. Its number is random, because holders may have a block with
// the same start from an earlier agent of the node.
func newID(from int64) (id filestore.ID) {
	id.Kind, id.Seq, id.From, id.To = Kind, rand.Uint64(), from, from
	return id
}

// horizon returns the time before which the log expires, given the aggregator's time.
func (s *Store) horizon(now int64) int64 {
	horizon := now - int64(s.cfg.Retention/time.Second)
	if sampled := s.cfg.Sampled(); len(sampled) > 0 {
		horizon = min(horizon, sampled[0].From)
	}
	return max(horizon, 0)
}

// extent returns the period in which an update may change a log. An object's first version is no
// change if it precedes the watched time. It may be days old, and all blocks since then would be read.
func extent(u state.Update) period.Period {
	p := u.Watched.Bounds()
	for _, h := range u.Histories {
		for i, v := range h.Versions {
			p.To = max(p.To, v.At+1)
			if i > 0 {
				p.From = min(p.From, v.At)
			}
		}
	}
	for _, e := range u.Events { // Its times come from any clock in the cluster, so they do not set the end.
		p.From = min(p.From, max(e.First, u.Watched.Bounds().From-maxEventAge))
	}
	return p
}

// isFull reports whether a block has so many changes that the next update should begin a new one.
func isFull(l *state.Log) bool {
	objects, entries, end := 0, 0, l.Watched.Bounds().To
	for i := range l.Histories {
		h := &l.Histories[i]
		entries += len(h.Versions)
		if h.Ended() == 0 {
			objects++
		}
	}
	for _, e := range l.Events {
		if e.Last < end { // A new block would repeat the others.
			entries++
		}
	}
	return entries-objects >= max(minChanges, objects)
}

// during returns the part of a node's log in a period.
func during(l *state.Log, p period.Period) state.Log {
	return l.Select(&state.Filter{Period: p, Kinds: kinds()})
}

// kinds returns the kinds in a node's log.
func kinds() []state.Kind { return []state.Kind{state.KindNode, state.KindPod, state.KindEvent} }
