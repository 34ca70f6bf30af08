package eval

import (
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

// A Miss describes the scrapes of one target that an operation lacks.
type Miss struct {
	coverage.Target
	// Why is the reason in the target's marker. It is empty for the scrapes in a gap.
	Why string `json:"why,omitempty"`
	// Unseen is set if only the target's labels suggest that the operation selects its series.
	Unseen bool `json:"unseen,omitempty"`
	// Lacking and Slight have the missed time that has these effects on the result.
	Lacking period.Set `json:"lacking,omitempty"`
	Slight  period.Set `json:"slight,omitempty"`
	// Presumed is the time in a long gap for which the stored series do not show whether the target existed.
	Presumed period.Set `json:"presumed,omitempty"`
	// Coarse is set if many periods were replaced by their bounds.
	Coarse bool `json:"coarse,omitempty"`
}

// MissOf returns a miss without periods for a target, and whether the operation may select any of its series.
func (o *Operation) MissOf(target targets.Outline) (Miss, bool) {
	m := Miss{Target: targetOf(target.Labels)}
	m.OtherLabels = target.Fixed != targets.FixedAll
	m.OtherNamespaces = target.Fixed == targets.FixedNone || m.Namespace == ""
	inScope := o.Scope.Has(m.Namespace)
	if inScope && target.MatchesReport(o.Matchers) {
		return m, true
	}
	m.Unseen = true
	return m, (inScope || m.OtherNamespaces) && target.MayMatch(o.Matchers)
}

// maxTargetLabel limits each label of a miss, in bytes.
const maxTargetLabel = 253

// targetOf returns the target of a series, or that with the given labels.
func targetOf(series labels.Labels) coverage.Target {
	get := func(name string) string {
		if value := series.Get(name); len(value) <= maxTargetLabel {
			return value
		}
		return ""
	}
	t := coverage.Target{Namespace: get(model.NamespaceLabel), Job: get(targets.JobLabel), Pod: get(model.PodLabel), Instance: get("instance")}
	if t == (coverage.Target{}) {
		return coverage.AnyTarget()
	}
	return t
}

// Add adds a period in which the target was not scraped, if that has an effect on the operation. The period
// begins with a scrape that was due.
func (m *Miss) Add(o *Operation, missed period.Period) {
	m.add(o, lapse{due: missed.From * 1000, until: min(missed.To, Forever) * 1000})
}

func (m *Miss) add(o *Operation, l lapse) {
	set := &m.Slight
	switch l.effectOn(o) {
	case noEffect:
		return
	case lacksSeries:
		set = &m.Lacking
	case lacksSamples:
	}
	if missed := period.Of(l.period()).Within(o.Period()); !set.Contains(missed) {
		*set = set.Union(missed)
	}
}

// IsEmpty reports whether the miss has no periods.
func (m *Miss) IsEmpty() bool { return len(m.Lacking)+len(m.Slight)+len(m.Presumed) == 0 }

// An effect is what a lapse does to a result.
type effect int

const (
	noEffect effect = iota
	// lacksSamples means that the series is in the result, with a value from fewer samples.
	lacksSamples
	// lacksSeries means that at some step the series is absent or outdated, or that much of its rate is.
	lacksSeries
)

// A lapse is a time in which a series was not scraped. All its fields are in milliseconds.
type lapse struct {
	// due is the time of the first scrape that was missed, and until the end of the lapse.
	due, until int64
	// previous is the time of the sample before it. Both it and interval are 0 if that is unknown.
	previous, interval int64
	// bridged is set if the series has a sample at until.
	bridged bool
	// died is set if the node went down at until. It may have made the scrape, but not written it.
	died bool
	// lost is set if a crash or a power loss may have taken the scrape. It was not late then, and queries may have returned it.
	lost bool
}

func (l *lapse) period() period.Period {
	return period.Period{From: l.due / 1000, To: (l.until + 999) / 1000}
}

// effectOn returns the strongest effect at any step of an operation.
func (l *lapse) effectOn(o *Operation) effect {
	window := o.Window.Milliseconds()
	switch {
	case l.due >= l.until:
		return noEffect
	case l.died:
		return effectIf(o.hasStep(l.due, l.until+window), lacksSamples)
	case o.hasStep(l.overdue(o), l.until):
		return lacksSeries
	case l.lost && o.hasStep(l.due, l.until):
		return max(l.effectOfWindows(o), lacksSamples)
	}
	return l.effectOfWindows(o)
}

// effectOfWindows is like effectOn for the steps at which the series is not overdue.
func (l *lapse) effectOfWindows(o *Operation) effect {
	needsOneSample := o.Function == "last_over_time" || o.Function == "present_over_time"
	if o.Window == 0 || l.bridged && needsOneSample {
		return noEffect
	}
	// Prometheus extrapolates a rate over a tenth more than the interval.
	return max(l.effectAfter(o), effectIf(o.hasStep(l.due+l.interval/10, l.until), lacksSamples))
}

// overdue returns the time from which the series counts as lacking.
func (l *lapse) overdue(o *Operation) int64 {
	overdue := l.due + min(targets.Grace.Milliseconds(), l.interval/2)
	if o.isRate() && l.previous != 0 {
		onlyOneSample := l.previous - l.interval + o.Window.Milliseconds()
		return min(overdue, max(l.due, onlyOneSample))
	}
	return overdue
}

// effectAfter returns the effect at the steps after the lapse whose window has a part of it.
func (l *lapse) effectAfter(o *Operation) effect {
	window := o.Window.Milliseconds()
	first, end := l.until, l.until+window
	// A window that begins with a sample outside the schedule lowers a rate; see [catchUp].
	if l.bridged && (!o.extrapolates() || isScheduled(l.until-l.due, l.interval)) {
		if onlyLate := l.until-l.due < l.interval-l.interval/10; onlyLate {
			return noEffect
		}
		end -= l.interval
	}
	if l.bridged && o.isRate() { // A rate is right while its window has samples on both sides.
		first = max(first, l.previous+window)
	}
	// A rate is too low by the share of its window that it lacks.
	tolerated := window / 4
	if o.isRate() && l.until-l.due > tolerated && o.hasStep(first, l.until+window-tolerated) {
		return lacksSeries
	}
	return effectIf(o.hasStep(first, end), lacksSamples)
}

func effectIf(condition bool, e effect) effect {
	if condition {
		return e
	}
	return noEffect
}

func (o *Operation) isRate() bool { return o.Function == "rate" || o.Function == "increase" }

// hasStep reports whether the result has a step from one time until before another, in Unix milliseconds. For a
// [Select] or a listing without a step, any time counts.
func (o *Operation) hasStep(from, until int64) bool {
	first := o.Start
	if length := max(o.Window, o.Lookback).Milliseconds(); o.Kind == Select && length > 0 {
		first = min(first+length-1, o.End)
	}
	step := max(first, from)
	if every := o.Step.Milliseconds(); every > 0 {
		step = first + (step-first+every-1)/every*every
	}
	return step < until && step <= o.End
}

// NeedsCheck reports whether only nodes can tell the effect of an absence on an aggregate. It must come from the same aggregate
// with more steps. A missed scrape has its effects at the steps around it, so they may differ near the ends.
func (o *Operation) NeedsCheck(a coverage.Absence) bool {
	if !a.OfTarget() {
		return false
	}
	first := a.From * 1000
	last := a.To*1000 + (max(o.Window, o.Lookback, labelled.ScrapedLifetime) + resumeWithin).Milliseconds()
	isOutside := last < o.Start || o.End < first
	isInside := o.Start <= first && last <= o.End
	lacksAtStep := !a.Slight && o.hasStep(first+(targets.Grace+time.Second).Milliseconds(), (a.To-1)*1000)
	return !isOutside && !isInside && !lacksAtStep
}

// IsListing reports whether the operation returns series without their values.
func (o *Operation) IsListing() bool { return o.Kind != Select && o.Kind != Aggregate }

// Forever is the end of a period that is still open, in Unix seconds. It does not overflow in milliseconds.
const Forever int64 = 1 << 40

// scrapeSlot is [labelled.ScrapeSlot] in seconds.
const scrapeSlot = int64(labelled.ScrapeSlot / time.Second)
