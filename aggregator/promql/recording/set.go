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
)

type ruleKey struct{ name, namespace string }

// A Set holds the recording rules that a reader may use. It is immutable. A nil *Set is empty.
//
// The rules of a namespace are invisible to those of other untrusted namespaces.
type Set struct {
	// parts has the rules by their namespace, which is empty for trusted rules.
	parts map[string]*part
	rules map[ruleKey][]*Entry
	// namespaces has, by name, the sorted untrusted namespaces that record it.
	namespaces map[string][]string
	// problems has the reasons why rules are ignored or cannot be evaluated.
	problems map[ID]error
	// unloaded has the rules that the set lacks, by name.
	unloaded map[string][]Unloaded
	// isInstalled is the result of [Set.IsInstalled].
	isInstalled bool

	// visible, if not nil, selects the namespaces whose rules are in the set.
	visible func(namespace string) bool
	// inRule is set if the reader is a rule, and owner is then its namespace.
	inRule bool
	owner  string
	// asWritten is set if the series of the owner lack the label that confines them; see [Set.ForRule].
	asWritten bool
}

// A part has the rules of one untrusted namespace, or the trusted rules.
type part struct {
	namespace string
	written   []Rule
	entries   []*Entry
	// names has each name once, and nameBytes is their total length.
	names     []string
	nameBytes int64
}

func newPart(namespace string, rules []Rule) *part {
	p := &part{namespace: namespace, written: rules}
	for _, r := range rules {
		p.entries = append(p.entries, &Entry{Rule: r, id: r.ID()})
		p.names = append(p.names, r.Name)
	}
	p.names = sortedSet(p.names)
	for _, name := range p.names {
		p.nameBytes += int64(len(name))
	}
	return p
}

// NewSet returns the set of some rules. It omits those that have the name of one of Rollcall's metrics.
func NewSet(all []Rule) *Set { return new(Set).Updated(all) }

// Updated is like [NewSet], but does not check a namespace again if neither its rules nor the trusted rules differ from those in s.
func (s *Set) Updated(all []Rule) *Set {
	next := &Set{parts: map[string]*part{}, rules: map[ruleKey][]*Entry{}, namespaces: map[string][]string{}, problems: map[ID]error{}}
	byNamespace := map[string][]Rule{}
	for _, r := range all {
		switch {
		case !isOwnMetric(r.Name):
			byNamespace[r.Namespace] = append(byNamespace[r.Namespace], r)
		case !IsRuleName(r.Name): // Otherwise Rollcall computes the same series.
			next.problems[r.ID()] = fmt.Errorf("the rule is ignored, because %s is a metric of Rollcall", r.Name)
		}
	}
	keepsTrusted := s.hasPart("", byNamespace[""])
	trustedReads := map[*Entry][]read{}
	for _, namespace := range slices.Sorted(maps.Keys(byNamespace)) { // The trusted rules come first.
		if keepsTrusted && s.hasPart(namespace, byNamespace[namespace]) {
			next.add(s.parts[namespace])
		} else {
			p := newPart(namespace, byNamespace[namespace])
			next.add(p)
			newGraph(next, namespace, trustedReads).check(p.entries)
		}
		for _, e := range next.parts[namespace].entries {
			if e.err != nil {
				next.problems[e.id] = e.err
			}
		}
	}
	return next
}

// hasPart reports whether a namespace has exactly these rules.
func (s *Set) hasPart(namespace string, rules []Rule) bool {
	if s == nil || s.parts[namespace] == nil {
		return len(rules) == 0
	}
	return slices.EqualFunc(s.parts[namespace].written, rules, Rule.equal)
}

// add adds the rules of one namespace.
func (s *Set) add(p *part) {
	s.parts[p.namespace] = p
	for _, e := range p.entries {
		key := ruleKey{e.Name, p.namespace}
		if s.rules[key] == nil && p.namespace != "" {
			s.namespaces[e.Name] = append(s.namespaces[e.Name], p.namespace)
		}
		s.rules[key] = append(s.rules[key], e)
	}
}

// Installed returns the set as the rules of the cluster.
func (s *Set) Installed() *Set {
	if s == nil {
		return nil
	}
	other := *s
	other.isInstalled = true
	return &other
}

// IsInstalled reports whether the rules are those of the cluster. Only then do trusted rules read more than their reader
// may, because any caller can submit rules for a replay.
func (s *Set) IsInstalled() bool { return s != nil && s.isInstalled }

// IsRuleName reports whether a metric name has a colon. By convention, only those of recording rules do.
func IsRuleName(name string) bool { return strings.Contains(name, ":") }

// For returns the rules that the rules of a namespace may use: their own and the trusted ones. Trusted rules, whose namespace
// is empty, may use all.
func (s *Set) For(namespace string) *Set {
	if s == nil {
		return nil
	}
	other := *s
	other.inRule = true
	other.owner = namespace
	other.asWritten = false
	if namespace == "" && s.isInstalled {
		other.visible = nil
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

// IsOwner reports whether the reader is a rule of an untrusted namespace, and that is the given one.
func (s *Set) IsOwner(namespace string) bool { return namespace != "" && namespace == s.owner }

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
	var all []string
	for namespace, p := range s.parts {
		if namespace == "" || s.has(namespace) {
			all = append(all, p.names...)
		}
	}
	return sortedSet(all)
}

// NamesOfTeams returns the sorted names of the rules in each untrusted namespace. The caller must not modify the lists.
func (s *Set) NamesOfTeams() map[string][]string {
	if s == nil {
		return nil
	}
	all := map[string][]string{}
	for namespace, p := range s.parts {
		if namespace != "" && s.has(namespace) && len(p.names) > 0 {
			all[namespace] = p.names
		}
	}
	return all
}

// Matching returns the rules whose name and own labels a selector matches, sorted by name and namespace. It runs no regular
// expression on the labels of foreign rules, whose length must not stop the reader; see [Set.Admitted].
func (s *Set) Matching(ms model.Matchers) []*Entry {
	named := s.named(ms)
	if len(named) == 0 {
		return nil
	}
	lookups := slices.DeleteFunc(slices.Clone(ms), func(m *labels.Matcher) bool { return !isLookup(m) })
	if isNameless(ms) { // Each rule costs a query.
		named = slices.DeleteFunc(named, func(r *Entry) bool { return !r.mayMatch(ms) })
	}
	return slices.DeleteFunc(named, func(r *Entry) bool {
		if s.IsForeign(r) {
			return !s.admits(r, lookups)
		}
		return !s.admits(r, ms)
	})
}

// Admitted completes [Set.Matching] for the rules of one namespace. If that takes too long, it returns all with an error.
func (s *Set) Admitted(rules []*Entry, ms model.Matchers) ([]*Entry, error) {
	if patternWork(rules, ms) > expression.MaxMatching {
		return rules, expression.ErrMatching
	}
	return slices.DeleteFunc(slices.Clone(rules), func(r *Entry) bool { return !s.admits(r, ms) }), nil
}

// admits reports whether the labels that a rule sets satisfy some matchers.
func (s *Set) admits(r *Entry, ms model.Matchers) bool {
	isOwnTeam := s.IsOwner(r.Namespace)
	for _, m := range ms {
		value, isSet := r.Labels[m.Name]
		if !isSet || m.Name == model.NameLabel {
			continue
		}
		matchesAsWritten := isOwnTeam && m.Name == model.NamespaceLabel && m.Matches(r.id.labels.Get(m.Name))
		if !m.Matches(value) && !matchesAsWritten {
			return false
		}
	}
	return true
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
