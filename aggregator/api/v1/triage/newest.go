package triage

import (
	"context"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/columnar"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/report/problems"
)

// read calls visit with the last point of each series of a request.
func (s *Source) read(ctx context.Context, q query.Request, columns []model.Metric, visit func(*query.Series, *columnar.Point)) (coverage.Coverage, error) {
	q.Metrics = model.MetricsOf(columns...)
	result, err := s.Fleet.Select(ctx, q)
	if err != nil {
		return coverage.Coverage{}, err
	}
	defer result.Close()
	for one := range query.NewReader(q, result, columns).Series() {
		if points := one.Points(); len(points) > 0 {
			visit(one, &points[len(points)-1])
		}
	}
	return result.Coverage, nil
}

// newest returns a request for the snapshot.
func (r *run) newest(of model.Query) query.Request {
	q := query.Request{Query: of, Timeout: time.Until(r.deadline), ByNode: of.Pods}
	q.Newest(r.Resolution)
	return q
}

// cover replaces the coverage of samples.
func (r *run) cover(c coverage.Coverage) {
	c.Unwatched = r.covered.Unwatched
	r.covered = c
}

// readNodes reads the load of the nodes, and which are missing.
func (r *run) readNodes(ctx context.Context) error {
	if r.nodes.Empty() {
		return nil
	}
	unknown := 0
	covered, err := r.read(ctx, r.newest(model.Query{}), []model.Metric{model.CPU, model.WorkingSet}, func(s *query.Series, p *columnar.Point) {
		var has model.Resources
		if r.Allocatable != nil {
			has = r.Allocatable(s.Node)
		}
		if has.CPU == 0 || has.Memory == 0 {
			unknown++
			return
		}
		used := s.Values(p)
		r.facts.Loads = append(r.facts.Loads, problems.Load{Node: s.Node, CPU: share(used[0], has.CPU), Memory: share(used[1], has.Memory)})
	})
	if unknown > 0 {
		r.skip("the allocatable resources of "+obs.Count(unknown, "node")+" are unknown", problems.NodeHot)
	}
	r.facts.Missing = slices.Clone(covered.Missing)
	r.cover(covered)
	return err
}

// readPods reads the memory of the containers and pods that are near their limits.
func (r *run) readPods(ctx context.Context) error {
	if r.pods.Empty() {
		return nil
	}
	q := r.newest(model.Query{Pods: true, Namespace: r.request.Namespace})
	covered, err := r.read(ctx, q, []model.Metric{model.WorkingSet}, func(s *query.Series, p *columnar.Point) {
		m := problems.Memory{Pod: problems.Name{Namespace: s.Namespace, Name: s.Pod}, Container: s.Container, Node: s.Node, Slot: p.Slot, Bytes: s.Values(p)[0]}
		if limit := r.facts.Limit(&m); limit > 0 && float64(m.Bytes) >= problems.Full*limit {
			r.facts.Memory = append(r.facts.Memory, m)
		}
	})
	if r.nodes.Empty() {
		r.cover(covered)
		return err
	}
	if len(covered.Missing) > len(r.covered.Missing) { // The samples of a node's pods may be unreadable while its own are not.
		for _, m := range covered.Missing {
			r.covered.MarkMissing(m)
		}
	}
	return err
}

// share returns 0 if the whole is unknown.
func share(part, whole uint64) float64 {
	if whole == 0 {
		return 0
	}
	return float64(part) / float64(whole)
}
