package recording

import (
	"slices"
	"strings"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/expression"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

// An Unloaded is a recording rule that may exist, but is not in the set. The zero value stands for any rule.
type Unloaded struct {
	// Name is empty if it is unknown. Namespace is as in [Rule].
	Name, Namespace string
	// Labels has those of the rule's own labels that are known.
	Labels map[string]string
}

// WithUnloaded returns the set together with the rules that it lacks.
func (s *Set) WithUnloaded(all []Unloaded) *Set {
	other := *s
	other.unloaded = map[string][]Unloaded{}
	for _, u := range all {
		if !isOwnMetric(u.Name) {
			other.unloaded[u.Name] = append(other.unloaded[u.Name], u)
		}
	}
	return &other
}

// Unloaded returns the rules that the set lacks, and whose series a selector may need. isScraped reports whether a target
// supplies a metric.
func (s *Set) Unloaded(ms model.Matchers, isScraped func(metric string) bool) (found []Unloaded) {
	if s == nil || len(s.unloaded) == 0 {
		return nil
	}
	names := listedNames(ms)
	if names == nil && !s.searches(ms) {
		return nil
	}
	for _, name := range s.unloadedNames(ms, names) {
		for _, u := range s.unloaded[name] {
			if s.concerns(u, ms) {
				found = append(found, u)
			}
		}
	}
	for _, u := range s.unloaded[""] {
		// A namespace must not stop the readers of a trusted rule by hiding the names of its own rules.
		isBystander := u.Namespace != "" && !s.IsOwner(u.Namespace) && s.hasTrusted(ms.Required(model.NameLabel))
		if !isBystander && mayNeedUnknown(ms, names, isScraped) && s.concerns(u, ms) {
			found = append(found, u)
		}
	}
	return found
}

// hasTrusted reports whether a trusted rule records a metric.
func (s *Set) hasTrusted(metric string) bool {
	rules := s.named(model.Matchers{model.Equal(model.NameLabel, metric)})
	return slices.ContainsFunc(rules, func(r *Entry) bool { return r.Namespace == "" })
}

// unloadedNames returns the sorted names of the unloaded rules that a selector may match. listed is the result of [listedNames].
func (s *Set) unloadedNames(ms model.Matchers, listed []string) []string {
	names := slices.Clone(listed)
	if listed == nil {
		var bytes int64
		for name := range s.unloaded {
			names = append(names, name)
			bytes += int64(len(name))
		}
		slices.Sort(names)
		if namePatternSize(ms)*bytes > expression.MaxMatching {
			ms = nil // In doubt, all names match.
		}
	}
	return slices.DeleteFunc(names, func(name string) bool { return name == "" || !ms.Match(model.NameLabel, name) })
}

// mayNeedUnknown reports whether a rule of an unknown name may supply the series of a selector. A rule could have any name, but
// it hardly has the name of a scraped metric, or one of Rollcall's prefixes. listed is the result of [listedNames].
func mayNeedUnknown(ms model.Matchers, listed []string, isScraped func(string) bool) bool {
	if listed != nil {
		return slices.ContainsFunc(listed, func(name string) bool {
			if IsRuleName(name) {
				return !isOwnMetric(name)
			}
			isOfRollcall := isOwnMetric(name) || targets.IsReservedPrefix(name) || targets.IsScrapeMetric(name)
			return !isOfRollcall && !isScraped(name)
		})
	}
	hasColon := slices.ContainsFunc(ms.Only(model.NameLabel), func(m *labels.Matcher) bool { return strings.Contains(m.Value, ":") })
	matchesAnyName := ms.Match(model.NameLabel, "any:name")
	return hasColon || matchesAnyName || !matchesOwnMetric(ms)
}

// concerns reports whether the reader may use a rule, and whether the rule's labels may satisfy a selector.
func (s *Set) concerns(u Unloaded, ms model.Matchers) bool {
	for _, m := range ms {
		value, isSet := u.Labels[m.Name]
		isConfining := m.Name == model.NamespaceLabel && u.Namespace != ""
		if isConfining {
			value, isSet = u.Namespace, true
		}
		decides := isSet && m.Name != model.NameLabel && (isConfining || isLookup(m))
		if decides && !m.Matches(value) {
			return false
		}
	}
	if u.Namespace == "" {
		return true
	}
	return s.acceptsTeams(ms.Required(model.NameLabel), ms) && s.has(u.Namespace)
}
