package eval

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/summary"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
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
	// Names is like [List], but keeps only the label namespace and those of the grouping, and returns each result
	// once. LabelNames also keeps the other labels, with the value [AnyValue].
	Names, LabelNames Kind = "names", "labelNames"
	// Aggregate returns groups with a value at each step.
	Aggregate Kind = "aggregate"
)

// AnyValue stands for the values of a label in the result of [LabelNames].
const AnyValue = "*"

// An Operation is a query of labelled series.
type Operation struct {
	Kind Kind `json:"kind"`
	// Summary selects the series of package summary instead of those of sources; some names exist in both.
	// Matchers must then require one metric name.
	Summary bool `json:"summary,omitempty"`
	// Scraped selects the series of [labelled.Scrape] instead of those of the other sources. Their labels do not
	// show their node, and the same labels may occur on several nodes.
	Scraped  bool           `json:"scraped,omitempty"`
	Matchers model.Matchers `json:"matchers"`
	// Checked makes nodes report the scrapes that the result lacks, and apply [Request.Outage]. It needs Scraped. Agents
	// of ddd9cfb ignore it. A [Select] may then have the Step and the Function with which its points will be used.
	Checked bool `json:"checked,omitempty"`
	// Subset limits the result, but not the report of missed scrapes. Agents up to ddd9cfb must not get it.
	Subset Subset `json:"subset,omitzero"`
	// Start and End are the inclusive bounds of the points or, for [Aggregate], of the steps. They are in
	// Unix milliseconds.
	Start int64 `json:"start"`
	End   int64 `json:"end"`
	// Window is the range of a range selector, and Lookback is the lookback of a plain selector. A series
	// that is read too rarely for them gets additional points. With neither, it has only its measurements.
	// An aggregate with both has a value only where the plain selector has one, as f(x[w]) and x does.
	Window   time.Duration `json:"window,omitempty"`
	Lookback time.Duration `json:"lookback,omitempty"`
	// DefaultLookback is set unless the caller chose the lookback. Each point of the summary then lasts for
	// the [summary.Lookback] of the interval with which it was stored, and a scraped one for
	// [labelled.ScrapedLifetime]. A [Select] of scraped series then only adds the last point before Start.
	DefaultLookback bool `json:"defaultLookback,omitempty"`
	// InputReach is set by [Operation.Inputs] to the [Reach] that its bounds allow for. A node whose stored
	// points reach further extends the bounds. Its records then also have the Intervals of the series, which
	// aggregators of 52dc209 cannot decode.
	InputReach time.Duration `json:"inputReach,omitempty"`

	// Step is the interval between the steps of an aggregate. If it is 0, there is one step.
	Step time.Duration `json:"step,omitempty"`
	// Function is applied to each series at each step. It needs Window. The empty one needs Lookback.
	Function aggregate.Function `json:"function,omitempty"`
	// Horizon is the second argument of predict_linear, in seconds.
	Horizon float64 `json:"horizon,omitempty"`
	// Quantile is the first argument of quantile_over_time, from 0 to 1.
	Quantile float64 `json:"quantile,omitempty"`
	// Compare is applied to each series at each step, before the operator.
	Compare aggregate.Comparison `json:"compare,omitzero"`
	// Join, if not nil, is applied after Compare. It needs an operator.
	Join *Join `json:"join,omitempty"`
	// Operator combines the series of a group. If it is empty, each series is a group, with all its labels.
	Operator aggregate.Operator `json:"operator,omitempty"`
	// Grouping names the labels of a group or, with Without, those that it omits besides the metric name.
	Grouping []string `json:"grouping,omitempty"`
	Without  bool     `json:"without,omitempty"`
	// Having lets nodes omit the groups that fail it at every step. No group may span nodes.
	Having aggregate.Comparison `json:"having,omitzero"`
	// Top, if positive, lets nodes and the merger omit a group's values at the steps at which it is not among
	// the Top largest. A negative value selects the smallest. No group may span nodes.
	Top int `json:"top,omitempty"`
	// Ratio, if not nil, lets nodes omit further groups.
	Ratio *Ratio `json:"ratio,omitempty"`

	// Optional keeps the time in which a source was not enabled out of the coverage.
	Optional bool `json:"-"`
	// SkipDisabled lets the planner omit the nodes on which the sources are known to have been off throughout.
	SkipDisabled bool `json:"-"`
	// OnlyEnabled skips the nodes on which a source was not enabled throughout; see [Outcome.Skipped].
	OnlyEnabled bool `json:"onlyEnabled,omitempty"`

	// Scope and Sources are set by the planner. Sources is [Subjects.Sources].
	Scope   Scope             `json:"scope"`
	Sources []labelled.Source `json:"sources,omitempty"`
}

// Validate returns an error unless nodes can run the operation.
func (o *Operation) Validate() error {
	switch {
	case !slices.Contains([]Kind{Select, List, Names, LabelNames, Aggregate}, o.Kind):
		return fmt.Errorf("unknown kind of operation %.32q", o.Kind)
	case min(o.Window, o.Lookback, o.Step, o.InputReach) < 0:
		return errors.New("the window, the lookback, the step or the reach is negative")
	case !slices.IsSorted(o.Scope.Namespaces):
		return errors.New("the namespaces of the scope are not sorted")
	case len(o.Sources) > maxSources:
		return fmt.Errorf("more than %d sources", maxSources)
	case o.Summary && o.family() == nil:
		return fmt.Errorf("the summary has no metric %.64q", o.Matchers.Required(model.NameLabel))
	case o.Scraped && (o.Summary || o.Join != nil):
		return errors.New("scraped series are not in the summary, and cannot be joined")
	case o.Checked && !o.Scraped:
		return errors.New("only scraped series can be checked")
	case o.Summary && (o.Kind == Names || o.Kind == LabelNames):
		return errors.New("the names of the summary are in its catalogue")
	case o.Join != nil && (o.Kind != Aggregate || o.Operator == ""):
		return errors.New("a join needs an aggregate with an operator")
	case len(o.Grouping) > maxGrouping:
		return fmt.Errorf("a grouping has more than %d labels", maxGrouping)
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
	case o.Quantile < 0 || o.Quantile > 1 || math.IsNaN(o.Quantile):
		return errors.New("the quantile is not between 0 and 1")
	case o.Top < -MaxTop || o.Top > MaxTop:
		return fmt.Errorf("top exceeds %d in magnitude", MaxTop)
	}
	if o.Join != nil {
		if err := o.Join.validate(); err != nil {
			return err
		}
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

// argument returns the number that the function takes besides its window.
func (o *Operation) argument() float64 {
	if o.Function == aggregate.Quantile {
		return o.Quantile
	}
	return o.Horizon
}

// bounds returns the times of the first and the last point that the operation uses.
func (o *Operation) bounds() (start, end int64) {
	start = min(max(o.Start, -maxTime), maxTime)
	end = min(max(o.End, -maxTime), maxTime)
	if o.Kind == Aggregate {
		start -= max(o.Window, o.Lookback).Milliseconds() - 1
	}
	return start, end
}

// Period returns the time of the points that the operation uses.
func (o *Operation) Period() period.Period {
	start, end := o.bounds()
	if o.Scraped && o.DefaultLookback && o.Lookback > 0 {
		start -= max(0, labelled.ScrapedLifetime-o.Lookback).Milliseconds()
	}
	return period.Period{From: start / 1000, To: end/1000 + 1}
}

// Slots returns the time of the node's samples that the operation depends on.
func (o *Operation) Slots(resolution time.Duration) period.Period {
	if f := o.family(); f != nil {
		start, end := o.bounds()
		from, to := summary.Span(f.Metric, start, end, resolution)
		return period.Period{From: from, To: to + 1}
	}
	p := o.Period()
	if slices.Contains(o.Sources, labelled.Cadvisor) || slices.Contains(o.Sources, labelled.Kubelet) {
		p.From -= seconds(Reach(resolution)) // The series of a pod outlast its samples until the next reading.
	} else {
		p.From -= seconds(2 * resolution)
	}
	return p
}

// SettledAfter returns the age at which a step of an aggregate no longer changes.
func (o *Operation) SettledAfter(resolution time.Duration) time.Duration {
	if o.Scraped { // The effect of a gap depends on the scrapes after it.
		return query.SettledAfter + max(afterGap, Reach(resolution))
	}
	if !o.Summary { // A point stands for its series until the next reading arrives.
		return query.SettledAfter + Reach(resolution)
	}
	// A step depends on later slots, whose samples may be late.
	ahead := time.Duration(o.Slots(resolution).To-o.Period().To) * time.Second
	return max(query.SettledAfter, ahead+model.StaleSlots*resolution)
}

// Inputs returns the operations that select the measurements from which a node computes o.
func (o *Operation) Inputs(resolution time.Duration) []Operation {
	input := o.input(Reach(resolution))
	if !o.Checked {
		return []Operation{input}
	}
	input.Start -= beforeGap.Milliseconds()
	input.End += afterGap.Milliseconds()
	return []Operation{input, selectionOf(targets.MarkerMetric, input.Start, input.End)}
}

// input returns the operation that selects the points of o, if they stand for their series for at most the given time.
func (o *Operation) input(reach time.Duration) Operation {
	start, end := o.bounds()
	switch {
	case o.Summary: // Its reader adds points itself.
	case o.Scraped:
		if o.DefaultLookback && o.Lookback > 0 {
			start -= labelled.ScrapedLifetime.Milliseconds()
		}
		return Operation{Kind: Select, Scraped: true, Matchers: o.Matchers, Start: start, End: end, Scope: o.Scope, Sources: o.Sources}
	case 0 < o.Window && o.Window < reach: // Extrapolation needs two earlier points, and interpolation the next.
		start -= 2 * reach.Milliseconds()
		end += reach.Milliseconds()
	case 0 < o.Lookback && o.Lookback < reach:
		start -= reach.Milliseconds()
	}
	return Operation{Kind: Select, Summary: o.Summary, Matchers: o.Matchers, Start: start, End: end, InputReach: reach, Scope: o.Scope, Sources: o.Sources}
}

// extended returns the operation with bounds that allow for the given reach, if that exceeds InputReach.
func (o *Operation) extended(reach time.Duration) *Operation {
	if o.InputReach == 0 || reach <= o.InputReach {
		return o
	}
	wider := *o
	start, end := o.bounds()
	wider.Start = start - 2*reach.Milliseconds()
	wider.End = end + reach.Milliseconds()
	return &wider
}

// family returns the family of the summary that the operation reads, or nil.
func (o *Operation) family() *summary.Family {
	if !o.Summary {
		return nil
	}
	return summary.FamilyOf(o.Matchers.Required(model.NameLabel))
}

// hides reports whether a series is a marker, which only [Operation.Inputs] may select.
func (o *Operation) hides(series labels.Labels) bool {
	isMarker := o.Scraped && series.Get(model.NameLabel) == targets.MarkerMetric
	return isMarker && (o.Checked || o.Matchers.Required(model.NameLabel) != targets.MarkerMetric)
}

// needsEnds reports whether the result depends on where series end. Functions ignore stale markers.
func (o *Operation) needsEnds() bool { return o.Function == "" || o.Lookback > 0 }

// GroupsByNode reports whether each group of an aggregate lies on one node.
func (o *Operation) GroupsByNode() bool {
	return slices.ContainsFunc(o.NodeLabels(), o.grouping().keeps)
}

// Rounds reports whether nodes round the values to nine significant digits. They do so for the summary's
// rates, which are estimates and the most common large responses.
func (o *Operation) Rounds() bool {
	return o.Summary && o.Function.Estimates() && (o.Operator != "" || o.Top != 0)
}
