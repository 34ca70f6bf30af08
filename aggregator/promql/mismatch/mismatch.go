// Package mismatch explains why a selector has no series, if the series that exist suggest a mistake.
//
// Many correct selectors have no series until something fails. A metric or a value that has not appeared is therefore no
// mistake. A label that the metric lacks is one, and so is a misspelt value, or a job that no target has.
package mismatch

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/promql/catalog"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/recording"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/spelling"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

const (
	// maxMatchers limits the matchers of a selector that are examined. Each takes up to five listings.
	maxMatchers = 6
	// maxAlternatives limits the values of a pattern such as a|b that are compared with each value of a label.
	maxAlternatives = 8
	// maxListed limits the labels that a hint lists.
	maxListed = 6
)

// A Lister lists the labels of the recent series that a reader may see, in sorted order. It fails unless the list is complete.
type Lister interface {
	LabelNames(ctx context.Context, ms model.Matchers) ([]string, error)
	LabelValues(ctx context.Context, name string, ms model.Matchers) ([]string, error)
}

// A Finding is the outcome of [Check].
type Finding struct {
	// Matches is set if the selector has series.
	Matches bool
	// Hint names the selector and its likely mistake, or is empty.
	Hint string
	// HasNearest is set if Hint names what the selector probably means.
	HasNearest bool
	// IsRecorded is set if a loaded rule records the metric. The selector is then not examined.
	IsRecorded bool
}

// Applies reports whether [Check] can find a mistake in a selector.
func Applies(ms model.Matchers) bool {
	return ms.Required(model.NameLabel) != "" && len(demands(ms)) > 0
}

// demands returns the matchers that need a label. The matchers of a target's labels come first.
func demands(ms model.Matchers) model.Matchers {
	all := slices.DeleteFunc(ms.Without(model.NameLabel), func(m *labels.Matcher) bool { return m.Matches("") })
	all = all.Only(targetLabels()...).With(all.Without(targetLabels()...)...)
	return all[:min(len(all), maxMatchers)]
}

// targetLabels returns the labels by which selectors choose an application.
func targetLabels() []string { return []string{model.NamespaceLabel, targets.JobLabel, "service"} }

// Check examines a selector that satisfies [Applies]. The hint has only what the lister returns.
func Check(ctx context.Context, l Lister, ms model.Matchers) (Finding, error) {
	names, err := l.LabelNames(ctx, ms)
	if err != nil || len(names) > 0 {
		return Finding{Matches: err == nil}, err
	}
	s := search{lister: l, known: ms.Only(model.NameLabel), isScraped: catalog.MayBeScraped(ms)}
	found, err := s.run(ctx, demands(ms))
	if err != nil || found.reason == "" {
		return Finding{}, err
	}
	return findingOf(ms, found), nil
}

// CheckName examines the metric name of a selector. known has the sorted names that the reader may see.
func CheckName(ms model.Matchers, known []string) Finding {
	name := ms.Required(model.NameLabel)
	if slices.Contains(known, name) {
		return Finding{Matches: len(ms) == 1}
	}
	// A scraped metric may still appear, and often resembles others. A recorded metric exists as soon as its rule does.
	for _, near := range spelling.Nearest(name, known) {
		areRecorded := recording.IsRuleName(name) && recording.IsRuleName(near)
		if areRecorded || spelling.IsTypo(name, near) {
			return findingOf(ms, mistake{fmt.Sprintf("the nearest metric is %.200q", near), true})
		}
	}
	return Finding{}
}

// A mistake explains why a selector matches nothing. It is zero if there is no explanation.
type mistake struct {
	reason     string
	hasNearest bool // see [Finding.HasNearest]
}

func withNearest(reason, nearest string) mistake {
	return mistake{fmt.Sprintf("%s, and the nearest is %.100q", reason, nearest), true}
}

func findingOf(ms model.Matchers, m mistake) Finding {
	text := ms.Required(model.NameLabel)
	if len(ms) > 1 {
		text = ms.Without(model.NameLabel).Selector(text)
	}
	return Finding{Hint: fmt.Sprintf("%.300s matches no recent series: %s", text, m.reason), HasNearest: m.hasNearest}
}

// A search looks for the matcher that is mistaken.
type search struct {
	lister Lister
	// known selects the metric in the application, as far as that has series. names has their labels.
	known model.Matchers
	names []string
	// isScraped is false for Rollcall's own metrics, whose labels package reach checks.
	isScraped bool
}

// run returns the first mistake among some matchers, if any.
func (s *search) run(ctx context.Context, demands model.Matchers) (found mistake, err error) {
	demands, err = s.begin(ctx, demands)
	if err != nil || len(s.names) == 0 {
		return mistake{}, err
	}
	for _, m := range demands {
		if !slices.Contains(s.names, m.Name) {
			return s.explainLabel(m), nil
		}
		values, err := s.lister.LabelValues(ctx, m.Name, s.known)
		if err != nil {
			return mistake{}, err
		}
		matches := slices.ContainsFunc(values, m.Matches)
		ofTarget := slices.Contains(targetLabels(), m.Name)
		switch {
		case ofTarget && !matches: // The series of other applications show nothing about the remaining matchers.
			return s.explainTarget(ctx, m, values)
		case ofTarget:
			s.known = s.known.With(m)
			s.names, err = s.lister.LabelNames(ctx, s.known)
		case !matches:
			found = explainValue(m, values)
		}
		if err != nil || found.reason != "" {
			return found, err
		}
	}
	return mistake{}, nil
}

// begin sets the first names, and returns the matchers that remain to be examined. It tries the selector's namespace first,
// because a listing without one goes to all nodes. The names stay empty if the metric may still appear.
func (s *search) begin(ctx context.Context, demands model.Matchers) (rest model.Matchers, err error) {
	if namespace := demands.Only(model.NamespaceLabel); len(namespace) > 0 {
		s.names, err = s.lister.LabelNames(ctx, s.known.With(namespace...))
		if err != nil || len(s.names) > 0 {
			s.known = s.known.With(namespace...)
			return demands.Without(model.NamespaceLabel), err
		}
		if exists, err := s.hasTargets(ctx, namespace); err != nil || exists {
			return nil, err
		}
	}
	s.names, err = s.lister.LabelNames(ctx, s.known)
	return demands, err
}

// hasTargets reports whether the metric is scraped, and any target has some labels.
func (s *search) hasTargets(ctx context.Context, ms model.Matchers) (bool, error) {
	if !s.isScraped {
		return false, nil
	}
	names, err := s.lister.LabelNames(ctx, upWith(ms...))
	return len(names) > 0, err
}

// upWith returns the selector of the targets with some labels.
func upWith(ms ...*labels.Matcher) model.Matchers {
	return model.Matchers{model.Equal(model.NameLabel, targets.Up)}.With(ms...)
}

// isTargetLabel reports whether all of the metric's values of a label come from its targets. An application may have a
// label service of its own, whose values appear over time.
func (s *search) isTargetLabel(ctx context.Context, name string, values []string) (bool, error) {
	jobs, err := s.lister.LabelValues(ctx, targets.JobLabel, s.known)
	if err != nil {
		return false, err
	}
	ofTargets, err := s.lister.LabelValues(ctx, name, upWith(model.OneOf(targets.JobLabel, jobs)))
	isOwn := func(value string) bool {
		_, found := slices.BinarySearch(ofTargets, value)
		return !found
	}
	return !slices.ContainsFunc(values, isOwn), err
}

// explainLabel returns the mistake of a matcher whose label no series has, if any.
func (s *search) explainLabel(m *labels.Matcher) mistake {
	if !s.isScraped {
		return mistake{}
	}
	reason := fmt.Sprintf("the metric has no label %.100s", m.Name)
	if mayComeWithErrors(m) {
		if i := slices.IndexFunc(s.names, func(name string) bool { return spelling.IsTypo(m.Name, name) }); i >= 0 {
			return withNearest(reason, s.names[i])
		}
		return mistake{}
	}
	common := append(targetLabels(), model.NameLabel, model.PodLabel, model.ContainerLabel, "instance", "endpoint")
	own := slices.DeleteFunc(slices.Clone(s.names), func(name string) bool { return slices.Contains(common, name) })
	if name := nearest(m.Name, slices.DeleteFunc(s.names, func(name string) bool { return name == model.NameLabel })); name != "" {
		return withNearest(reason, name)
	}
	if len(own) > 0 {
		reason += fmt.Sprintf(", but has %.200q", strings.Join(own[:min(len(own), maxListed)], ", "))
	}
	return mistake{reason: reason}
}

// mayComeWithErrors reports whether only the series of failures may have a matcher's label, as with OpenTelemetry's error_type.
func mayComeWithErrors(m *labels.Matcher) bool {
	acceptsAny := m.Type == labels.MatchNotEqual || m.Value == ".+"
	isInName := func(word string) bool { return strings.Contains(m.Name, word) }
	return acceptsAny || slices.ContainsFunc([]string{"err", "exception", "fail", "reason"}, isInName)
}

// explainTarget returns the mistake of a matcher of a target's label that accepts none of the metric's values, if any.
func (s *search) explainTarget(ctx context.Context, m *labels.Matcher, values []string) (mistake, error) {
	if !s.isScraped {
		return explainValue(m, values), nil
	}
	if m.Name == targets.JobLabel && slices.Contains(targets.BuiltinJobs(), m.Value) { // A cluster may hide its control plane.
		return mistake{}, nil
	}
	if exists, err := s.hasTargets(ctx, s.known.Only(model.NamespaceLabel).With(m)); err != nil || exists {
		return mistake{}, err
	}
	if ofTarget, err := s.isTargetLabel(ctx, m.Name, values); err != nil || !ofTarget {
		return explainValue(m, values), err
	}
	ofTargets, err := s.lister.LabelValues(ctx, m.Name, upWith())
	if err != nil || slices.ContainsFunc(ofTargets, m.Matches) {
		return mistake{}, err
	}
	reason := fmt.Sprintf("no target has such a value of %s", m.Name)
	if value := nearest(m.Value, slices.Concat(values, ofTargets)); value != "" {
		return withNearest(reason, value), nil
	}
	return mistake{reason: reason}, nil
}

// explainValue returns the mistake of a matcher that accepts none of its label's values, if any.
func explainValue(m *labels.Matcher, values []string) mistake {
	wanted := catalog.ListedValues(m, m.Name)
	for _, one := range wanted[:min(len(wanted), maxAlternatives)] {
		isMeant := func(value string) bool { return spelling.IsTypo(one, value) || isSameBound(m.Name, one, value) }
		if i := slices.IndexFunc(values, isMeant); i >= 0 {
			return mistake{fmt.Sprintf("the nearest value of %.100s is %.100q", m.Name, values[i]), true}
		}
	}
	return mistake{}
}

// isSameBound reports whether two values of a label are the same bucket or quantile. Agents store le="1" as le="1.0".
func isSameBound(label, a, b string) bool {
	if label != labels.BucketLabel && label != "quantile" {
		return false
	}
	x, errA := strconv.ParseFloat(a, 64)
	y, errB := strconv.ParseFloat(b, 64)
	return errA == nil && errB == nil && x == y
}

// nearest returns the name that is most like a wanted one, or else the first that contains it, or "".
func nearest(wanted string, names []string) string {
	if near := spelling.Nearest(wanted, names); len(near) > 0 {
		return near[0]
	}
	if i := slices.IndexFunc(names, func(name string) bool { return wanted != "" && strings.Contains(name, wanted) }); i >= 0 {
		return names[i]
	}
	return ""
}
