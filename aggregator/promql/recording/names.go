package recording

import (
	"slices"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/expression"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

// listedNames returns the sorted metric names to which a selector is limited, or nil if it does not list them.
func listedNames(ms model.Matchers) []string {
	if name := ms.Required(model.NameLabel); name != "" {
		return []string{name}
	}
	for _, m := range ms {
		if m.Name == model.NameLabel && m.Type == labels.MatchRegexp && len(m.SetMatches()) > 0 {
			return sortedSet(slices.Clone(m.SetMatches()))
		}
	}
	return nil
}

// isNameless reports whether a selector has neither a metric name nor a pattern for it.
func isNameless(ms model.Matchers) bool {
	return !slices.ContainsFunc(ms, func(m *labels.Matcher) bool {
		return m.Name == model.NameLabel && (m.Type == labels.MatchEqual || m.Type == labels.MatchRegexp)
	})
}

// searches reports whether a selector that lists no names is compared with the names of rules. Within a rule, a nameless selector
// is not, because it would usually match the rule itself. A selector without matchers only serves to list labels.
func (s *Set) searches(ms model.Matchers) bool {
	if len(ms) == 0 {
		return false
	}
	return !s.inRule || !isNameless(ms)
}

// named returns the rules whose name a selector matches, sorted by name and namespace.
func (s *Set) named(ms model.Matchers) []*Entry {
	if s == nil {
		return nil
	}
	names := listedNames(ms)
	if names == nil && s.searches(ms) {
		names = s.ownNames()
		searched, _ := s.foreignParts(ms)
		for _, p := range searched {
			names = append(names, p.names...)
		}
	}
	names = slices.DeleteFunc(names, func(name string) bool { return !ms.Match(model.NameLabel, name) })
	return s.rulesOf(sortedSet(names), ms)
}

// candidates returns a superset of the trusted rules and the reader's own rules in [Set.named]. It runs no regular expression.
func (s *Set) candidates(ms model.Matchers) []*Entry {
	if s == nil {
		return nil
	}
	names := listedNames(ms)
	if names == nil && s.searches(ms) {
		names = sortedSet(s.ownNames())
	}
	return s.rulesOf(names, ms)
}

// ownNames returns the names of the trusted rules and of the reader's own rules. The caller owns the result.
func (s *Set) ownNames() (names []string) {
	for _, namespace := range slices.Compact([]string{"", s.owner}) {
		if p := s.parts[namespace]; p != nil {
			names = append(names, p.names...)
		}
	}
	return names
}

// foreignParts returns the foreign rules whose names are compared with the patterns of a selector, and the rules for which
// that would take too long. The names of one namespace must not stop the reader.
func (s *Set) foreignParts(ms model.Matchers) (searched, skipped []*part) {
	if s.owner != "" {
		return nil, nil
	}
	var foreign []*part
	var total int64
	for namespace, p := range s.parts {
		if namespace != "" && ms.Match(model.NamespaceLabel, namespace) {
			foreign = append(foreign, p)
			total += p.nameBytes
		}
	}
	size := namePatternSize(ms)
	if size*total <= expression.MaxMatching {
		return foreign, nil
	}
	share := expression.MaxMatching / int64(len(foreign))
	for _, p := range foreign {
		if size*p.nameBytes <= share {
			searched = append(searched, p)
		} else {
			skipped = append(skipped, p)
		}
	}
	return searched, skipped
}

// Unsearched returns the namespaces whose rules [Set.Matching] may omit, because the selector's patterns would take too long
// for their names.
func (s *Set) Unsearched(ms model.Matchers) (namespaces []string) {
	if s == nil || listedNames(ms) != nil {
		return nil
	}
	_, skipped := s.foreignParts(ms)
	for _, p := range skipped {
		if s.has(p.namespace) {
			namespaces = append(namespaces, p.namespace)
		}
	}
	return namespaces
}

// namePatternSize returns the work of matching one byte of a metric name with a selector.
func namePatternSize(ms model.Matchers) (size int64) {
	for _, m := range ms {
		if m.Name == model.NameLabel && !isLookup(m) {
			size += int64(len(m.Value) + expression.RepeatedIn(m.Value))
		}
	}
	return size
}

// rulesOf returns the rules with some names that the reader of a selector may use.
func (s *Set) rulesOf(names []string, ms model.Matchers) (found []*Entry) {
	for _, name := range names {
		found = append(found, s.rules[ruleKey{name: name}]...)
		if len(s.namespaces[name]) == 0 || !s.acceptsTeams(name, ms) {
			continue
		}
		for _, namespace := range s.namespaces[name] {
			if s.has(namespace) {
				found = append(found, s.rules[ruleKey{name, namespace}]...)
			}
		}
	}
	return found
}

// acceptsTeams reports whether the rules of untrusted namespaces may supply a metric to the reader of a selector.
func (s *Set) acceptsTeams(name string, ms model.Matchers) bool {
	isTrustedRule := s.inRule && s.owner == ""
	return !isTrustedRule || !isOfCluster(name, ms)
}

// isOfCluster reports whether a selector is about series that the targets of an untrusted namespace cannot supply. Its rules
// must not supply them to trusted rules either.
func isOfCluster(name string, ms model.Matchers) bool {
	job := ms.Required(targets.JobLabel)
	if IsRuleName(name) { // A rule may keep the job of Rollcall's own series.
		return slices.Contains(targets.BuiltinJobs(), job)
	}
	return targets.IsReservedPrefix(name) || targets.IsReservedJob(job, true)
}
