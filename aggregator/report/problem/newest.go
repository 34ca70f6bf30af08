package problem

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

// newestSamples holds a part of the snapshot, which is not decoded yet.
type newestSamples struct {
	request query.Request
	result  *query.Result
	columns []model.Metric
}

// read calls visit with the last point of each series.
func (n *newestSamples) read(visit func(*query.Series, *columnar.Point)) coverage.Coverage {
	for one := range query.NewReader(n.request, n.result, n.columns).Series() {
		if points := one.Points(); len(points) > 0 {
			visit(one, &points[len(points)-1])
		}
	}
	return n.result.Coverage
}

// close releases the samples. n may be nil.
func (n *newestSamples) close() {
	if n != nil {
		n.result.Close()
	}
}

// fetchNewest fetches the newest samples of the nodes and pods that the caller may see.
func (r *run) fetchNewest(ctx context.Context) (err error) {
	if !r.nodes.Empty() {
		r.fetched.nodes, err = r.newest(ctx, model.Query{}, model.CPU, model.WorkingSet)
	}
	if err == nil && !r.pods.Empty() {
		r.fetched.pods, err = r.newest(ctx, model.Query{Pods: true, Namespace: r.request.Namespace}, model.WorkingSet)
	}
	return err
}

// newest returns some metrics of the snapshot.
func (r *run) newest(ctx context.Context, of model.Query, columns ...model.Metric) (*newestSamples, error) {
	q := query.Request{Query: of, Timeout: time.Until(r.deadline), ByNode: of.Pods, AnyOrder: of.Pods}
	q.Newest(r.Resolution)
	q.Metrics = model.MetricsOf(columns...)
	result, err := r.Fleet.Select(ctx, q)
	if err != nil {
		return nil, err
	}
	return &newestSamples{request: q, result: result, columns: columns}, nil
}

// cover replaces the coverage of samples.
func (r *run) cover(c coverage.Coverage) {
	c.Unwatched = r.covered.Unwatched
	r.covered = c
}

// readNodes reads the load of the nodes, and which are missing.
func (r *run) readNodes() {
	if r.nodes.Empty() {
		return
	}
	unknown := 0
	covered := r.fetched.nodes.read(func(s *query.Series, p *columnar.Point) {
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
	r.facts.MissingIsKnown = true
	r.cover(covered)
}

// readPods reads the memory of the containers and pods that are near their limits.
func (r *run) readPods() {
	if r.pods.Empty() {
		return
	}
	covered := r.fetched.pods.read(func(s *query.Series, p *columnar.Point) {
		m := problems.Memory{Pod: problems.Name{Namespace: s.Namespace, Name: s.Pod}, Container: s.Container, Node: s.Node, Slot: p.Slot, Bytes: s.Values(p)[0]}
		if r.facts.IsNearLimit(&m) {
			r.facts.Memory = append(r.facts.Memory, m)
		}
	})
	if r.nodes.Empty() {
		r.cover(covered)
		return
	}
	if len(covered.Missing) > len(r.covered.Missing) { // The samples of a node's pods may be unreadable while its own are not.
		for _, m := range covered.Missing {
			r.covered.MarkMissing(m)
		}
	}
}

// share returns 0 if the whole is unknown.
func share(part, whole uint64) float64 {
	if whole == 0 {
		return 0
	}
	return float64(part) / float64(whole)
}
