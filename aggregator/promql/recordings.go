package promql

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql/parser"

	"github.com/rollcall-metrics/rollcall/aggregator/expression"
)

const (
	// maxRecordedLabels and maxRecordedBytes limit the labels that a recording rule sets.
	maxRecordedLabels, maxRecordedBytes = 128, 4 << 10
	// maxSeriesLabels limits the labels of a recorded series, to which each rule of a chain may add.
	maxSeriesLabels = 2 * maxRecordedLabels
)

// A Recording is a user's recording rule.
type Recording struct {
	Name, Expr string
	Labels     map[string]string
	// Namespace, if set, is the only namespace that the expression reads, and the label namespace of
	// the rule's series.
	Namespace string
}

// A recording is a [Recording] in a set. Its Labels include the namespace, and its Expr is a vector.
type recording struct {
	Recording
	// err is the reason why the rule cannot be evaluated.
	err error
	// uses holds the rules that its selectors match, and cost is the work of parsing it and of finding those.
	uses []*recording
	cost int64
}

type recordingKey struct{ name, namespace string }

// Recordings are recording rules that queries expand. They are immutable. A nil *Recordings is empty.
//
// A selector matches a rule by its exact name or, if the rule has no namespace, by a pattern of names.
// The rules of a namespace are invisible to all rules outside it.
type Recordings struct {
	byName  map[string][]*recording
	trusted []string // the sorted names of the rules without a namespace
	// refused has the rules whose names are taken.
	refused map[recordingKey]error
	// visible, if not nil, selects the namespaces whose rules are in the set.
	visible func(namespace string) bool
}

// NewRecordings returns the set of some rules. It omits those that have the name of one of Rollcall's
// metrics, and those of a namespace that have the name of a rule without one.
func NewRecordings(all []Recording) *Recordings {
	set, known := &Recordings{byName: map[string][]*recording{}, refused: map[recordingKey]error{}}, ownMetrics()
	for _, r := range all {
		if _, taken := known[r.Name]; !taken && r.Namespace == "" {
			set.trusted = append(set.trusted, r.Name)
		}
	}
	slices.Sort(set.trusted)
	set.trusted = slices.Compact(set.trusted)
	selectors := map[*recording][][]*labels.Matcher{}
	var accepted []*recording
	for _, r := range all {
		_, ours := known[r.Name]
		_, trusted := slices.BinarySearch(set.trusted, r.Name)
		switch key := (recordingKey{r.Name, r.Namespace}); {
		case ours && strings.Contains(r.Name, ":"): // Rollcall computes the same series.
		case ours:
			set.refused[key] = fmt.Errorf("the rule is ignored, because %s is a metric of Rollcall", r.Name)
		case trusted && r.Namespace != "":
			set.refused[key] = fmt.Errorf("the rule is ignored, because a rule for the whole cluster records %s", r.Name)
		default:
			one := &recording{Recording: r}
			selectors[one], one.err = one.prepare()
			set.byName[r.Name], accepted = append(set.byName[r.Name], one), append(accepted, one)
		}
	}
	work := map[string]int64{} // by namespace
	for _, r := range accepted {
		own := set.For(r.Namespace).matchingWork(selectors[r]...)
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

// Validate returns the reason why the rule cannot be evaluated, whatever the other rules are, or nil.
func (r Recording) Validate() error {
	_, err := (&recording{Recording: r}).prepare()
	return err
}

// prepare completes the rule's labels and expression, and returns the matchers of its selectors.
func (r *recording) prepare() (selectors [][]*labels.Matcher, _ error) {
	size := 0
	for name, value := range r.Labels {
		size += len(name) + len(value)
	}
	if len(r.Labels) > maxRecordedLabels || size > maxRecordedBytes {
		return nil, fmt.Errorf("recording rule %s: it may set at most %d labels, with at most %d bytes in total", r.Name, maxRecordedLabels, maxRecordedBytes)
	}
	if r.Namespace != "" {
		own := map[string]string{}
		maps.Copy(own, r.Labels)
		own["namespace"], r.Labels = r.Namespace, own
	}
	expr, err := expression.Parse(r.Expr)
	if err != nil {
		return nil, fmt.Errorf("recording rule %s: %w", r.Name, err)
	}
	switch expr.Type() {
	case parser.ValueTypeVector:
	case parser.ValueTypeScalar:
		r.Expr = "vector(" + expr.String() + ")"
	default:
		return nil, fmt.Errorf("recording rule %s: the result is neither an instant vector nor a scalar", r.Name)
	}
	eachSelector(expr, func(v *parser.VectorSelector) { selectors = append(selectors, v.LabelMatchers) })
	if len(selectors) > expression.MaxSelectors {
		return nil, fmt.Errorf("recording rule %s: more than %d selectors", r.Name, expression.MaxSelectors)
	}
	r.cost = costOf(r.Expr)
	return selectors, nil
}

// findCycles sets the error of a rule that depends on a cycle, or on another rule with an error. path
// holds the rules that lead to it. It removes the rules that it has checked from unchecked.
func (s *Recordings) findCycles(r *recording, unchecked map[*recording][][]*labels.Matcher, path []*recording) {
	selectors := unchecked[r]
	delete(unchecked, r)
	path = append(path, r)
	for _, ms := range selectors {
		for _, used := range s.For(r.Namespace).matching(ms) {
			r.uses = append(r.uses, used)
			if len(r.uses) > expression.MaxSelectors {
				r.err = fmt.Errorf("recording rule %s: it uses more than %d recording rules", r.Name, expression.MaxSelectors)
				return
			}
			if i := slices.Index(path, used); i >= 0 {
				r.err = cycleError(path[i:])
				return
			}
			if s.findCycles(used, unchecked, path); used.err != nil {
				r.err = used.err
				return
			}
		}
	}
}

func cycleError(cycle []*recording) error {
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
func (s *Recordings) For(namespace string) *Recordings {
	return s.only(func(other string) bool { return other == namespace })
}

// only returns the set without the rules of the namespaces that are not visible.
func (s *Recordings) only(visible func(namespace string) bool) *Recordings {
	if s == nil {
		return nil
	}
	other := *s
	other.visible = func(namespace string) bool { return visible(namespace) && s.has(namespace) }
	return &other
}

func (s *Recordings) has(namespace string) bool {
	return namespace == "" || s.visible == nil || s.visible(namespace)
}

// Check returns the reason why a rule of a namespace with that name is ignored or cannot be evaluated,
// or nil. It is nil for the name of a metric that Rollcall computes in place of the rule.
func (s *Recordings) Check(name, namespace string) error {
	if s == nil {
		return nil
	}
	for _, r := range s.byName[name] {
		if r.Namespace == namespace && r.err != nil {
			return r.err
		}
	}
	return s.refused[recordingKey{name, namespace}]
}

// names returns the sorted names of the rules.
func (s *Recordings) names() (all []string) {
	if s == nil {
		return nil
	}
	for name, rules := range s.byName {
		if slices.ContainsFunc(rules, func(r *recording) bool { return s.has(r.Namespace) }) {
			all = append(all, name)
		}
	}
	slices.Sort(all)
	return all
}

// named returns the rules whose name a selector matches, sorted by name. A selector without a name
// matches none, because each rule costs a query.
func (s *Recordings) named(ms []*labels.Matcher) []*recording {
	var found []*recording
	var name string
	var matched bool
	for _, r := range s.candidates(ms) {
		if r.Name != name {
			name = r.Name
			matched = matches(ms, nameLabel, name)
		}
		if matched {
			found = append(found, r)
		}
	}
	return found
}

// candidates returns a superset of [Recordings.named], for which it runs no regular expression.
func (s *Recordings) candidates(ms []*labels.Matcher) (found []*recording) {
	if s == nil {
		return nil
	}
	var names []string
	for _, m := range ms {
		if m.Name == nameLabel && m.Type == labels.MatchEqual {
			names = []string{m.Value}
			break
		}
		if m.Name == nameLabel && m.Type == labels.MatchRegexp {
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

// matching is like named, but omits the rules whose own labels do not match.
func (s *Recordings) matching(ms []*labels.Matcher) []*recording {
	return slices.DeleteFunc(s.named(ms), func(r *recording) bool {
		return slices.ContainsFunc(ms, func(m *labels.Matcher) bool {
			value, own := r.Labels[m.Name]
			return own && m.Name != nameLabel && !m.Matches(value)
		})
	})
}
