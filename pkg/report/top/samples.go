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
	isFiltered := len(names) > 0 || len(n.Groups) > 0 || n.Text != ""
	if isFiltered {
		wants = n.wants
	}
	switch {
	case len(names) > 0:
		pods := make([]key, len(names))
		for i, name := range names {
			pods[i].namespace, pods[i].name, _ = strings.Cut(name, "/")
		}
		narrow(&q, pods)
	case len(n.Groups) > 0:
		namespaces := make([]key, len(n.Groups))
		for i, name := range n.Groups {
			namespaces[i].namespace, _, _ = strings.Cut(name, "/")
		}
		narrow(&q, namespaces)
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
	_, err := query.Blocks{Query: q, Columns: columns()}.Read(s.Chunks(q), func(own *query.RunSeries) {
		for run := range n.slotsOf(own.Runs) {
			first := n.firstNew(&slots, &run)
			if first == run.Len {
				continue
			}
			n.newest = period.Period{From: run.Last(), To: run.End()}
			slots.cover(period.Period{From: run.Slot(first), To: run.End()})
			slots.lastSlot = run.Last()
		}
		if n.Of == Nodes {
			n.add(n.part(key{name: n.name}, ""), own.Runs)
		}
	})
	n.timeline = slots.sampled
	return err
}

// readPods adds the samples of the pods that match a query, and also wants unless that is nil.
func (n *node) readPods(s *state.Source, q model.Query, wants func(pod key) bool) error {
	stored := q
	stored.Sum = false // a source that is another agent would add up the containers itself
	stored.WillSum = q.Sum
	blocks := query.Blocks{Query: q, Columns: columns()}
	if wants != nil {
		blocks.Selects = func(namespace, pod string) bool { return wants(key{namespace: namespace, name: pod}) }
	}
	_, err := blocks.Read(s.Chunks(stored), func(of *query.RunSeries) {
		n.add(n.part(key{namespace: of.Namespace, name: of.Pod}, of.Container), of.Runs)
	})
	return err
}

// slotsOf yields some runs in the slots of the request. Unless that is weighted, each sample counts for the caller's slot
// which contains it. That slot may begin before the period, and may have several samples.
func (n *node) slotsOf(runs []chunk.Run) iter.Seq[chunk.Run] {
	return func(yield func(chunk.Run) bool) {
		for _, run := range runs {
			length := run.Len
			if !n.Weighted && run.Interval != n.Resolution {
				length = 1
			}
			for i := 0; i < run.Len; i += length {
				part := run.Slice(i, i+length)
				if !n.Weighted {
					part.From -= part.From % n.Resolution
					part.Interval = n.Resolution
				}
				if !yield(part) {
					return
				}
			}
		}
	}
}

// firstNew returns the index of the first slot of a run that lies in the period and follows all samples of a track. It returns
// the run's length if there is none.
func (n *node) firstNew(t *track, run *chunk.Run) int {
	if len(t.sampled) == 0 {
		return run.SlotsBefore(n.From)
	}
	return run.SlotsBefore(max(n.From, t.lastSlot+1))
}

// add adds the samples of a part in one block.
func (n *node) add(p *part, runs []chunk.Run) {
	isFirst := true
	for run := range n.slotsOf(runs) {
		if isFirst && run.Start > n.From && p.until() == 0 {
			firstSlot := (n.From + run.Interval - 1) / run.Interval * run.Interval
			p.unborn = period.Period{From: firstSlot, To: run.From}
		}
		isFirst = false
		for m := range p.tracks {
			if run.HasColumn(m) {
				n.addColumn(p, m, &run)
			}
		}
	}
}

// addColumn adds one metric of a run to a part.
func (n *node) addColumn(p *part, metric int, run *chunk.Run) {
	t := &p.tracks[metric]
	values := run.Column(metric)
	for i := n.firstNew(t, run); i < run.Len; {
		samples := stretch{from: run.Slot(i), interval: run.Interval, values: values[i:]}
		if samples.from < t.sampled.Bounds().To {
			samples.values = samples.values[:1] // See [track.add].
		}
		n.addStretch(p, metric, samples)
		i += len(samples.values)
	}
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
