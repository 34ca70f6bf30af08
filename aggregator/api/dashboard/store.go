package dashboard

import (
	"errors"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet/snapshot"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/columnar"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

// A subject holds one node's data of a pod, or of the node itself.
type subject struct {
	node   string
	tracks []*track
}

// newest returns the view's values of a node in the form of a reply.
func (w *window) newest(n snapshot.NodeView) query.Reply {
	a := query.Reply{Node: n.Name()}
	if w.namespace != "" {
		a.Chunks = n.In(w.namespace)
	} else if own := n.Own(); own != nil {
		a.Chunks = [][]byte{own}
	}
	return a
}

// store adds a node's samples between two slots to the window. partly is the cause if the
// reply is incomplete. After an error, the slots must be fetched again. The caller holds
// w.mu.
func (w *window) store(s *source, a query.Reply, from, to int64, partly error) error {
	q := query.Request{Query: model.Query{Pods: w.namespace != "", Namespace: w.namespace, From: from, To: to}}
	result := query.Collect(&q, []query.Reply{a}, coverage.Coverage{})
	room := true
	for s := range query.NewReader(q, result, columns).Series() {
		switch {
		case w.namespace == "":
			room = w.subject(a.Node, a.Node).add(w, s.Series) && room
		case s.Container != "":
			room = w.subject(s.Pod, a.Node).add(w, s.Series) && room
		}
	}
	if missing := result.Coverage.Missing; len(missing) > 0 {
		return errors.New(missing[0].Err)
	}
	if !room && w.size() <= w.cache.maxBytes {
		return errTooMuch // other windows use the memory for now
	}
	if !room {
		partly = errTooMuch
	}
	s.last = to
	if partly != nil {
		s.lost, s.why = to, partly
	} else if s.lost <= w.cache.oldest(to) {
		s.lost, s.why = 0, nil
	}
	return nil
}

// errTooMuch reports that a container is omitted because the cache is full.
var errTooMuch = errors.New("the cache is full, see rollcall_dashboard_kept_bytes: pages request too many containers, or --dashboard-window is too long")

// add adds the points of a container or a node. It reports whether there was room.
func (s *subject) add(w *window, points *columnar.Series) bool {
	all := points.Points()
	if len(all) == 0 {
		return true
	}
	i := slices.IndexFunc(s.tracks, func(t *track) bool { return t.name == points.Name })
	if i < 0 {
		if !w.cache.room() {
			return false
		}
		i = len(s.tracks)
		s.tracks = append(s.tracks, newTrack(points.Name, int(w.cache.cells())))
		w.count(1)
	}
	for j := range all {
		s.tracks[i].add(&all[j], points.Values(&all[j]), w.cache.resolution())
	}
	return true
}

// count adjusts the number of tracks. The caller holds w.mu.
func (w *window) count(tracks int) {
	w.tracks.Add(int64(tracks))
	w.cache.tracks.Add(int64(tracks))
}

// drop marks the window as evicted, and releases its share of the cache.
func (w *window) drop() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.dropped = true
	w.count(-int(w.tracks.Load()))
}

// subject returns a node's data of the named pod or node, and creates it if needed.
func (w *window) subject(name, node string) *subject {
	all := w.subjects[name]
	for _, s := range all {
		if s.node == node {
			return s
		}
	}
	s := &subject{node: node}
	w.subjects[name] = append(all, s)
	return s
}

// size estimates the window's size in bytes.
func (w *window) size() int { return w.cache.bytes(w.tracks.Load()) }

// prune removes the tracks and nodes without data since oldest, in Unix seconds.
func (w *window) prune(oldest int64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for name, all := range w.subjects {
		all = slices.DeleteFunc(all, func(s *subject) bool {
			had := len(s.tracks)
			s.tracks = slices.DeleteFunc(s.tracks, func(t *track) bool { return t.last < oldest })
			w.count(len(s.tracks) - had)
			return len(s.tracks) == 0
		})
		w.subjects[name] = all
		if len(all) == 0 {
			delete(w.subjects, name)
		}
	}
	for name, s := range w.sources {
		if s.fetch == nil && max(s.last, s.missed) < oldest && time.Since(s.failed) >= retryAfter {
			delete(w.sources, name)
		}
	}
}
