package eval

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
)

const (
	// maxTime limits the magnitude of times, in Unix milliseconds, so that adding a duration cannot overflow.
	maxTime = 1 << 53
	// maxGrouping limits the label names of a grouping. No series has as many labels.
	maxGrouping = 256
)

// A Kind determines the result of an operation.
type Kind string

// The kinds.
const (
	// Select returns series with their points.
	Select Kind = "select"
	// List returns the series of Select, without points.
	List Kind = "list"
	// Aggregate returns groups with a value at each step.
	Aggregate Kind = "aggregate"
)

// An Operation is a query of labelled series.
type Operation struct {
	Kind     Kind     `json:"kind"`
	Matchers Matchers `json:"matchers"`
	// Start and End are the inclusive bounds of the points or, for [Aggregate], of the steps. They are in
	// Unix milliseconds.
	Start int64 `json:"start"`
	End   int64 `json:"end"`
	// Window is the range of a range selector, and Lookback is the lookback of a plain selector. A series
	// that is read too rarely for them gets additional points. With neither, it has only its measurements.
	// An aggregate with both has a value only where the plain selector has one, as f(x[w]) and x does.
	Window   time.Duration `json:"window,omitempty"`
	Lookback time.Duration `json:"lookback,omitempty"`

	// Step is the interval between the steps of an aggregate. If it is 0, there is one step.
	Step time.Duration `json:"step,omitempty"`
	// Function is applied to each series at each step. It needs Window. The empty one needs Lookback.
	Function aggregate.Function `json:"function,omitempty"`
	// Horizon is the second argument of predict_linear, in seconds.
	Horizon float64 `json:"horizon,omitempty"`
	// Compare is applied to each series at each step, before the operator.
	Compare aggregate.Comparison `json:"compare,omitzero"`
	// Operator combines the series of a group. If it is empty, each series is a group, with all its labels.
	Operator aggregate.Operator `json:"operator,omitempty"`
	// Grouping names the labels of a group or, with Without, those that it omits besides the metric name.
	Grouping []string `json:"grouping,omitempty"`
	Without  bool     `json:"without,omitempty"`
	// Having lets nodes omit the groups that fail it at every step. No group may span nodes.
	Having aggregate.Comparison `json:"having,omitzero"`

	// Optional keeps the time in which a source was not enabled out of the coverage.
	Optional bool `json:"-"`
	// OnlyEnabled skips the nodes on which a source was not enabled throughout; see [Outcome.Skipped].
	OnlyEnabled bool `json:"onlyEnabled,omitempty"`

	// Scope and Sources are set by the planner. Sources are those of the metrics that Matchers select.
	Scope   Scope             `json:"scope"`
	Sources []labelled.Source `json:"sources,omitempty"`
}

// A Scope is the set of series that an operation may read. The zero Scope is empty.
type Scope struct {
	// AllNamespaces allows every series that has a namespace. Otherwise Namespaces, which is sorted,
	// lists those that are allowed.
	AllNamespaces bool     `json:"allNamespaces,omitempty"`
	Namespaces    []string `json:"namespaces,omitempty"`
	// Nodes allows the series without a namespace.
	Nodes bool `json:"nodes,omitempty"`
}

const namespaceLabel = "namespace"

// has reports whether a series is in the scope.
func (s *Scope) has(series labels.Labels) bool {
	namespace := series.Get(namespaceLabel)
	if namespace == "" {
		return s.Nodes
	}
	_, listed := slices.BinarySearch(s.Namespaces, namespace)
	return s.AllNamespaces || listed
}

// Validate returns an error unless nodes can run the operation.
func (o *Operation) Validate() error {
	switch {
	case o.Kind != Select && o.Kind != List && o.Kind != Aggregate:
		return fmt.Errorf("unknown kind of operation %.32q", o.Kind)
	case min(o.Window, o.Lookback, o.Step) < 0:
		return errors.New("the window, the lookback or the step is negative")
	case !slices.IsSorted(o.Scope.Namespaces):
		return errors.New("the namespaces of the scope are not sorted")
	case len(o.Sources) > maxSources:
		return fmt.Errorf("more than %d sources", maxSources)
	case o.Kind != Aggregate:
		return nil
	case o.Start > o.End || o.Start < -maxTime || o.End > maxTime:
		return errors.New("the steps end before they start, or are out of range")
	case o.Step%time.Millisecond != 0:
		return errors.New("the step is not a whole number of milliseconds")
	case o.Steps() > aggregate.MaxSteps:
		return fmt.Errorf("more than %d steps", aggregate.MaxSteps)
	case o.Function == "" && (o.Lookback == 0 || o.Window != 0), o.Function != "" && o.Window == 0:
		return errors.New("an aggregate needs a function with a window, or only a lookback")
	case o.Operator != "" && !slices.Contains(aggregate.Operators, o.Operator):
		return fmt.Errorf("the operator %.32q is not one of %s", o.Operator, aggregate.Operators)
	case len(o.Grouping) > maxGrouping:
		return fmt.Errorf("a grouping has more than %d labels", maxGrouping)
	}
	_, err := aggregate.ParseFunction(string(o.Function))
	return err
}

// Steps returns the number of steps of an aggregate.
func (o *Operation) Steps() int {
	if o.Step < time.Millisecond {
		return 1
	}
	return int((o.End-o.Start)/o.Step.Milliseconds()) + 1
}

// bounds returns the times of the first and the last point that the operation uses.
func (o *Operation) bounds() (start, end int64) {
	start, end = min(max(o.Start, -maxTime), maxTime), min(max(o.End, -maxTime), maxTime)
	if o.Kind == Aggregate {
		start -= max(o.Window, o.Lookback).Milliseconds() - 1
	}
	return start, end
}

// Period returns the time of the points that the operation uses.
func (o *Operation) Period() period.Period {
	start, end := o.bounds()
	return period.Period{From: start / 1000, To: end/1000 + 1}
}

// groupOf returns the labels of the group of a series. It overwrites b.
func (o *Operation) groupOf(b *labels.Builder, series labels.Labels) labels.Labels {
	if o.Operator == "" {
		return series
	}
	if b.Reset(series); o.Without {
		return b.Del(o.Grouping...).Del(nameLabel).Labels()
	}
	return b.Keep(o.Grouping...).Labels()
}

// partOf is like groupOf, but returns the labels under which a node sends the series. If the scope
// lists namespaces, they include the namespace, so that the aggregator can check it.
func (o *Operation) partOf(b *labels.Builder, series labels.Labels) labels.Labels {
	group := o.groupOf(b, series)
	if o.Scope.AllNamespaces || o.Operator == "" {
		return group
	}
	b.Reset(group)
	return b.Set(namespaceLabel, series.Get(namespaceLabel)).Labels()
}

// splitsGroups reports whether a node may send a group in one part per namespace.
func (o *Operation) splitsGroups() bool {
	return !o.Scope.AllNamespaces && o.Operator != "" && slices.Contains(o.Grouping, namespaceLabel) == o.Without
}

// Permits reports whether the labels of a record are within the scope. It is true for a record
// without readable labels, which [Merger.Add] rejects.
func (o *Operation) Permits(record []byte) bool {
	if o.Scope.AllNamespaces && (o.Scope.Nodes || o.Kind == Aggregate && o.Operator != "" && slices.Contains(o.Grouping, namespaceLabel) == o.Without) {
		return true // No series is excluded, or the record has no namespace to check.
	}
	d := decoder{b: record}
	series := d.labels()
	return d.failed || o.Scope.has(series)
}
