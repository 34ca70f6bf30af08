package promql

import (
	"context"
	"iter"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/model/value"
	"github.com/prometheus/prometheus/storage"

	"github.com/rollcall-metrics/rollcall/aggregator/kube/kubestate"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
)

// objectFamilies returns the families about Kubernetes objects that can have matching series. The
// result is incomplete if ctx has ended.
func objectFamilies(ctx context.Context, ms []*labels.Matcher) []*kubestate.Family {
	var found []*kubestate.Family
	all := kubestate.Families()
	for i := range all {
		f := &all[i]
		names := objectLabelNames(f)
		if ctx.Err() == nil && matches(ms, nameLabel, f.Name) && matches(ms, "job", f.Job) && !slices.ContainsFunc(ms, func(m *labels.Matcher) bool {
			return m.Name != nameLabel && !slices.Contains(names, m.Name) && !strings.HasPrefix(m.Name, "label_") && !m.Matches("")
		}) {
			found = append(found, f)
		}
	}
	return found
}

// samplesOf calls take for each matching series of a family about Kubernetes objects. If the
// objects are unavailable, it infers them from samples, and reports missing nodes.
func (q *querier) samplesOf(ctx context.Context, f *kubestate.Family, ms []*labels.Matcher, set *seriesSet, take func(*kubestate.Sample) error) error {
	inferred := q.newSet() // counts the pods or nodes that stand in for objects
	defer inferred.release()
	found, err := q.objectsOf(ctx, f, namespaceOf(ms), inferred)
	if err != nil {
		return err
	}
	set.warnings.Merge(inferred.warnings)
	return found.samples(ctx, f, ms, take)
}

// namespaceOf returns the namespace that the matchers name, or "".
func namespaceOf(ms []*labels.Matcher) (namespace string) {
	for _, m := range ms {
		if m.Name == "namespace" && m.Type == labels.MatchEqual {
			namespace = m.Value
		}
	}
	return namespace
}

// An objectList holds the pods or the nodes that a family describes.
type objectList struct {
	pods  iter.Seq[*kubestate.Pod]
	nodes iter.Seq[*kubestate.Node]
}

// objectsOf returns the objects of a family. If they are inferred from samples, the set accounts
// for them.
func (q *querier) objectsOf(ctx context.Context, f *kubestate.Family, namespace string, set *seriesSet) (found objectList, err error) {
	switch known := q.objects(ctx); {
	case known == nil:
	case f.OfPods():
		found.pods = known.Pods(namespace)
	default:
		found.nodes = known.Nodes()
	}
	switch {
	case f.OfPods() && found.pods == nil:
		found.pods, err = q.sampledPods(ctx, namespace, set)
	case !f.OfPods() && found.nodes == nil:
		found.nodes, err = q.sampledNodes(ctx, set)
	}
	return found, err
}

// samples calls take for each matching series of the family.
func (o objectList) samples(ctx context.Context, f *kubestate.Family, ms []*labels.Matcher, take func(*kubestate.Sample) error) error {
	for s := range f.Samples(o.pods, o.nodes) {
		if err := ctx.Err(); err != nil {
			return err
		}
		if slices.ContainsFunc(ms, func(m *labels.Matcher) bool { return m.Name != nameLabel && !m.Matches(s.Get(m.Name)) }) {
			continue
		}
		if err := take(s); err != nil {
			return err
		}
	}
	return nil
}

// objectBytes is the memory of a pod or node that only samples describe.
const objectBytes = 384

// sampledPods returns the pods that currently have samples.
func (q *querier) sampledPods(ctx context.Context, namespace string, set *seriesSet) (iter.Seq[*kubestate.Pod], error) {
	var pods []*kubestate.Pod
	of := selection{of: model.Pods, Query: model.Query{Pods: true, Namespace: namespace, Where: model.Select(containerless)}}
	err := q.newest(ctx, &of, set, func(s *query.Series) error {
		pods = append(pods, &kubestate.Pod{Namespace: s.Namespace, Name: s.Pod, Node: s.Node, Phase: "Running", Start: startOf(s)})
		return set.take(objectBytes)
	})
	return slices.Values(pods), err
}

// sampledNodes returns the nodes that currently have samples.
func (q *querier) sampledNodes(ctx context.Context, set *seriesSet) (iter.Seq[*kubestate.Node], error) {
	var nodes []*kubestate.Node
	err := q.newest(ctx, &selection{of: model.Nodes}, set, func(s *query.Series) error {
		nodes = append(nodes, &kubestate.Node{Name: s.Node, Start: startOf(s)})
		return set.take(objectBytes)
	})
	return slices.Values(nodes), err
}

// startOf returns when the entity of a series started, in Unix seconds.
func startOf(s *query.Series) int64 {
	points := s.Points()
	return points[len(points)-1].Start()
}

// containerless selects the series of pods, without those of their containers.
var containerless = func() model.Matcher {
	m, err := model.NewMatcher(model.ContainerLabel, "=", "")
	if err != nil {
		panic(err)
	}
	return m
}()

// fetchObjects adds the series of a family about Kubernetes' objects to the set.
func (q *querier) fetchObjects(ctx context.Context, f *kubestate.Family, ms []*labels.Matcher, hints *storage.SelectHints, set *seriesSet) error {
	var b labels.ScratchBuilder
	return q.samplesOf(ctx, f, ms, set, func(s *kubestate.Sample) error {
		if known := flat(objectLabels(&b, f, s), s, hints, q.cfg.Resolution.Milliseconds()); known.len > 0 {
			return set.add(known)
		}
		return nil
	})
}

// objectLabels returns the labels of a series about an object.
func objectLabels(b *labels.ScratchBuilder, f *kubestate.Family, s *kubestate.Sample) labels.Labels {
	b.Reset()
	b.Add(nameLabel, f.Name)
	for i := 0; i < len(s.Labels); i += 2 {
		if s.Labels[i+1] != "" {
			b.Add(s.Labels[i], s.Labels[i+1])
		}
	}
	b.Sort()
	return b.Labels()
}

// flat returns a series with a point at every slot for which the sample's value is valid.
func flat(l labels.Labels, s *kubestate.Sample, hints *storage.SelectHints, slot int64) *series {
	since := s.Since * 1000
	if s.BeforeSince != 0 {
		since = s.BeforeSince * 1000
	}
	first := (max(since, hints.Start) + slot - 1) / slot * slot
	end := min(hints.End, time.Now().UnixMilli())
	if s.Periods != nil {
		return intermittent(l, s, first, end, slot)
	}
	after, before, changed := s.Value, s.Before, s.Since*1000
	return &series{labels: l, flat: true, len: int(max(0, (end-first+slot)/slot)), at: func(i int) aggregate.Point {
		p := aggregate.Point{T: first + int64(i)*slot, V: after}
		if p.T < changed {
			p.V = before
		}
		return p
	}}
}

// intermittent is like flat for a sample with periods, from the slot first until end. A stale marker
// follows each period, so that the lookback does not find a node that has departed.
func intermittent(l labels.Labels, s *kubestate.Sample, first, end, slot int64) *series {
	type run struct {
		first  int64
		values int // a stale marker follows them, if the series is that long
	}
	var runs []run
	points, v := 0, s.Value
	for _, p := range s.Periods.Within(period.Period{From: first / 1000, To: end/1000 + 1}) {
		from, last := (max(first, p.From*1000)+slot-1)/slot*slot, min(end, p.To*1000-1)
		if from > last {
			continue
		}
		r := run{from, int((last-from)/slot) + 1}
		if runs, points = append(runs, r), points+r.values; from+int64(r.values)*slot <= end {
			points++
		}
	}
	return &series{labels: l, flat: true, len: points, at: func(i int) aggregate.Point {
		r := runs
		for ; i > r[0].values; r = r[1:] {
			i -= r[0].values + 1
		}
		p := aggregate.Point{T: r[0].first + int64(i)*slot, V: v}
		if i == r[0].values {
			p.V = math.Float64frombits(value.StaleNaN)
		}
		return p
	}}
}

// objectLabelNames returns the label names that a family's series can have.
func objectLabelNames(f *kubestate.Family) []string {
	if f.OfPods() {
		return append([]string{"job", "namespace", "pod", "node"}, f.Labels...)
	}
	return append([]string{"job", "node"}, f.Labels...)
}
