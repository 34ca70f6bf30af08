package sqlsink

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

// observeDeparted schedules the backfill of the nodes that have stopped sampling. They have no
// newest values, so only the register shows what they sampled while nothing was written.
func (w *writer) observeDeparted() {
	if w.register == nil {
		return
	}
	oldest := w.oldest()
	for _, n := range w.register().Nodes() {
		if sampled := n.Periods.Bounds(); !n.Open && sampled.To > oldest {
			first := oldest
			if !n.Unreported {
				first = max(first, sampled.From)
			}
			w.progress.observe(n.Name, (sampled.To-1)/w.pace.slot*w.pace.slot, false, first)
		}
	}
}

// backfill writes the oldest missing slots. It returns about the number of rows checked or
// written, or 0 if no backfill is due.
func (w *writer) backfill(ctx context.Context, s *session) (int, error) {
	behind, _ := w.progress.behind()
	if behind == 0 {
		return 0, nil
	}
	rows := w.perSlot*behind/len(w.progress.nodes) + 1 // in a slot
	length := int64(gapRows/rows+1) * max(w.pace.slot, w.pace.interval)
	from, to, nodes := w.progress.oldest(w.oldest(), length, time.Now())
	if len(nodes) == 0 {
		return 0, nil
	}
	have, err := s.existing(ctx, from, to, nodes)
	if err != nil {
		return 0, err
	}
	lacking := map[string]bool{}
	for _, node := range nodes {
		g := w.progress.nodes[node]
		for slot := w.pace.next(max(from, g.from) - 1); slot <= min(to, g.to); slot = w.pace.next(slot) {
			if !have[nodeSlot{node, slot}] {
				lacking[node] = true
				break
			}
		}
	}
	n := 0
	targets := []string{""} // all nodes
	if len(lacking) <= fewNodes {
		targets = slices.Collect(maps.Keys(lacking))
	}
	for _, node := range targets {
		written, err := w.writeHistory(ctx, s, node, from, to, lacking, have)
		if err != nil {
			return 0, err
		}
		n += written
	}
	for _, node := range nodes {
		if g := w.progress.nodes[node]; !time.Now().Before(g.retry) {
			g.from = max(g.from, to+1)
		}
	}
	w.recordWrite(n, 0)
	return n + len(have) + 1, nil
}

// writeHistory writes the missing slots in from..to from a node's history, or from all
// nodes' if node is "". Slots that a node does not have, or that are lost, are not requested
// again.
func (w *writer) writeHistory(ctx context.Context, s *session, node string, from, to int64, lacking map[string]bool, have map[nodeSlot]bool) (int, error) {
	n, copied, err := w.writeResult(ctx, s, node, from, to, lacking, have)
	for _, m := range copied {
		more, err := w.writeCopied(ctx, s, m.Node, from, m.CopyUntil, lacking, have)
		if err != nil {
			return 0, err
		}
		n += more
	}
	return n, err
}

// writeResult implements writeHistory with one query. It returns the missing nodes whose copies
// have slots that are due.
func (w *writer) writeResult(ctx context.Context, s *session, node string, from, to int64, lacking map[string]bool, have map[nodeSlot]bool) (_ int, copied []coverage.Missing, _ error) {
	q := w.request(s)
	q.Node, q.From, q.To = node, from, to
	a, err := w.fleet.Select(ctx, q)
	retry := time.Now().Add(time.Duration(retryAfter*w.pace.slot) * time.Second)
	if e, ok := errors.AsType[*query.Error](err); ok && e.Code == query.NotFound {
		return 0, nil, nil // the node did not exist then
	}
	if err != nil {
		for one := range lacking {
			if node == "" || node == one {
				w.progress.nodes[one].retry = retry
			}
		}
		return 0, nil, nil
	}
	defer a.Close()
	points := query.NewReader(q, a, s.metrics)
	points.Verify() // find nodes with corrupt chunks before writing any row
	failed := map[string]bool{}
	for _, m := range a.Coverage.Missing {
		if g := w.progress.nodes[m.Node]; g != nil && m.Outcome != coverage.Stale && m.Outcome != coverage.NoSamples {
			failed[m.Node] = true
			g.retry = retry
		}
	}
	misplaced := map[string]period.Set{}
	for _, l := range a.Coverage.Lost {
		if l.Why == coverage.WrongClock {
			misplaced[l.Node] = misplaced[l.Node].Union(period.Set{{From: l.From, To: l.To}})
		}
	}
	n, err := s.insert(ctx, points, func(p nodeSlot) bool {
		if len(misplaced[p.node].Within(period.Period{From: p.slot, To: p.slot + 1})) > 0 {
			return false
		}
		return lacking[p.node] && !failed[p.node] && p.slot >= from && p.slot <= to && w.pace.has(p.slot) && !have[p]
	})
	if err != nil {
		return 0, nil, err
	}
	for _, l := range a.Coverage.Lost {
		if lacking[l.Node] && !failed[l.Node] {
			w.recordLost(l, to, have)
		}
	}
	for _, m := range a.Coverage.Missing {
		if lacking[m.Node] && failed[m.Node] && m.CopyUntil > max(from, w.progress.nodes[m.Node].from) && m.CopyUntil <= to {
			copied = append(copied, m)
		}
	}
	return n, copied, nil
}

// writeCopied writes the slots of a missing node before until, where its copy ends. The later
// slots wait until the node responds or has left the cluster.
func (w *writer) writeCopied(ctx context.Context, s *session, node string, from, until int64, lacking map[string]bool, have map[nodeSlot]bool) (int, error) {
	g := w.progress.nodes[node]
	retry := g.retry
	g.retry = time.Time{}
	n, err := w.writeHistory(ctx, s, node, from, until-1, lacking, have)
	if err == nil && g.retry.IsZero() {
		g.from, g.retry = max(g.from, until), retry
	}
	return n, err
}

// recordLost reports the slots of a lost period that are due and not in the table.
func (w *writer) recordLost(l coverage.Absence, to int64, have map[nodeSlot]bool) {
	g, slots := w.progress.nodes[l.Node], 0
	for slot := w.pace.next(max(l.From, g.from) - 1); slot < l.To && slot <= min(to, g.to); slot = w.pace.next(slot) {
		if !have[nodeSlot{l.Node, slot}] {
			slots++
			if slots == 1 {
				l.From = slot
			}
		}
	}
	if slots == 0 {
		return
	}
	w.metrics.lost.WithLabelValues(w.table.name).Add(float64(slots))
	w.mu.Lock()
	defer w.mu.Unlock()
	w.status.LostSlots += slots
	if all := coverage.Merge(append(slices.Clone(w.lost), l)); len(all) <= coverage.MaxListed {
		w.lost = all
	} else {
		slices.SortFunc(all, func(a, b coverage.Absence) int { return cmp.Compare(b.To, a.To) })
		w.lost = all[:coverage.MaxListed]
	}
}
