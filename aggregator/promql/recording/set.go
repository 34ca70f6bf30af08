// Package recording checks users' recording rules, finds those that a selector matches, and determines the times of
// their samples. Their results are not stored, so a query evaluates each rule that it uses.
package recording

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/expression"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

type ruleKey struct{ name, namespace string }

// A Set holds the recording rules that a reader may use. It is immutable. A nil *Set is empty.
//
// A selector matches a rule by its exact name, or by a pattern if a trusted rule has that name. The rules of
// a namespace are invisible to those of other untrusted namespaces.
type Set struct {
	rules map[ruleKey][]*Entry
	// namespaces has, by name, the sorted untrusted namespaces that record it.
	namespaces map[string][]string
	trusted    []string // the sorted names of the trusted rules
	// problems has the reasons why rules are ignored or cannot be evaluated.
	problems map[ID]error

	// visible, if not nil, selects the namespaces whose rules are in the set.
	visible func(namespace string) bool
	// inRule is set if the reader is a rule, and owner is then its namespace.
	inRule bool
	owner  string
}

// NewSet returns the set of some rules. It omits those that have the name of one of Rollcall's metrics.
func NewSet(all []Rule) *Set {
	s := &Set{rules: map[ruleKey][]*Entry{}, namespaces: map[string][]string{}, problems: map[ID]error{}}
	byNamespace := map[string][]Rule{}
	for _, r := range all {
		switch {
		case !isOwnMetric(r.Name):
			byNamespace[r.Namespace] = append(byNamespace[r.Namespace], r)
		case !IsRuleName(r.Name): // Otherwise Rollcall computes the same series.
			s.problems[r.ID()] = fmt.Errorf("the rule is ignored, because %s is a metric of Rollcall", r.Name)
		}
	}
	var trustedReads map[*Entry][]read
	for _, namespace := range slices.Sorted(maps.Keys(byNamespace)) { // The trusted rules come first.
		g := newGraph(s, namespace, trustedReads)
		entries := s.add(byNamespace[namespace])
		g.check(entries)
		for i, r := range byNamespace[namespace] {
			if err := entries[i].err; err != nil {
				s.problems[r.ID()] = err
			}
		}
		if namespace == "" {
			trustedReads = g.reads
		}
	}
	return s
}

// add adds the rules of one namespace, and returns their entries.
func (s *Set) add(rules []Rule) (entries []*Entry) {
	for _, r := range rules {
		key := ruleKey{r.Name, r.Namespace}
		switch {
		case s.rules[key] != nil:
		case r.Namespace == "":
			s.trusted = append(s.trusted, r.Name)
		default:
			s.namespaces[r.Name] = append(s.namespaces[r.Name], r.Namespace)
		}
		e := &Entry{Rule: r, id: r.ID()}
		s.rules[key] = append(s.rules[key], e)
		entries = append(entries, e)
	}
	slices.Sort(s.trusted)
	return entries
}

// IsRuleName reports whether a metric name has a colon. By convention, only those of recording rules do.
func IsRuleName(name string) bool { return strings.Contains(name, ":") }

// For returns the rules that a rule of a namespace may use: its own and the trusted ones. A trusted rule may use all that
// its own reader may.
func (s *Set) For(namespace string) *Set {
	if s == nil {
		return nil
	}
	other := *s
	other.inRule = true
	if s.owner == "" {
		other.owner = namespace
	}
	return &other
}

// Only returns the set without the rules of the namespaces that are not visible.
func (s *Set) Only(visible func(namespace string) bool) *Set {
	if s == nil {
		return nil
	}
	other := *s
	other.visible = func(namespace string) bool { return visible(namespace) && s.has(namespace) }
	return &other
}

// Trusted returns the set without the rules of namespaces.
func (s *Set) Trusted() *Set { return s.Only(func(string) bool { return false }) }

// has reports whether the rules of an untrusted namespace are in the set.
func (s *Set) has(namespace string) bool {
	if s.owner != "" && namespace != s.owner {
		return false
	}
	return s.visible == nil || s.visible(namespace)
}

// Owns reports whether the reader is a rule of the same namespace as r.
func (s *Set) Owns(r *Entry) bool { return s.inRule && r.Namespace == s.owner }

// IsForeign reports whether r is neither trusted nor the reader's own. Nothing in it may then stop the reader.
func (s *Set) IsForeign(r *Entry) bool { return r.Namespace != "" && r.Namespace != s.owner }

// Check returns the reason why a rule is ignored or cannot be evaluated, or nil. It is nil for the name of a metric
// that Rollcall computes in place of the rule.
func (s *Set) Check(r Rule) error {
	if s == nil || len(s.problems) == 0 {
		return nil
	}
	return s.problems[r.ID()]
}

// Names returns the sorted names of the rules.
func (s *Set) Names() []string {
	if s == nil {
		return nil
	}
	all := slices.Clone(s.trusted)
	for name, namespaces := range s.namespaces {
		if slices.ContainsFunc(namespaces, s.has) {
			all = append(all, name)
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// Matching returns the rules whose name and own labels a selector matches, sorted by name and namespace. It runs no regular
// expression on the labels of foreign rules, whose length must not stop the reader; see [Admitted].
func (s *Set) Matching(ms model.Matchers) []*Entry {
	named := s.named(ms)
	if len(named) == 0 {
		return nil
	}
	lookups := slices.DeleteFunc(slices.Clone(ms), func(m *labels.Matcher) bool { return !isLookup(m) })
	return slices.DeleteFunc(named, func(r *Entry) bool {
		if s.IsForeign(r) {
			return !r.admits(lookups)
		}
		return !r.admits(ms)
	})
}

// Admitted completes [Set.Matching] for the rules of one namespace. If that takes too long, it returns all with an error.
func Admitted(rules []*Entry, ms model.Matchers) ([]*Entry, error) {
	if patternWork(rules, ms) > expression.MaxMatching {
		return rules, expression.ErrMatching
	}
	return slices.DeleteFunc(slices.Clone(rules), func(r *Entry) bool { return !r.admits(ms) }), nil
}

// Width returns how many selectors are read at a time for the rules that a selector matches, apart from foreign ones.
func (s *Set) Width(ms model.Matchers) (selectors int) {
	for _, r := range s.Matching(ms) {
		if r.err == nil && !s.IsForeign(r) {
			selectors = max(selectors, r.extent.width)
		}
	}
	return selectors
}

// named returns the rules whose name a selector matches. A selector without a name matches none, because each rule
// costs a query.
func (s *Set) named(ms model.Matchers) (found []*Entry) {
	for _, rules := range ByName(s.candidates(ms)) {
		if ms.Match(model.NameLabel, rules[0].Name) {
			found = append(found, rules...)
		}
	}
	return found
}

// candidates returns a superset of [Set.named], for which it runs no regular expression.
func (s *Set) candidates(ms model.Matchers) (found []*Entry) {
	if s == nil {
		return nil
	}
	var names []string
	for _, m := range ms {
		if m.Name == model.NameLabel && m.Type == labels.MatchEqual {
			names = []string{m.Value}
			break
		}
		if m.Name == model.NameLabel && m.Type == labels.MatchRegexp {
			names = s.trusted
		}
	}
	for _, name := range names {
		found = append(found, s.rules[ruleKey{name: name}]...)
		if isTrustedRule := s.inRule && s.owner == ""; isTrustedRule && isOfCluster(name, ms) {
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

// isOfCluster reports whether a selector is about series that the targets of an untrusted namespace cannot supply. Its rules
// must not supply them to trusted rules either.
func isOfCluster(name string, ms model.Matchers) bool {
	job := ms.Required(targets.JobLabel)
	if IsRuleName(name) { // A rule may keep the job of Rollcall's own series.
		return slices.Contains(targets.BuiltinJobs(), job)
	}
	return targets.IsReservedPrefix(name) || targets.IsReservedJob(job, true)
}
