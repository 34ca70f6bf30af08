// Package recording checks users' recording rules, and finds those that a selector matches. Their results are
// not stored, so a query expands each rule that it uses.
package recording

import (
	"fmt"
	"slices"
	"strings"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/expression"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/catalog"
	"github.com/rollcall-metrics/rollcall/pkg/model"
)

type ruleKey struct{ name, namespace string }

// A Set holds the recording rules that queries expand. It is immutable. A nil *Set is empty.
//
// A selector matches a rule by its exact name or, if the rule has no namespace, by a pattern of names.
// The rules of a namespace are invisible to all rules outside it.
type Set struct {
	byName  map[string][]*Entry
	trusted []string // the sorted names of the rules without a namespace
	// refused has the rules whose names are taken.
	refused map[ruleKey]error
	// visible, if not nil, selects the namespaces whose rules are in the set.
	visible func(namespace string) bool
}

// NewSet returns the set of some rules. It omits those that have the name of one of Rollcall's
// metrics, and those of a namespace that have the name of a rule without one.
func NewSet(all []Rule) *Set {
	set := &Set{byName: map[string][]*Entry{}, refused: map[ruleKey]error{}}
	known := catalog.MetadataWithJournal()
	for _, r := range all {
		if _, taken := known[r.Name]; !taken && r.Namespace == "" {
			set.trusted = append(set.trusted, r.Name)
		}
	}
	slices.Sort(set.trusted)
	set.trusted = slices.Compact(set.trusted)
	selectors := map[*Entry][][]*labels.Matcher{}
	var accepted []*Entry
	for _, r := range all {
		_, ours := known[r.Name]
		_, trusted := slices.BinarySearch(set.trusted, r.Name)
		switch key := (ruleKey{r.Name, r.Namespace}); {
		case ours && strings.Contains(r.Name, ":"): // Rollcall computes the same series.
		case ours:
			set.refused[key] = fmt.Errorf("the rule is ignored, because %s is a metric of Rollcall", r.Name)
		case trusted && r.Namespace != "":
			set.refused[key] = fmt.Errorf("the rule is ignored, because a rule for the whole cluster records %s", r.Name)
		default:
			one := &Entry{Rule: r}
			selectors[one], one.err = one.prepare()
			set.byName[r.Name] = append(set.byName[r.Name], one)
			accepted = append(accepted, one)
		}
	}
	work := map[string]int64{} // by namespace
	for _, r := range accepted {
		own := set.For(r.Namespace).MatchingWork(selectors[r]...)
		total := work[r.Namespace] + own
		if total > expression.MaxMatching {
			r.err = fmt.Errorf("recording rule %s: %w", r.Name, expression.ErrMatching)
			delete(selectors, r)
			continue
		}
		work[r.Namespace] = total
		r.cost += own
	}
	for _, r := range accepted {
		set.findCycles(r, selectors, nil)
	}
	return set
}

// findCycles sets the error of a rule that depends on a cycle, or on another rule with an error. path
// holds the rules that lead to it. It removes the rules that it has checked from unchecked.
func (s *Set) findCycles(r *Entry, unchecked map[*Entry][][]*labels.Matcher, path []*Entry) {
	selectors := unchecked[r]
	delete(unchecked, r)
	path = append(path, r)
	for _, ms := range selectors {
		for _, used := range s.For(r.Namespace).Matching(ms) {
			r.uses = append(r.uses, used)
			if len(r.uses) > expression.MaxSelectors {
				r.err = fmt.Errorf("recording rule %s: it uses more than %d recording rules", r.Name, expression.MaxSelectors)
				return
			}
			if i := slices.Index(path, used); i >= 0 {
				r.err = cycleError(path[i:])
				return
			}
			s.findCycles(used, unchecked, path)
			if used.err != nil {
				r.err = used.err
				return
			}
		}
	}
}

func cycleError(cycle []*Entry) error {
	const listed = 8
	var names []string
	for _, r := range cycle[:min(len(cycle), listed)] {
		names = append(names, r.Name)
	}
	if len(cycle) > listed {
		names = append(names, "…")
	}
	return fmt.Errorf("a recording rule cannot depend on itself, because its results are not stored: %s → %s", strings.Join(names, " → "), cycle[0].Name)
}

// For returns the rules that a rule of a namespace may use: those of that namespace, and those
// without one.
func (s *Set) For(namespace string) *Set {
	return s.Only(func(other string) bool { return other == namespace })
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

func (s *Set) has(namespace string) bool {
	return namespace == "" || s.visible == nil || s.visible(namespace)
}

// Check returns the reason why a rule of a namespace with that name is ignored or cannot be evaluated,
// or nil. It is nil for the name of a metric that Rollcall computes in place of the rule.
func (s *Set) Check(name, namespace string) error {
	if s == nil {
		return nil
	}
	for _, r := range s.byName[name] {
		if r.Namespace == namespace && r.err != nil {
			return r.err
		}
	}
	return s.refused[ruleKey{name, namespace}]
}

// Names returns the sorted names of the rules.
func (s *Set) Names() (all []string) {
	if s == nil {
		return nil
	}
	for name, rules := range s.byName {
		if slices.ContainsFunc(rules, func(r *Entry) bool { return s.has(r.Namespace) }) {
			all = append(all, name)
		}
	}
	slices.Sort(all)
	return all
}

// named returns the rules whose name a selector matches, sorted by name. A selector without a name
// matches none, because each rule costs a query.
func (s *Set) named(ms model.Matchers) []*Entry {
	var found []*Entry
	var name string
	var matched bool
	for _, r := range s.candidates(ms) {
		if r.Name != name {
			name = r.Name
			matched = ms.Match(model.NameLabel, name)
		}
		if matched {
			found = append(found, r)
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
		for _, r := range s.byName[name] {
			if s.has(r.Namespace) {
				found = append(found, r)
			}
		}
	}
	return found
}

// Matching returns the rules whose name and own labels a selector matches, sorted by name.
func (s *Set) Matching(ms model.Matchers) []*Entry {
	return slices.DeleteFunc(s.named(ms), func(r *Entry) bool {
		return slices.ContainsFunc(ms, func(m *labels.Matcher) bool {
			value, own := r.Labels[m.Name]
			return own && m.Name != model.NameLabel && !m.Matches(value)
		})
	})
}
