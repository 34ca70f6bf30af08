package kubemetrics

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// PerSeries is the operator that keeps each series apart, with the labels that PromQL gives it.
const PerSeries aggregate.Operator = ""

const (
	// maxSlots limits the points of one series for a function. It allows 45 days of 15 s, in 4 MiB.
	maxSlots = 1 << 18
	// maxTime limits times in milliseconds, so that their sums do not overflow.
	maxTime = 1 << 53
)

// Aggregate is the operation that applies a function to each series at every step, and aggregates the
// results. A [Merger] decodes its records.
type Aggregate struct {
	Selection
	// Function is applied to a window of length Window. It needs exactly one family, which must be
	// [Family.Whole]. Without a function, Window is the lookback, and may be 0.
	Function aggregate.Function `json:"function,omitempty"`
	Window   time.Duration      `json:"window,omitempty"`
	// Horizon is the second argument of predict_linear, in seconds.
	Horizon float64 `json:"horizon,omitempty"`
	// Compare is applied to each series at each step, before the operator.
	Compare aggregate.Comparison `json:"compare,omitzero"`
	// Resolution is that of [Points].
	Resolution time.Duration `json:"resolution"`
	// Start is the first step and End is the upper bound of the last, in Unix milliseconds. If Step is 0,
	// there is one step.
	Start int64         `json:"start"`
	End   int64         `json:"end"`
	Step  time.Duration `json:"step,omitempty"`

	Operator aggregate.Operator `json:"operator,omitempty"`
	// Labels are the labels to group by or, if Without is set, those to drop.
	Labels  []string `json:"labels,omitempty"`
	Without bool     `json:"without,omitempty"`
}

// Validate returns an error if the operation cannot be computed on separate logs.
func (a *Aggregate) Validate() error {
	_, err := a.lookup()
	return err
}

func (a *Aggregate) lookup() ([]*Family, error) {
	all, err := a.Selection.lookup()
	if err != nil {
		return nil, err
	}
	if _, err := aggregate.ParseFunction(string(a.Function)); err != nil {
		return nil, err
	}
	switch {
	case a.Function == aggregate.Quantile:
		return nil, errors.New("nodes cannot compute quantiles of states")
	case a.Operator != PerSeries && !slices.Contains(aggregate.Operators, a.Operator):
		return nil, fmt.Errorf("the operator %.100q is not one of %s", a.Operator, aggregate.Operators)
	case a.Start < -maxTime || a.End < a.Start || a.End > maxTime:
		return nil, errors.New("the start or the end is out of range")
	case a.Step != 0 && (a.Step < time.Millisecond || (a.End-a.Start)/a.Step.Milliseconds() >= aggregate.MaxSteps):
		return nil, fmt.Errorf("the step is below 1ms, or there are more than %d steps", aggregate.MaxSteps)
	case a.Resolution < time.Second || a.Resolution > time.Hour:
		return nil, errors.New("the resolution is not between 1s and 1h")
	case a.Function == "" && a.Window != 0 && a.Window < a.Resolution:
		return nil, errors.New("the lookback is shorter than the resolution")
	case a.Function == "":
		return all, nil
	case len(all) != 1 || !all[0].Whole:
		return nil, errors.New("a function needs exactly one metric, whose series each lie in one log")
	case a.Window < time.Millisecond || (a.End-a.Start+a.Window.Milliseconds())/a.Resolution.Milliseconds() > maxSlots:
		return nil, fmt.Errorf("the window is empty, or the function reads more than %d slots", maxSlots)
	}
	return all, nil
}

// Steps returns the number of steps.
func (a *Aggregate) Steps() int {
	if a.Step < time.Millisecond {
		return 1
	}
	return int((a.End-a.Start)/a.Step.Milliseconds()) + 1
}

// period returns the time that the operation reads.
func (a *Aggregate) period() period.Period {
	from := a.Start
	if a.Function != "" {
		from -= a.Window.Milliseconds()
	}
	return period.Period{From: from / 1000, To: a.End/1000 + 1}
}

// Filter returns the filter for the objects that the operation needs.
func (a *Aggregate) Filter() state.Filter { return a.Selection.Filter(a.period()) }

// Run calls yield with one record for each group that has a value.
func (a *Aggregate) Run(source *state.Source, yield func([]byte) error) error {
	all, err := a.lookup()
	if err != nil {
		return err
	}
	var (
		d           = grid{operator: a.Operator, steps: a.Steps()}
		v           = evaluator{Aggregate: a, steps: d.steps, period: a.period()}
		index       = map[string]int{} // into groups, by key
		groups      []group
		key, record []byte
	)
	err = a.each(all, &source.Log, a.watched(&source.Log).Within(v.period), func(s *Series) error {
		runs := a.compare(v.evaluate(s.Spans))
		if len(runs) == 0 {
			return nil
		}
		key = appendKey(key[:0], a.groupLabels(s.Labels))
		if a.Operator == PerSeries {
			record = appendRuns(protowire.AppendBytes(record[:0], key), runs)
			return yield(record)
		}
		i, ok := index[string(key)]
		if !ok {
			i, groups = len(groups), append(groups, group{})
			index[string(key)] = i
		}
		for _, r := range runs {
			d.add(&groups[i], r)
		}
		return nil
	})
	if err != nil {
		return err
	}
	for key, i := range index {
		g := &groups[i]
		d.compact(g)
		record = appendRuns(protowire.AppendString(record[:0], key), g.runs)
		if g.constant.count > 0 {
			record = run{0, int32(d.steps), g.constant}.append(record)
		}
		if err := yield(record); err != nil {
			return err
		}
	}
	return nil
}

// compare applies the comparison to the runs of one series. It reuses the slice.
func (a *Aggregate) compare(runs []run) []run {
	kept := runs[:0]
	for _, r := range runs {
		if a.Compare.Bool || a.Compare.Holds(r.value) {
			r.value = a.Compare.Apply(r.value, 0)
			kept = append(kept, r)
		}
	}
	return kept
}

func appendRuns(b []byte, runs []run) []byte {
	for _, r := range runs {
		b = r.append(b)
	}
	return b
}

// groupLabels returns the sorted labels of the group that a series belongs to. It reuses the slice.
func (a *Aggregate) groupLabels(labels state.Labels) state.Labels {
	named := a.Function == "" || a.Function == "last_over_time" // The other functions drop the name.
	named = named && !a.Compare.Bool
	kept := labels[:0]
	for _, l := range labels {
		if l[0] == nameLabel && (!named || a.Operator != PerSeries && a.Without) {
			continue
		}
		if a.Operator == PerSeries || slices.Contains(a.Labels, l[0]) != a.Without {
			kept = append(kept, l)
		}
	}
	sortLabels(kept)
	return kept
}

// An evaluator computes the values of one series at a time.
type evaluator struct {
	*Aggregate
	steps  int
	period period.Period

	runs   []run
	points []aggregate.Point
	values []float64
}

// evaluate returns the values of a series. The result is valid until the next call.
func (v *evaluator) evaluate(spans []Span) []run {
	v.runs = v.runs[:0]
	if v.Function == "" {
		for _, s := range spans {
			if from, to := v.stepsBefore(s.From), v.stepsBefore(s.To); from < to {
				v.runs = append(v.runs, run{from, to, cell{s.Value, 1}})
			}
		}
		return v.runs
	}
	// A window of two slots always has two points, which a rate needs.
	if s := spans[0]; s.Period == v.period && v.Window >= 2*v.Resolution {
		if value, ok := ofConstant(v.Function, s.Value); ok {
			v.runs = append(v.runs, run{0, int32(v.steps), cell{value, 1}})
			return v.runs
		}
	}
	slots := (spans[len(spans)-1].To - spans[0].From) / int64(v.Resolution/time.Second)
	v.points = slices.Grow(v.points[:0], int(slots)+3*len(spans))
	for _, s := range spans {
		v.points = s.appendPoints(v.points, v.Resolution)
	}
	v.values = slices.Grow(v.values[:0], v.steps)[:v.steps]
	v.Function.Steps(v.values, v.points, v.Start, v.Step.Milliseconds(), v.Window.Milliseconds(), v.Horizon)
	for i, value := range v.values {
		if !math.IsNaN(value) {
			v.runs = appendRun(v.runs, i, cell{value, 1})
		}
	}
	return v.runs
}

// stepsBefore returns the number of steps before a time in Unix seconds.
func (v *evaluator) stepsBefore(t int64) int32 {
	after := t*1000 - v.Start
	switch {
	case after <= 0:
		return 0
	case v.Step == 0:
		return 1
	default:
		return int32(min(int64(v.steps), (after-1)/v.Step.Milliseconds()+1))
	}
}

// ofConstant returns the result of a function for two or more equal points, unless it depends on their
// number.
func ofConstant(f aggregate.Function, value float64) (float64, bool) {
	switch f {
	case "rate", "irate", "increase", "delta", "changes", "resets", "deriv":
		return 0, true
	case "last_over_time", "min_over_time", "max_over_time", "avg_over_time", "predict_linear":
		return value, true
	case "present_over_time":
		return 1, true
	default:
		return 0, false
	}
}
