package unusable

import (
	"cmp"
	"slices"
	"strings"
	"unicode"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/alert"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/journal"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

const (
	// maxPerNamespace and maxObjects limit the series of one metric. Even if all are replaced at each check, the journal
	// keeps more than the 5 minutes for which a hole holds alerts.
	maxPerNamespace, maxObjects = 20, 250
	// maxReason limits a reason, in bytes. With the longest names, a description then fits the 1000 bytes of a message.
	maxReason = 600
)

// A finding describes an object that is unusable, or may be.
type finding struct {
	object state.Ref
	// count is the value of the object's series. It has none if that is 0.
	count  int
	reason string
	// undecided is set if a part of the object has not been checked yet.
	undecided bool
}

// A report is the result of one check of monitors, or of rules. It is immutable. A nil report has no series.
type report struct {
	// reported has the findings within the limits.
	reported map[state.Ref]finding
	// undecided has the objects that have no series, but may be unusable.
	undecided map[state.Ref]bool
	// outdated is set if the last check had no current objects. The other fields then describe an earlier check.
	outdated bool
}

// next returns the report that follows r. The findings of a namespace must be in a stable order, and count only if they are current.
func (r *report) next(all []finding, areCurrent bool) *report {
	if !areCurrent {
		kept := *cmp.Or(r, &report{})
		kept.outdated = true
		return &kept
	}
	next := &report{reported: map[state.Ref]finding{}, undecided: map[state.Ref]bool{}}
	var unusable []finding
	for _, one := range all {
		if one.count > 0 {
			unusable = append(unusable, one)
		} else if one.undecided {
			next.undecided[one.object] = true
		}
	}
	for _, one := range withinLimits(unusable) {
		one.reason = sentence(one.reason)
		next.reported[one.object] = one
	}
	return next
}

// withinLimits returns the first findings of each namespace. Namespaces take turns, so that none displaces another.
func withinLimits(all []finding) []finding {
	var turns [maxPerNamespace][]finding
	counts := map[string]int{}
	for _, one := range all {
		turn := counts[one.object.Namespace]
		counts[one.object.Namespace]++
		if turn < maxPerNamespace {
			turns[turn] = append(turns[turn], one)
		}
	}
	for _, turn := range turns {
		slices.SortFunc(turn, func(a, b finding) int { return cmp.Compare(a.object.Namespace, b.object.Namespace) })
	}
	ordered := slices.Concat(turns[:]...)
	return ordered[:min(len(ordered), maxObjects)]
}

// sentence returns a reason as one line of limited length. It omits the middle of a long reason, because the remedy is at the end.
func sentence(reason string) string {
	if len(reason) > maxReason {
		reason = reason[:maxReason/2] + "…" + reason[len(reason)-maxReason/2:]
	}
	isUnprintable := func(r rune) bool { return r == ' ' || !unicode.IsPrint(r) }
	words := strings.FieldsFunc(strings.ToValidUTF8(reason, ""), isUnprintable)
	return strings.TrimSuffix(strings.Join(words, " "), ".") + "."
}

// supply adds the series of a metric. The series of an outdated report are undecided, so alerts neither start nor end.
func (r *report) supply(metric string, add func(labels.Labels, float64)) {
	if r == nil {
		return
	}
	if r.outdated { // A new aggregator has restored alerts, but no earlier findings.
		add(labels.FromStrings(model.MetricNameLabel, metric), journal.Undecided)
	}
	for object, one := range r.reported {
		series := labels.FromStrings(
			model.MetricNameLabel, metric,
			journal.NamespaceLabel, object.Namespace, journal.KindLabel, string(object.Kind), journal.NameLabel, object.Name,
		)
		value := float64(one.count)
		if r.outdated {
			value = journal.Undecided
		}
		add(series.WithoutEmpty(), value)
	}
}

func (r *report) cause(object state.Ref) alert.Cause {
	if r == nil {
		return alert.Cause{}
	}
	return alert.Cause{Text: r.reported[object].reason, Undecided: r.undecided[object]}
}
