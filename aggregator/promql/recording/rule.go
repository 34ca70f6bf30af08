package recording

import (
	"fmt"
	"maps"
	"sync/atomic"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql/parser"

	"github.com/rollcall-metrics/rollcall/aggregator/expression"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/syntax"
	"github.com/rollcall-metrics/rollcall/pkg/model"
)

const (
	// maxRecordedLabels and maxRecordedBytes limit the labels that a recording rule sets.
	maxRecordedLabels, maxRecordedBytes = 128, 4 << 10
	// maxSeriesLabels limits the labels of a recorded series, to which each rule of a chain may add.
	maxSeriesLabels = 2 * maxRecordedLabels
	// maxNarrowing limits the text that a selector's matchers add to a rule's expression, in bytes. Each copy of a
	// matcher counts as matcherOverhead more than its text, which also limits the tokens.
	maxNarrowing, matcherOverhead = expression.MaxLength / 2, 256
)

// A Rule is a user's recording rule.
type Rule struct {
	Name, Expr string
	Labels     map[string]string
	// Namespace, if set, is the only namespace that the expression reads, and the label namespace of
	// the rule's series. A rule without one is trusted.
	Namespace string
	Schedule
}

// An ID is equal for rules that differ at most in their schedule.
type ID struct {
	Name, Namespace string
	expr            string
	labels          labels.Labels
}

// ID identifies the rule as it was written.
func (r Rule) ID() ID { return ID{r.Name, r.Namespace, r.Expr, labels.FromMap(r.Labels)} }

func (r Rule) equal(other Rule) bool {
	hasSameText := r.Name == other.Name && r.Expr == other.Expr && maps.Equal(r.Labels, other.Labels)
	return hasSameText && r.Namespace == other.Namespace && r.Schedule == other.Schedule
}

// Validate returns the reason why the rule cannot be evaluated, whatever the other rules are, or nil.
func (r Rule) Validate() error {
	_, err := (&Entry{Rule: r}).prepare()
	return err
}

// An Entry is a [Rule] in a set. Its Labels include the namespace, and its Expr is a vector.
type Entry struct {
	Rule
	id ID
	// failure is the last one at run time. It is the only field that changes.
	failure atomic.Pointer[failure]
	// err is the reason why the rule cannot be evaluated.
	err error
	// selectors counts those of its own expression.
	selectors int
	// uses holds the rules that its selectors match, and cost is the work of parsing it and of finding those. For a trusted
	// rule, these fields and extent omit the rules of namespaces.
	uses   []*Entry
	cost   int64
	extent extent
	// resultLabels has the labels that its expression may have in Prometheus.
	resultLabels labelSet
}

// ID identifies the rule as it was written.
func (r *Entry) ID() ID { return r.id }

// IsConstant reports whether the rule reads no series.
func (r *Entry) IsConstant() bool { return r.selectors == 0 }

// Expansion returns the rule's expression, narrowed by the matchers of a selector.
func (r *Entry) Expansion(with parser.Parser, ms model.Matchers) (parser.Expr, error) {
	if r.err != nil {
		return nil, r.err
	}
	expr, err := with.ParseExpr(r.Expr)
	if err != nil {
		return nil, err
	}
	room := maxNarrowing
	for _, m := range ms {
		_, own := r.Labels[m.Name]
		added := r.selectors * (len(m.Name) + len(m.Value) + matcherOverhead)
		if !own && added <= room {
			room -= added
			syntax.Narrow(expr, m)
		}
	}
	return expr, nil
}

// LabelsOf returns the labels that the rule records for a series of its result.
func (r *Entry) LabelsOf(result labels.Labels) (labels.Labels, error) {
	b := labels.NewBuilder(result)
	for name, value := range r.Labels {
		b.Set(name, value)
	}
	recorded := b.Set(model.NameLabel, r.Name).Labels()
	if recorded.Len() > maxSeriesLabels {
		return labels.EmptyLabels(), fmt.Errorf("a series has more than %d labels", maxSeriesLabels)
	}
	return recorded, nil
}

// A read is a selector of an expression.
type read struct {
	matchers model.Matchers
	// back is how far before the time of the evaluation it reads.
	back time.Duration
}

func readsOf(expr parser.Expr) (all []read) {
	parser.Inspect(expr, func(n parser.Node, path []parser.Node) error {
		v, ok := n.(*parser.VectorSelector)
		if !ok {
			return nil
		}
		back := v.OriginalOffset
		for _, outer := range path {
			switch outer := outer.(type) {
			case *parser.MatrixSelector:
				back += outer.Range
			case *parser.SubqueryExpr:
				back += outer.Range + outer.OriginalOffset
			}
		}
		all = append(all, read{v.LabelMatchers, back})
		return nil
	})
	return all
}

// prepare completes the rule's labels and expression, and returns the parsed expression.
func (r *Entry) prepare() (parser.Expr, error) {
	written := r.Labels
	if r.Namespace != "" { // Even an invalid rule must not match the selectors of other namespaces.
		r.Labels = map[string]string{}
		maps.Copy(r.Labels, written)
		r.Labels[model.NamespaceLabel] = r.Namespace
	}
	size := 0
	for name, value := range written {
		size += len(name) + len(value)
	}
	if len(written) > maxRecordedLabels || size > maxRecordedBytes {
		return nil, r.errorf("it may set at most %d labels, with at most %d bytes in total", maxRecordedLabels, maxRecordedBytes)
	}
	expr, err := expression.Parse(r.Expr)
	if err != nil {
		return nil, r.errorf("%w", err)
	}
	switch expr.Type() {
	case parser.ValueTypeVector:
	case parser.ValueTypeScalar:
		r.Expr = "vector(" + expr.String() + ")"
	default:
		return nil, r.errorf("the result is neither an instant vector nor a scalar")
	}
	reads := readsOf(expr)
	if len(reads) > expression.MaxSelectors {
		return nil, r.errorf("more than %d selectors", expression.MaxSelectors)
	}
	r.selectors = len(reads)
	r.cost = costOf(r.Expr) + catalogWork(parser.ExtractSelectors(expr)...)
	return expr, nil
}

func (r *Entry) errorf(format string, args ...any) error {
	return fmt.Errorf("recording rule %s: %w", r.Name, fmt.Errorf(format, args...))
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
