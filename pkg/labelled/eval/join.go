package eval

import (
	"fmt"
	"slices"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/state"
	"github.com/rollcall-metrics/rollcall/pkg/state/kubemetrics"
)

// The families of the change log that series are joined with.
const (
	OwnersFamily = "namespace_workload_pod:kube_pod_owner:relabel"
	InfoFamily   = "kube_pod_info"
)

// WorkloadLabels returns the labels that a join can add to series.
func WorkloadLabels() []string { return []string{"workload", "workload_type"} }

// A Join matches series with the workloads of their pods. The node has both, so it returns one series per
// group instead of one per pod. A series counts at the steps at which its pod has a series in Owners and,
// unless that is nil, in Info.
type Join struct {
	Owners kubemetrics.Selection  `json:"owners"`
	Info   *kubemetrics.Selection `json:"info,omitempty"`
	// Labels are those of [WorkloadLabels] that the series get.
	Labels []string `json:"labels,omitempty"`
}

func (j *Join) validate() error {
	if !slices.Equal(j.Owners.Families, []string{OwnersFamily}) || j.Info != nil && !slices.Equal(j.Info.Families, []string{InfoFamily}) {
		return fmt.Errorf("the selections of a join must be of %s and %s", OwnersFamily, InfoFamily)
	}
	if slices.ContainsFunc(j.Labels, func(name string) bool { return !slices.Contains(WorkloadLabels(), name) }) {
		return fmt.Errorf("a join adds only the labels %s", WorkloadLabels())
	}
	return nil
}

// Timeless returns a copy of the join without the current time, which matters only to the newest steps. j may be nil.
func (j *Join) Timeless() *Join {
	if j == nil {
		return nil
	}
	timeless := *j
	timeless.Owners.Now = 0
	if j.Info != nil {
		timeless.Info = new(*j.Info)
		timeless.Info.Now = 0
	}
	return &timeless
}

// matchers returns those of both selections. j may be nil.
func (j *Join) matchers() model.Matchers {
	switch {
	case j == nil:
		return nil
	case j.Info == nil:
		return j.Owners.Matchers
	}
	return j.Owners.Matchers.With(j.Info.Matchers...)
}

// LogFilter returns the filter for the part of a node's change log that the operation's join needs.
func (o *Operation) LogFilter() state.Filter {
	where := o.Matchers.Only(model.NamespaceLabel, model.PodLabel)
	if !o.Scope.AllNamespaces {
		where = append(where, model.OneOf(model.NamespaceLabel, o.Scope.Namespaces))
	}
	return state.Filter{
		Period: o.Period(), Kinds: []state.Kind{state.KindPod}, Where: model.Select(where...),
		Namespace: where.Required(model.NamespaceLabel), Name: where.Required(model.PodLabel),
		Outlines: len(o.Join.matchers().Only("pod_ip", "host_ip")) == 0,
	}
}

type pod struct{ namespace, name string }

// podOf returns the pod of a series, given the values of its labels.
func podOf(label func(name string) string) pod {
	return pod{label(model.NamespaceLabel), label(model.PodLabel)}
}

// A membership is the time in which a pod belongs to a workload.
type membership struct {
	labels  []labels.Label // those of [Join.Labels]
	periods period.Set
}

type memberships map[pod][]membership

// memberships returns when the selected pods of a log belonged to which workload.
func (j *Join) memberships(log *state.Log) (memberships, error) {
	selected := map[pod]period.Set{}
	if j.Info != nil {
		err := j.Info.Each(log, func(s kubemetrics.Series) error {
			p := podOf(labelsOf(s))
			selected[p] = selected[p].Union(periodsOf(s))
			return nil
		})
		if err != nil {
			return nil, err
		}
	}
	all := memberships{}
	err := j.Owners.Each(log, func(s kubemetrics.Series) error {
		label := labelsOf(s)
		p := podOf(label)
		m := membership{periods: periodsOf(s)}
		for _, name := range j.Labels {
			m.labels = append(m.labels, labels.Label{Name: name, Value: label(name)})
		}
		if j.Info != nil {
			m.periods = m.periods.Intersect(selected[p])
		}
		for _, other := range all[p] { // Two pods of one name must not count the same samples.
			m.periods = m.periods.Subtract(other.periods)
		}
		if len(m.periods) > 0 {
			all[p] = append(all[p], m)
		}
		return nil
	})
	return all, err
}

func labelsOf(s kubemetrics.Series) func(name string) string {
	return func(name string) string {
		value, _ := s.Labels.Get(name)
		return value
	}
}

func periodsOf(s kubemetrics.Series) period.Set {
	all := make([]period.Period, len(s.Spans))
	for i, span := range s.Spans {
		all[i] = span.Period
	}
	return period.Of(all...)
}

// matcher returns a matcher for the names of the pods, so that the samples of others need not be read.
func (all memberships) matcher() *labels.Matcher {
	var names []string
	for p := range all {
		names = append(names, p.name)
	}
	slices.Sort(names)
	return model.OneOf(model.PodLabel, slices.Compact(names))
}

// label returns the labels of a series with those of the workload.
func (m *membership) label(series labels.Labels) labels.Labels {
	b := labels.NewBuilder(series)
	for _, l := range m.labels {
		b.Set(l.Name, l.Value)
	}
	return b.Labels()
}

// copyValues copies the values of the steps that lie within the membership. The others become absent.
func (m *membership) copyValues(dst, values []float64, o *Operation) {
	periods := m.periods
	for i, v := range values {
		t := (o.Start + int64(i)*o.Step.Milliseconds()) / 1000
		for len(periods) > 0 && periods[0].To <= t {
			periods = periods[1:]
		}
		if len(periods) == 0 || t < periods[0].From {
			v = Absent()
		}
		dst[i] = v
	}
}
