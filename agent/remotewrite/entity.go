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

// A family is one of the exposition's.
type family struct {
	metric  model.Metric // or started
	perBase float64      // of the metric's unit
	frame
}

// A label is one of the entity that was added last. Most are the same for the next.
type label struct {
	exposition.Label
	own     int // its index in exposition.AppendLabels; negative if all series have it
	serial  int // of the request for which it is encoded
	encoded []byte
}

// An encoder adds one kind of entities to requests, with the names and labels of the exposition.
type encoder struct {
	node     string
	kind     model.Kinds
	cadvisor bool // see exposition.AppendLabels
	families []family
	labels   []label // in order, from the family's name on

	own  []exposition.Label
	body []byte // of a series, within its frame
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
	container := ""
	if kind == model.Containers {
		container = "any"
	}
	for i, l := range exposition.AppendLabels(nil, node, kind, model.PodRef{}, container, cadvisor) {
		e.labels = append(e.labels, label{Label: l, own: i})
	}
	for name, value := range external {
		e.labels = append(e.labels, label{Label: exposition.Label{Name: name, Value: value}, own: -1})
	}
	slices.SortFunc(e.labels, func(a, b label) int { return cmp.Compare(a.Name, b.Name) })
	var first []exposition.Label // external ones, such as those in capitals
	for ; e.labels[0].Name < nameLabel; e.labels = e.labels[1:] {
		first = append(first, e.labels[0].Label)
	}
	named := func(name, help string, counter bool) frame {
		return frame{labels: append(slices.Clip(first), exposition.Label{Name: nameLabel, Value: name}), help: help, counter: counter}
	}
	for _, f := range exposition.Families() {
		if f.Of&kind != 0 && (kind != model.Nodes || f.Cadvisor == cadvisor) {
			e.families = append(e.families, family{f.Metric, float64(f.Metric.Describe().Unit.PerBase), named(f.Name, f.Help(), f.Metric.Counter())})
		}
	}
	if kind == model.Containers {
		e.families = append(e.families, family{started, 1, named(exposition.StartTime, exposition.StartTimeHelp, false)})
	}
	return e
}

// identify begins the body with an entity's labels, and returns their size.
func (e *encoder) identify(r *request, pod model.PodRef, container string) int {
	e.own = exposition.AppendLabels(e.own[:0], e.node, e.kind, pod, container, e.cadvisor)
	e.body = e.body[:0]
	for i := range e.labels {
		l := &e.labels[i]
		if l.own >= 0 && l.Value != e.own[l.own].Value {
			l.Value, l.serial = e.own[l.own].Value, 0
		}
		if l.serial != r.serial {
			l.encoded, l.serial = r.label(l.encoded[:0], l.Label), r.serial
		}
		e.body = append(e.body, l.encoded...)
	}
	return len(e.body)
}

// addSample adds the series of one measurement, whose bodies differ in their values only.
func (e *encoder) addSample(r *request, pod model.PodRef, s *model.Sample) {
	at, _ := s.Get(model.Measured)
	labels := e.identify(r, pod, s.Name)
	e.body = appendTime(e.body, int64(at))
	b, size := r.series, fit{r.serial, labels, len(e.body) - labels + valueSize}
	for i := range e.families {
		f := &e.families[i]
		x, ok := uint64(s.Start), s.Start > 0
		if f.metric != started {
			x, ok = s.Get(f.metric)
		}
		if !ok {
			continue
		}
		if f.fits != size {
			r.encode(&f.frame, size)
		}
		b = append(append(b, f.head...), e.body...)
		b = append(appendValue(b, float64(x)/f.perBase), f.tail...)
		r.samples++
	}
	r.series = b
}

// addSeries adds the series of an entity, from a slot on. Its columns must be all metrics.
func (e *encoder) addSeries(r *request, pod model.PodRef, s *series.Series, from int64) {
	labels := e.identify(r, pod, s.Name)
	for i := range e.families {
		f := &e.families[i]
		var samples int
		if e.body, samples = f.appendSamples(e.body[:labels], s, from); samples == 0 {
			continue
		}
		r.encode(&f.frame, fit{r.serial, labels, len(e.body) - labels})
		r.series = append(append(append(r.series, f.head...), e.body...), f.tail...)
		r.samples += samples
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
			b = appendValue(appendTime(b, at), float64(x)/f.perBase)
			samples++
		}
	}
	return b, samples
}
