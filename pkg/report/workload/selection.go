package workload

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// A PodName names a pod.
type PodName struct{ Namespace, Name string }

// ReadPodName decodes a record of [Selection].
func ReadPodName(b []byte) (PodName, error) {
	namespace, name, ok := strings.Cut(string(b), "/")
	if !ok {
		return PodName{}, fmt.Errorf("%.100q is not the namespace and name of a pod", b)
	}
	return PodName{namespace, name}, nil
}

// Selection is the operation that finds the pods that met all conditions at some time in a period.
// As for [Usage], the query's filter may end later.
type Selection struct {
	period.Period
	Labels []Requirement `json:"labels,omitempty"`
	// Workload is a condition unless it is zero. The case of its kind is ignored.
	Workload state.Owner `json:"workload,omitzero"`
}

// An Operator compares the value of a label.
type Operator string

// The operators of Kubernetes' label selectors. An equality is In or NotIn with one value.
const (
	In      Operator = "in"
	NotIn   Operator = "notin"
	Exists  Operator = "exists"
	Absent  Operator = "!"
	Greater Operator = "gt"
	Less    Operator = "lt"
)

// A Requirement is a condition on one label.
type Requirement struct {
	Label    string   `json:"label"`
	Operator Operator `json:"operator"`
	Values   []string `json:"values,omitempty"`
}

func (r *Requirement) valid() bool {
	return slices.Contains([]Operator{In, NotIn, Exists, Absent}, r.Operator) || (r.Operator == Greater || r.Operator == Less) && len(r.Values) == 1
}

func (r *Requirement) matches(labels state.Labels) bool {
	value, present := labels.Get(r.Label)
	switch r.Operator {
	case In:
		return present && slices.Contains(r.Values, value)
	case NotIn:
		return !present || !slices.Contains(r.Values, value)
	case Exists:
		return present
	case Absent:
		return !present
	default:
		n, err := strconv.ParseInt(value, 10, 64)
		bound, invalid := strconv.ParseInt(r.Values[0], 10, 64)
		return err == nil && invalid == nil && n != bound && (n > bound) == (r.Operator == Greater)
	}
}

// Is reports whether two owners are the same, ignoring the case of their kinds.
func Is(a, b state.Owner) bool {
	return a.Name == b.Name && strings.EqualFold(string(a.Kind), string(b.Kind))
}

// Run yields namespace/name for each selected pod.
func (q *Selection) Run(s *state.Source, yield func([]byte) error) error {
	for _, r := range q.Labels {
		if !r.valid() {
			return fmt.Errorf("the condition on the label %.100q is invalid", r.Label)
		}
	}
	for i := range s.Log.Histories {
		if l, ok := LifeOf(&s.Log.Histories[i], q.Period); ok && l.Began < q.To && q.matches(&l) {
			if err := yield([]byte(l.Namespace + "/" + l.Name)); err != nil {
				return err
			}
		}
	}
	return nil
}

func (q *Selection) matches(l *Life) bool {
	if q.Workload != (state.Owner{}) && !Is(q.Workload, l.Workload(l.Name)) {
		return false
	}
	for during, o := range l.States() {
		inPeriod := during.To > q.From && (during.From < q.To || o == l.Object)
		if inPeriod && !slices.ContainsFunc(q.Labels, func(r Requirement) bool { return !r.matches(o.Labels) }) {
			return true
		}
	}
	return false
}
