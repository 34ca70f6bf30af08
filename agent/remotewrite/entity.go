package remotewrite

import (
	"cmp"
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/exposition"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query/columnar"
	"github.com/rollcall-metrics/rollcall/pkg/remotewrite"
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
	style      exposition.Style
}

func (f *family) metadata() remotewrite.Metadata {
	if f.counter {
		return remotewrite.Metadata{Type: remotewrite.Counter, Help: f.help}
	}
	return remotewrite.Metadata{Type: remotewrite.Gauge, Help: f.help}
}

// An encoder adds one kind of entities to requests, with the names and labels of the exposition.
type encoder struct {
	target   exposition.Target
	kind     model.Kinds
	external map[string]string
	families []family

	// Buffers for one entity.
	observations []observation
	labels       []exposition.Label
	samples      []byte
}

// newEncoders returns an encoder for each kind.
func newEncoders(target exposition.Target, external map[string]string) map[model.Kinds]*encoder {
	all := map[model.Kinds]*encoder{}
	for _, kind := range []model.Kinds{model.Nodes, model.Pods, model.Containers, model.Volumes} {
		all[kind] = &encoder{target: target, kind: kind, external: external, families: familiesOf(kind)}
	}
	return all
}

func familiesOf(kind model.Kinds) []family {
	var all []family
	for _, f := range exposition.Agent.Families() {
		if f.Of&kind != 0 {
			all = append(all, family{
				name: f.Name, help: f.Help, counter: f.Metric.Counter(), metric: f.Metric, perBase: float64(f.Metric.Describe().Unit.PerBase), style: f.Style,
			})
		}
	}
	if kind == model.Containers {
		all = append(all, family{name: exposition.StartTime, help: exposition.StartTimeHelp, metric: started, style: exposition.Cadvisor})
	}
	// Families of one style share their labels.
	slices.SortStableFunc(all, func(a, b family) int { return cmp.Compare(a.style, b.style) })
	return all
}

// addSeries adds the series of an entity, from a slot on. Its columns must be all metrics.
func (e *encoder) addSeries(r *remotewrite.Request, pod model.PodRef, s *columnar.Series, ticks []tick, from int64) {
	s.Finish()
	e.observations = appendObservations(e.observations[:0], e.kind, s.Points(), ticks)
	var name *exposition.Label
	for i := range e.families {
		f := &e.families[i]
		if i == 0 || f.style != e.families[i-1].style {
			name = e.setLabels(pod, s.Name, f.style)
		}
		var n int
		e.samples, n = f.appendSamples(e.samples[:0], s, e.observations, from)
		if n > 0 {
			name.Value = f.name
			r.Add(f.metadata(), e.labels, e.samples, n)
		}
	}
}

// setLabels sets the sorted labels of an entity, and returns the one for the family's name.
func (e *encoder) setLabels(pod model.PodRef, container string, style exposition.Style) (name *exposition.Label) {
	e.labels = e.target.AppendLabels(e.labels[:0], e.kind, pod, container, style)
	e.labels = remotewrite.WithExternal(append(e.labels, exposition.Label{Name: nameLabel}), e.external)
	return &e.labels[slices.Index(e.labels, exposition.Label{Name: nameLabel})]
}
