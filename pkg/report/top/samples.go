package top

import (
	"cmp"
	"iter"
	"maps"
	"slices"
	"strings"

	"github.com/rollcall-metrics/rollcall/pkg/chunk"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/columnar"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// maxConditionBytes limits the conditions of a narrowed query, which may be sent to another agent in a URL.
const maxConditionBytes = 4 << 10

func columns() []model.Metric { return []model.Metric{cpu: model.CPU, memory: model.WorkingSet} }

// readSamples reads the node's own samples before those of its pods. Otherwise a slot that is stored in
// between would end every pod.
func (n *node) readSamples(s *state.Source, f *state.Filter) error {
	if n.Of == Nodes && !strings.Contains(n.name, n.Text) {
		return nil
	}
	ownErr := n.readOwn(s)
	if n.Of == Nodes {
		return ownErr
	}
	names := n.Only
	if len(names) == 0 {
		names = slices.Collect(maps.Keys(n.selected))
	}
	q := n.podQuery(f)
	var wants func(key) bool
	if len(names) > 0 || n.Text != "" {
		wants = n.wants
	}
	if len(names) > 0 {
		pods := make([]key, len(names))
		for i, name := range names {
			pods[i].namespace, pods[i].name, _ = strings.Cut(name, "/")
		}
		narrow(&q, pods)
	}
	podsErr := n.readPods(s, q, wants)
	return cmp.Or(ownErr, podsErr)
}

func (n *node) ownQuery() model.Query {
	return model.Query{From: n.From, To: n.End, Metrics: model.MetricsOf(columns()...)}
}

func (n *node) podQuery(f *state.Filter) model.Query {
	q := n.ownQuery()
	q.Pods = true
	q.Namespace = f.Namespace
	q.Where = f.Where.Without(model.NodeLabel)
	q.Sum = n.Of != Containers
	q.NoOwn = n.Of == Containers
	return q
}

// narrow restricts a query to some pods, so that the storage can skip others. It may still match more. A
// pod without a name stands for its whole namespace.
func narrow(q *model.Query, pods []key) {
	namespaces := map[string]bool{}
	names := map[string]bool{}
	for _, pod := range pods {
		namespaces[pod.namespace] = true
		names[pod.name] = true
	}
	if len(namespaces) == 1 && q.Namespace == "" {
		q.Namespace = pods[0].namespace
	} else {
		requireOneOf(q, model.NamespaceLabel, namespaces)
	}
	if !names[""] {
		requireOneOf(q, model.PodLabel, names)
	}
}

// requireOneOf adds a condition to a query, unless that makes it too long.
func requireOneOf(q *model.Query, label string, values map[string]bool) {
	where := q.Where.And(label, slices.Collect(maps.Keys(values)))
	if len(where.String()) <= maxConditionBytes {
		q.Where = where
	}
}

func (n *node) readOwn(s *state.Source) error {
	q := n.ownQuery()
	var slots track
	_, err := query.ReadBlocks(q, s.Chunks(q), columns(), func(own *query.Series) {
		for _, point := range own.Points() {
			if slot := n.slotOf(&point); slot.From >= n.From && slots.follows(slot) {
				n.newest = slot
				slots.cover(slot)
				slots.lastSlot = slot.From
			}
		}
		if n.Of == Nodes {
			n.add(n.part(key{name: n.name}, ""), own)
		}
	})
	n.timeline = slots.sampled
	return err
}

// readPods adds the samples of the pods that match a query, and also wants unless that is nil.
func (n *node) readPods(s *state.Source, q model.Query, wants func(pod key) bool) error {
	stored := q
	stored.Sum = false // a source that is another agent would add up the containers itself
	chunks := s.Chunks(stored)
	if wants != nil {
		chunks = wanted(chunks, wants)
	}
	_, err := query.ReadBlocks(q, chunks, columns(), func(of *query.Series) {
		if q.Sum || of.Container != "" {
			n.add(n.part(key{namespace: of.Namespace, name: of.Pod}, of.Container), of)
		}
	})
	return err
}

// wanted drops the chunks of other pods before they are decoded.
func wanted(chunks iter.Seq2[[]byte, error], wants func(pod key) bool) iter.Seq2[[]byte, error] {
	return func(yield func([]byte, error) bool) {
		for b, err := range chunks {
			c, invalid := chunk.Parse(b)
			isOther := err == nil && invalid == nil && !wants(key{namespace: c.Pod.Namespace, name: c.Pod.Name})
			if !isOther && !yield(b, err) {
				return
			}
		}
	}
}

// slotOf returns the slot of a point. Unless the request is weighted, that is the caller's slot which
// contains the point, and it may begin before the period.
func (n *node) slotOf(p *columnar.Point) period.Period {
	if n.Weighted {
		return period.Period{From: p.Slot, To: p.Slot + int64(p.Interval)}
	}
	from := p.Slot - p.Slot%n.Resolution
	return period.Period{From: from, To: from + n.Resolution}
}

// add adds the samples of a part in one block.
func (n *node) add(p *part, s *query.Series) {
	points := s.Points()
	if len(points) > 0 && p.until() == 0 && points[0].Start() > n.From {
		first := n.slotOf(&points[0])
		interval := first.To - first.From
		p.unborn = period.Period{From: (n.From + interval - 1) / interval * interval, To: first.From}
	}
	n.scratch = slices.Grow(n.scratch, len(points))
	for m := range p.tracks {
		t := &p.tracks[m]
		for rest := points; len(rest) > 0; {
			slot := n.slotOf(&rest[0])
			counts := rest[0].Has&(1<<m) != 0 && slot.From >= n.From && t.follows(slot)
			if !counts {
				rest = rest[1:]
				continue
			}
			next := rest
			if slot.From < t.sampled.Bounds().To {
				next = rest[:1] // See [track.add].
			}
			samples := readStretch(n.scratch, s.Series, next, m, slot)
			n.addStretch(p, m, samples)
			rest = rest[len(samples.values):]
		}
	}
}

// readStretch returns the longest stretch of a metric at the start of some points. The first point must have
// the metric, in the slot first. The values are in buffer, whose capacity must suffice for all points.
func readStretch(buffer []uint64, s *columnar.Series, points []columnar.Point, metric int, first period.Period) stretch {
	interval := first.To - first.From
	mask := uint32(1) << metric
	values := buffer[:len(points)]
	values[0] = s.Values(&points[0])[metric]
	n := 1
	for slot := first.To; n < len(points); slot += interval {
		p := &points[n]
		if p.Slot != slot || int64(p.Interval) != interval || p.Has&mask == 0 {
			break
		}
		values[n] = s.Values(p)[metric]
		n++
	}
	return stretch{from: first.From, interval: interval, values: values[:n]}
}

// addStretch adds samples of one metric to a part. It may overwrite their values.
func (n *node) addStretch(p *part, metric int, samples stretch) {
	t := &p.tracks[metric]
	own := t.add(samples)
	if p.group != nil {
		p.group.adders[metric].add(own)
		return
	}
	if n.Step > 0 {
		n.sum.tracks[metric].curve.addSums(n.buckets, own)
	}
	switch {
	case !n.Curves || n.Step == 0:
	case n.Max:
		t.curve.addMaxima(n.buckets, samples)
	default:
		t.curve.addSums(n.buckets, own)
	}
	weight := uint32(1)
	if n.Weighted {
		weight = uint32(own.interval)
	}
	if metric == memory {
		p.use.Memory.AddAll(own.values, weight)
		return
	}
	for i, v := range own.values {
		own.values[i] = (v + nanocores/2) / nanocores
	}
	p.use.CPU.AddAll(own.values, weight)
}
