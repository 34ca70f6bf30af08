package changelog

import (
	"context"
	"errors"
	"math"
	"math/rand/v2"
	"reflect"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/agent/filestore"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

const (
	// maxSpan is the age at which a block is closed, in seconds. A block repeats the state of all objects,
	// so long blocks make queries cheap. But it expires as a whole, and damage loses all of it.
	maxSpan = 6 * 3600
	// minChanges is the number of changes and events that fit into any block. A node with more objects has
	// room for two changes of each. Two aggregators send each change, so the repeated states take at most half
	// of the log.
	minChanges = 256
	// maxEventAge limits how far an event may precede its update, in seconds, and so the blocks that the
	// update reads. The API server keeps events for an hour by default.
	maxEventAge = 2 * 3600
	// backlogAge is the age of a change from which its update is synced, in seconds. An aggregator has kept such a
	// change in the cluster log, and removes it from there once the agent has confirmed it.
	backlogAge = 30
)

// contents summarizes the open block, so that an update need not read it.
type contents struct {
	watched period.Set
	// objects counts the objects at the start of the block. changes counts the later versions and events,
	// each as often as it was received.
	objects, changes int
	left             room // for further entries
}

// full reports whether the next update should begin a new block.
func (c *contents) full() bool { return c.changes >= max(minChanges, 2*c.objects) }

// write stores an update. The caller has the turn.
func (s *Store) write(ctx context.Context, u state.Update) error {
	if err := s.cfg.Own.Err(); err != nil {
		return err
	}
	changed := extent(u)
	horizon := s.horizon(changed.To)
	changed.From = max(changed.From, horizon)
	err := filestore.ErrNoLog
	if s.continuesOpen(u, changed) {
		err = s.append(ctx, newPart(u), changed.To)
		if err == nil && hasBacklog(u) {
			err = s.cfg.Own.Sync(ctx, s.open)
		}
	}
	if errors.Is(err, filestore.ErrNoLog) {
		err = s.merge(ctx, u, changed)
	}
	if err == nil {
		s.cfg.Own.Expire(horizon)
	}
	return err
}

// hasBacklog reports whether a partial update has a change or an event that is at least [backlogAge] old.
func hasBacklog(u state.Update) bool {
	watched := u.Watched.Bounds()
	isOld := func(at int64) bool { return at >= watched.From && at <= watched.To-backlogAge }
	for _, h := range u.Histories {
		if slices.ContainsFunc(h.Versions, func(v state.Version) bool { return isOld(v.At) }) {
			return true
		}
	}
	return slices.ContainsFunc(u.Events, func(e state.Event) bool { return isOld(e.Last) })
}

// hasRoom reports whether the open block can be extended up to a time.
func (s *Store) hasRoom(until int64) bool {
	return s.open.Kind != "" && !s.contents.full() && until-s.open.From <= maxSpan
}

// continuesOpen reports whether an update only adds to the open block. That is the usual case.
func (s *Store) continuesOpen(u state.Update, changed period.Period) bool {
	joint := u.Watched.Bounds().From
	return u.Partial && s.hasRoom(changed.To) && changed.From >= s.open.From &&
		s.contents.watched.Contains(period.Set{{From: joint, To: joint + 1}})
}

// merge stores any update. It reads the blocks of the changed time, and rewrites the open block or begins a
// new one.
func (s *Store) merge(ctx context.Context, u state.Update, changed period.Period) error {
	extend := false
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
			extend = l != nil && s.hasRoom(changed.To)
		}
	}
	stored := r.merger.Log()
	updated, err := stored.Apply(u)
	if err != nil {
		return err
	}
	id := s.open
	if !extend {
		id = newID(max(stored.Watched.Bounds().To-1, changed.From))
	}
	if late := (period.Period{From: changed.From, To: id.From}); !late.Empty() && !reflect.DeepEqual(during(&stored, late), during(&updated, late)) {
		id = newID(late.From)
	}
	return s.begin(ctx, id, during(&updated, period.Period{From: id.From, To: math.MaxInt64}), changed.To)
}

// begin writes the whole log of a new block, or of a later version of the open one.
func (s *Store) begin(ctx context.Context, id filestore.ID, l state.Log, until int64) error {
	id = nextVersion(id, &l, until)
	c := contents{watched: l.Watched, changes: countChanges(&l, id.From+1), left: newRoom(maxLogText)}
	for _, h := range l.Histories {
		if h.Versions[0].At <= id.From {
			c.objects++
		}
	}
	write := s.cfg.Own.Begin
	payload, err := encodeEntry(l, &c.left)
	if errors.Is(err, errTooLarge) {
		write = s.cfg.Own.Put
		payload, err = encode(l)
	}
	if err != nil {
		return err
	}
	if err := write(ctx, id, payload); err != nil {
		s.open = filestore.ID{}
		return err
	}
	s.open, s.contents = id, c
	return nil
}

// append adds an entry to the open block. The error wraps [filestore.ErrNoLog] if the block must be rewritten.
func (s *Store) append(ctx context.Context, l state.Log, until int64) error {
	id := nextVersion(s.open, &l, until)
	entry, err := encodeEntry(l, &s.contents.left)
	if errors.Is(err, errTooLarge) {
		return filestore.ErrNoLog
	}
	if err != nil {
		return err
	}
	if err := s.cfg.Own.Append(ctx, id, entry); err != nil {
		s.open = filestore.ID{}
		return err
	}
	s.open = id
	s.contents.watched = s.contents.watched.Union(l.Watched)
	s.contents.changes += max(1, len(l.Histories), countChanges(&l, l.Watched.Bounds().From))
	return nil
}

// nextVersion returns the ID of a block after l is added. Holders identify a version by its end, so each
// version must end later than the previous one.
func nextVersion(id filestore.ID, l *state.Log, until int64) filestore.ID {
	id.To = max(id.To+1, until, l.Watched.Bounds().To)
	return id
}

// newPart returns a partial update without the versions that had ended before it. The agent has
// confirmed those.
func newPart(u state.Update) state.Log {
	l, from := u.Log, u.Watched.Bounds().From
	l.Histories = slices.Clone(l.Histories)
	for i := range l.Histories {
		h := &l.Histories[i]
		for len(h.Versions) > 1 && h.Versions[1].At < from {
			h.Versions = h.Versions[1:]
		}
	}
	return l
}

// countChanges returns the number of versions and events from a time on. It omits events that are ahead of the
// watched time, because a new block would repeat them.
func countChanges(l *state.Log, from int64) (n int) {
	for _, h := range l.Histories {
		for _, v := range h.Versions {
			if v.At >= from {
				n++
			}
		}
	}
	for _, e := range l.Events {
		if e.Last >= from && e.Last < l.Watched.Bounds().To {
			n++
		}
	}
	return n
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
// A partial update repeats earlier versions and occurrences, which are no changes either.
func extent(u state.Update) period.Period {
	p := u.Watched.Bounds()
	for _, h := range u.Histories {
		for i, v := range h.Versions {
			p.To = max(p.To, v.At+1)
			if i > 0 && !u.Partial {
				p.From = min(p.From, v.At)
			}
		}
	}
	for _, e := range u.Events { // Its times come from any clock in the cluster, so they do not set the end.
		first := e.First
		if u.Partial {
			first = e.Last
		}
		p.From = min(p.From, max(first, u.Watched.Bounds().From-maxEventAge))
	}
	return p
}

// during returns the part of a node's log in a period.
func during(l *state.Log, p period.Period) state.Log {
	return l.Select(&state.Filter{Period: p, Kinds: kinds()})
}

// kinds returns the kinds in a node's log.
func kinds() []state.Kind { return []state.Kind{state.KindNode, state.KindPod, state.KindEvent} }
