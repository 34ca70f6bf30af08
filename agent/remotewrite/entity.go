package remotewrite

import (
	"cmp"
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/exposition"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/series"
)

const (
	// nameLabel is the label with the family's name.
	nameLabel = "__name__"
	// started stands for a container's start time among its metrics.
	started = model.NumMetrics
)

// A family is a metric family of package exposition.
type family struct {
	name, help string
	counter    bool
	metric     model.Metric // or started
	perBase    float64      // of the metric's unit
}

// An encoder adds one kind of entities to requests, with the names and labels of the exposition.
type encoder struct {
	node     string
	kind     model.Kinds
	cadvisor bool // see exposition.AppendLabels
	external []exposition.Label
	families []family

	// Buffers for one series.
	labels  []exposition.Label
	samples []byte
}

// newEncoders returns those of each kind. The node has two, as cAdvisor's families give it other labels.
func newEncoders(node string, external map[string]string) map[model.Kinds][]*encoder {
	all := map[model.Kinds][]*encoder{model.Nodes: {newEncoder(node, external, model.Nodes, true)}}
	for _, kind := range []model.Kinds{model.Nodes, model.Pods, model.Containers, model.Volumes} {
		all[kind] = append(all[kind], newEncoder(node, external, kind, false))
	}
	return all
}

func newEncoder(node string, external map[string]string, kind model.Kinds, cadvisor bool) *encoder {
	e := &encoder{node: node, kind: kind, cadvisor: cadvisor}
	for name, value := range external {
		e.external = append(e.external, exposition.Label{Name: name, Value: value})
	}
	for _, f := range exposition.Families() {
		if f.Of&kind != 0 && (kind != model.Nodes || f.Cadvisor == cadvisor) {
			e.families = append(e.families, family{
				name: f.Name, help: f.Help(), counter: f.Metric.Counter(), metric: f.Metric, perBase: float64(f.Metric.Describe().Unit.PerBase),
			})
		}
	}
	if kind == model.Containers {
		e.families = append(e.families, family{name: exposition.StartTime, help: exposition.StartTimeHelp, metric: started, perBase: 1})
	}
	return e
}

// addSeries adds the series of an entity, from a slot on. Its columns must be all metrics.
func (e *encoder) addSeries(r *request, pod model.PodRef, s *series.Series, from int64) {
	e.labels = exposition.AppendLabels(e.labels[:0], e.node, e.kind, pod, s.Name, e.cadvisor)
	e.labels = append(append(e.labels, e.external...), exposition.Label{Name: nameLabel})
	slices.SortFunc(e.labels, func(a, b exposition.Label) int { return cmp.Compare(a.Name, b.Name) })
	name := slices.Index(e.labels, exposition.Label{Name: nameLabel})
	for i := range e.families {
		f := &e.families[i]
		var n int
		if e.samples, n = f.appendSamples(e.samples[:0], s, from); n > 0 {
			e.labels[name].Value = f.name
			r.add(f, e.labels, e.samples)
			r.samples += n
		}
	}
}

// appendSamples appends a sample for each measurement, however often it was sampled.
func (f *family) appendSamples(b []byte, s *series.Series, from int64) (_ []byte, samples int) {
	last := int64(0)
	for i := range s.Points() {
		p := &s.Points()[i]
		x, ok := uint64(p.Start()), p.Start() > 0
		if f.metric != started {
			x, ok = s.Values(p)[f.metric], p.Has&(1<<f.metric) != 0
		}
		at := p.Slot
		if p.Has&(1<<model.Measured) != 0 {
			at = int64(s.Values(p)[model.Measured])
		}
		if !ok || at <= last {
			continue
		}
		last = at
		if p.Slot >= from {
			b = appendSample(b, at, float64(x)/f.perBase)
			samples++
		}
	}
	return b, samples
}
