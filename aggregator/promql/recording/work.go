package recording

import (
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql/parser"

	"github.com/rollcall-metrics/rollcall/aggregator/expression"
	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// lookupWork is the work of comparing a matcher with a label of one rule.
const lookupWork = 4

// MatchingWork returns an upper bound for the work of [Set.Matching] on some selectors: the size of
// each regular expression times the length of the text that it may be matched with, and the lookups.
func (s *Set) MatchingWork(selectors ...[]*labels.Matcher) (work int64) {
	for _, ms := range selectors {
		candidates := s.candidates(ms)
		work += int64(len(candidates) * len(ms) * lookupWork)
		work += patternWork(slices.DeleteFunc(candidates, s.IsForeign), ms)
	}
	return work
}

// patternWork returns the work of matching the regular expressions of a selector with some rules, which are sorted by name.
func patternWork(rules []*Entry, ms model.Matchers) (work int64) {
	for _, m := range ms {
		if len(rules) == 0 || isLookup(m) {
			continue
		}
		size := int64(len(m.Value) + expression.RepeatedIn(m.Value))
		values, bytes := textOf(rules, m.Name)
		work += size * values
		if !listOfValues.MatchString(m.Value) { // A list has no loop, so each of its bytes is compared once.
			work += size * bytes
		}
	}
	return work
}

// namesLength returns the total length of the names of Rollcall's metrics.
var namesLength = sync.OnceValue(func() (bytes int64) {
	for _, name := range ownMetrics() {
		bytes += int64(len(name))
	}
	return bytes
})

// catalogWork is like [Set.MatchingWork], for matching patterns with the names of Rollcall's own metrics.
func catalogWork(selectors ...[]*labels.Matcher) (work int64) {
	for _, ms := range selectors {
		for _, m := range ms {
			if m.Name == model.NameLabel && !isLookup(m) && !listOfValues.MatchString(m.Value) {
				work += int64(len(m.Value)+expression.RepeatedIn(m.Value)) * namesLength()
			}
		}
	}
	return work
}

// listOfValues matches a regular expression that only lists values, as Grafana writes it for a variable.
var listOfValues = regexp.MustCompile(`^\(?(?:[^\\.+*?()\[\]{}^$]|\\\W)*\)?$`)

// isLookup reports whether a matcher only looks a value up, and runs no regular expression.
func isLookup(m *labels.Matcher) bool {
	if m.Type != labels.MatchRegexp && m.Type != labels.MatchNotRegexp {
		return true
	}
	return len(m.SetMatches()) > 0 || !strings.ContainsAny(m.Value, `\.+*?()[]{}^$`)
}

// textOf returns the number and the total length of a label's values in some rules, which are sorted by name.
// Each name counts once.
func textOf(rules []*Entry, label string) (values, bytes int64) {
	for i, r := range rules {
		value, ok := r.Labels[label]
		if label == model.NameLabel {
			value, ok = r.Name, i == 0 || r.Name != rules[i-1].Name
		}
		if ok {
			values++
			bytes += int64(len(value))
		}
	}
	return values, bytes
}

// A Budget is the work that some expressions may cause, in the unit of [expression.Size.Compilation].
type Budget int64

func (b *Budget) spend(work int64) bool {
	if work > int64(*b) {
		return false
	}
	*b -= Budget(work)
	return true
}

// Charge deducts the work of an expression from a budget, and reports whether the budget suffices. The work
// is that of parsing the expression and the rules that it uses, directly or not, and of finding their metrics.
// Each step is deducted before it runs, and is not refunded.
func (s *Set) Charge(b *Budget, text string) bool {
	if !b.spend(costOf(text)) {
		return false
	}
	expr, err := expression.Parse(text)
	if err != nil {
		return true
	}
	selectors := parser.ExtractSelectors(expr)
	work := s.MatchingWork(selectors...)
	if work > expression.MaxMatching {
		return true // The expression fails with a better message.
	}
	if !b.spend(work + catalogWork(selectors...)) {
		return false
	}
	var cost int64
	seen := map[*Entry]bool{}
	var add func(rules []*Entry)
	add = func(rules []*Entry) {
		for _, r := range rules {
			if !seen[r] {
				seen[r] = true
				cost += r.cost
				add(r.uses)
			}
		}
	}
	for _, ms := range selectors {
		add(s.Matching(ms))
	}
	return b.spend(cost)
}

func costOf(text string) int64 {
	var size expression.Size
	_ = size.AddText(text) // Beyond a limit, the text is not parsed.
	return size.Memory + size.Compilation
}
