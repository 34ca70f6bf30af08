package recording

import (
	"fmt"
	"maps"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql/parser"

	"github.com/rollcall-metrics/rollcall/aggregator/expression"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/syntax"
	"github.com/rollcall-metrics/rollcall/pkg/model"
)

const (
	// maxRecordedLabels and maxRecordedBytes limit the labels that a recording rule sets.
	maxRecordedLabels, maxRecordedBytes = 128, 4 << 10
	// MaxSeriesLabels limits the labels of a recorded series, to which each rule of a chain may add.
	MaxSeriesLabels = 2 * maxRecordedLabels
)

// A Rule is a user's recording rule.
type Rule struct {
	Name, Expr string
	Labels     map[string]string
	// Namespace, if set, is the only namespace that the expression reads, and the label namespace of
	// the rule's series.
	Namespace string
}

// An Entry is a [Rule] in a set. Its Labels include the namespace, and its Expr is a vector.
type Entry struct {
	Rule
	// err is the reason why the rule cannot be evaluated.
	err error
	// uses holds the rules that its selectors match, and cost is the work of parsing it and of finding those.
	uses []*Entry
	cost int64
}

// Expansion returns the expression of a user's rule, narrowed by the matchers of a selector.
func (r *Entry) Expansion(ms model.Matchers) (parser.Expr, error) {
	if r.err != nil {
		return nil, r.err
	}
	expr, err := expression.NewParser().ParseExpr(r.Expr)
	if err != nil {
		return nil, err
	}
	for _, m := range ms {
		if _, own := r.Labels[m.Name]; !own {
			syntax.Narrow(expr, m)
		}
	}
	return expr, nil
}

// ByName splits rules that are sorted by name into those of each name.
func ByName(rules []*Entry) (all [][]*Entry) {
	for len(rules) > 0 {
		n := 1
		for n < len(rules) && rules[n].Name == rules[0].Name {
			n++
		}
		all = append(all, rules[:n])
		rules = rules[n:]
	}
	return all
}

// Validate returns the reason why the rule cannot be evaluated, whatever the other rules are, or nil.
func (r Rule) Validate() error {
	_, err := (&Entry{Rule: r}).prepare()
	return err
}

// prepare completes the rule's labels and expression, and returns the matchers of its selectors.
func (r *Entry) prepare() (selectors [][]*labels.Matcher, _ error) {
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
		own["namespace"] = r.Namespace
		r.Labels = own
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
	syntax.EachSelector(expr, func(v *parser.VectorSelector) { selectors = append(selectors, v.LabelMatchers) })
	if len(selectors) > expression.MaxSelectors {
		return nil, fmt.Errorf("recording rule %s: more than %d selectors", r.Name, expression.MaxSelectors)
	}
	r.cost = costOf(r.Expr) + catalogWork(selectors...)
	return selectors, nil
}
