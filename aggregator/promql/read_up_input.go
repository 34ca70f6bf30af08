package promql

import (
	"context"
	"time"

	"github.com/prometheus/prometheus/storage"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet/batch"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/catalog"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/seriesset"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

// An upInput has the measurements from which the nodes' series up are derived. It is immutable.
type upInput struct {
	nodes map[string]*nodeHistory
	// down has the time since which some nodes have been down, in Unix milliseconds.
	down    map[string]int64
	covered coverage.Coverage
}

// An upKey identifies the input of a plain selector at one time.
type upKey struct {
	where, grant string
	start, end   int64
}

// sharedUpInput is like readUpInput. Each node has several jobs, and many rules select them, so a batch reads equal inputs once.
func (q *querier) sharedUpInput(ctx context.Context, s catalog.Selection, hints *storage.SelectHints, set *seriesset.Set) (*upInput, error) {
	if !q.session.opts.inBatch || hints.Step > 0 || hints.Range > 0 { // The batch would keep a large input until its end.
		return q.readUpInput(ctx, s, hints, false, set)
	}
	grant, err := q.fleet.Policy().Scope(ctx).Objects(ctx, query.Subject{})
	if err != nil || grant.Empty() {
		return q.readUpInput(ctx, s, hints, false, set)
	}
	key := upKey{where: s.Where.String(), grant: grant.Key(), start: hints.Start, end: hints.End}
	hasRead := false
	input, err := batch.Share(ctx, key, func() (*upInput, error) {
		hasRead = true
		return q.readUpInput(ctx, s, hints, true, set)
	})
	if err != nil && !hasRead { // Another query has failed.
		return q.readUpInput(ctx, s, hints, true, set)
	}
	return input, err
}

// readUpInput returns the input of a selection. inRound selects [querier.upHistoryInRound]. The set accounts for its memory.
func (q *querier) readUpInput(ctx context.Context, s catalog.Selection, hints *storage.SelectHints, inRound bool, set *seriesset.Set) (*upInput, error) {
	req := query.Request{Query: s.Query, Until: hints.End / 1000, Timeout: q.session.opts.Timeout}
	nodes, covered, err := q.measurements(ctx, set, func(use func(*query.Reader) error) error { return q.selectNewest(ctx, req, model.Measured, use) })
	if err != nil {
		return nil, err
	}
	// Both have times in Unix milliseconds.
	down := map[string]int64{}
	var last int64
	for _, m := range covered.Missing {
		if m.DownSince != 0 && s.Where.Match(model.NodeLabel, m.Node) {
			down[m.Node] = m.DownSince * 1000
			last = max(last, m.DownSince*1000)
		}
	}
	for _, n := range nodes {
		if len(n.points) > 0 {
			last = max(last, n.points[len(n.points)-1].T)
		}
	}
	isPast := last > hints.End || time.Since(time.UnixMilli(hints.End)) >= q.cfg.Resolution
	switch {
	case isPast && inRound:
		nodes, covered, err = q.upHistoryInRound(ctx, s, req, hints, down, set)
	case isPast || hints.Step > 0 || hints.Range > 0:
		nodes, covered, err = q.upHistory(ctx, req, hints, down, set)
	}
	if err != nil {
		return nil, err
	}
	for name, since := range down {
		if nodes[name] == nil {
			nodes[name] = q.newNodeHistory()
		}
		nodes[name].silentFrom = min(nodes[name].silentFrom, since)
	}
	return &upInput{nodes: nodes, down: down, covered: covered}, nil
}
