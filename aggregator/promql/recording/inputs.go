package recording

import (
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql/parser"

	"github.com/rollcall-metrics/rollcall/aggregator/expression"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/catalog"
	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// Inputs describes what an expression reads, also through recording rules.
type Inputs struct {
	// Exprs holds the expression, and then those of the rules that it uses, apart from foreign ones.
	Exprs []Input
	// Foreign is set if it uses such a rule; see [Set.IsForeign].
	Foreign bool
	// Stored has the selectors of Exprs whose names no rule has.
	Stored []model.Matchers
	// Confined has the selectors of Stored that read only the reader's namespace. The selectors of trusted rules read all.
	Confined []model.Matchers
	// Unknown and Scrapable have the sorted names in Stored that are not Rollcall's. Targets may supply the second. A metric
	// counts as Rollcall's even if its source is off. A pattern is listed as its matcher, such as __name__=~"etcd_.*".
	Unknown, Scrapable []string
	// Back is how far before the time of its evaluation the expression reads.
	Back time.Duration
}

// Missing returns the sorted names that can have no series, given whether targets are scraped.
func (in *Inputs) Missing(scrapes bool) []string {
	if scrapes {
		return in.Unknown
	}
	return sortedSet(slices.Concat(in.Unknown, in.Scrapable))
}

// An Input is an expression with its text.
type Input struct {
	// Rule is nil for the reader's own expression.
	Rule *Entry
	Text string
	Expr parser.Expr
	// ReadsOwnMetrics is set if a selector matches one of Rollcall's metrics.
	ReadsOwnMetrics bool
}

// Inputs returns those of an expression. It fails if a rule of the reader's own cannot be evaluated.
func (s *Set) Inputs(text string) (*Inputs, error) {
	search := inputSearch{set: s, seen: map[*Entry]bool{}}
	if err := search.add(nil, text); err != nil {
		return nil, err
	}
	in := &search.found
	in.Unknown = sortedSet(in.Unknown)
	in.Scrapable = sortedSet(in.Scrapable)
	return in, nil
}

type inputSearch struct {
	set   *Set
	seen  map[*Entry]bool
	found Inputs
}

func (s *inputSearch) add(of *Entry, text string) error {
	expr, err := expression.Parse(text)
	if err != nil {
		return fmt.Errorf("invalid expression: %w", err)
	}
	rules := s.set
	if of != nil {
		rules = rules.For(of.Namespace)
	}
	selectors := parser.ExtractSelectors(expr)
	if rules.MatchingWork(selectors...) > expression.MaxMatching {
		return expression.ErrMatching
	}
	s.found.Exprs = append(s.found.Exprs, Input{of, text, expr, slices.ContainsFunc(selectors, matchesOwnMetric)})
	for _, selector := range readsOf(expr) {
		if err := s.addRead(rules, selector); err != nil {
			return err
		}
	}
	return nil
}

// addRead adds a selector of an expression that may use some rules.
func (s *inputSearch) addRead(rules *Set, selector read) error {
	s.found.Back = max(s.found.Back, selector.back)
	if len(rules.named(selector.matchers)) == 0 {
		s.addStored(selector.matchers)
		if rules == nil || rules.owner == s.set.owner {
			s.found.Confined = append(s.found.Confined, selector.matchers)
		}
	}
	for _, r := range rules.Matching(selector.matchers) {
		if r.err != nil && s.set.Owns(r) && rules.Owns(r) {
			return r.err
		}
		s.found.Foreign = s.found.Foreign || s.set.IsForeign(r)
		s.found.Back = max(s.found.Back, selector.back+r.extent.back)
		if r.err != nil || s.seen[r] || s.set.IsForeign(r) {
			continue
		}
		s.seen[r] = true
		if err := s.add(r, r.Expr); err != nil {
			return err
		}
	}
	return nil
}

func (s *inputSearch) addStored(ms model.Matchers) {
	in := &s.found
	in.Stored = append(in.Stored, ms)
	switch {
	case matchesOwnMetric(ms):
	case catalog.MayBeScraped(ms):
		in.Scrapable = append(in.Scrapable, namesIn(ms)...)
	default:
		in.Unknown = append(in.Unknown, namesIn(ms)...)
	}
}

// ownMetrics returns the sorted names of Rollcall's metrics.
var ownMetrics = sync.OnceValue(func() []string { return slices.Sorted(maps.Keys(catalog.MetadataWithJournal())) })

func isOwnMetric(name string) bool {
	_, found := slices.BinarySearch(ownMetrics(), name)
	return found
}

func matchesOwnMetric(selector []*labels.Matcher) bool {
	ms := model.Matchers(selector)
	if name := ms.Required(model.NameLabel); name != "" {
		return isOwnMetric(name)
	}
	return slices.ContainsFunc(ownMetrics(), func(name string) bool { return ms.Match(model.NameLabel, name) })
}

// namesIn returns the metric name of a selector, or its patterns of names.
func namesIn(ms model.Matchers) (names []string) {
	for _, m := range ms.Only(model.NameLabel) {
		if m.Type == labels.MatchEqual {
			names = append(names, m.Value)
		} else {
			names = append(names, m.String())
		}
	}
	return names
}

func sortedSet(names []string) []string {
	slices.Sort(names)
	return slices.Compact(names)
}
