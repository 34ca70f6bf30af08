package plan

import (
	"slices"
	"strings"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql/parser"

	"github.com/rollcall-metrics/rollcall/aggregator/promql/seriesset"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/syntax"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/report/workload"
)

// equivalent returns an expression with the same result as an aggregation, of which nodes can compute more, or nil.
// The dashboards of kube-prometheus have these forms.
func (p *planner) equivalent(a *parser.AggregateExpr, at seriesset.Steps) parser.Expr {
	if x, factor := withoutFactor(a.Expr); factor != nil {
		isLinear := slices.Contains([]parser.ItemType{parser.SUM, parser.AVG, parser.MIN, parser.MAX}, a.Op)
		plain := withOperand(a, x)
		if !isLinear || p.pushdownOf(plain, at) == nil {
			return nil
		}
		return withFactor(plain, factor)
	}
	if a.Op != parser.SUM || a.Without {
		return nil
	}
	switch x := syntax.Unwrap(a.Expr).(type) {
	case *parser.AggregateExpr:
		return p.withoutMaxima(a, x, at)
	case *parser.BinaryExpr:
		return p.withSeparateSums(a, x, at)
	}
	return nil
}

// withOperand returns a copy of an aggregation with another operand.
func withOperand(a *parser.AggregateExpr, operand parser.Expr) *parser.AggregateExpr {
	return &parser.AggregateExpr{Op: a.Op, Grouping: slices.Clone(a.Grouping), Without: a.Without, Expr: operand}
}

// pushdownOf returns the pushdown of an aggregation, or nil. It may simplify a.
func (p *planner) pushdownOf(a *parser.AggregateExpr, at seriesset.Steps) *Pushdown {
	if found := p.planOf(p.simplify(a), at); found != nil {
		return found.Pushdown
	}
	return nil
}

// withoutMaxima replaces sum(max by (namespace, pod, container) (x)), with which dashboards drop the series of a second scrape.
// A node has one series of a container's CPU or memory at a time, so only a pod that can be on two nodes needs the maximum.
func (p *planner) withoutMaxima(sum, maxima *parser.AggregateExpr, at seriesset.Steps) parser.Expr {
	x, isSelector := syntax.Unwrap(maxima.Expr).(*parser.VectorSelector)
	isDropped := func(name string) bool { return !slices.Contains(maxima.Grouping, name) }
	isByContainer := !maxima.Without && identifiesPod(maxima.Grouping) && !isDropped(model.ContainerLabel)
	if !isSelector || maxima.Op != parser.MAX || !isByContainer || slices.ContainsFunc(sum.Grouping, isDropped) {
		return nil
	}
	hasFewSeries := model.Matchers(x.LabelMatchers).Required(model.PodLabel) != ""
	if hasFewSeries || slices.Contains(sum.Grouping, model.PodLabel) {
		return nil
	}
	isGenerated := model.Matching(model.PodLabel, workload.GeneratedName)
	ofGenerated := withOperand(sum, withMatchers(x, isGenerated))
	found := p.pushdownOf(ofGenerated, at)
	if found == nil || !found.Op.Summary || outlastsSeries(&found.Op) || !hasOneSeriesPerContainer(found.Op.Matchers) {
		return nil
	}
	// The label keeps "or" from dropping a series.
	marked := &parser.Call{Func: parser.Functions["label_replace"], Args: parser.Expressions{ofGenerated}}
	for _, argument := range []string{"planned_part", "generated", "", ""} {
		marked.Args = append(marked.Args, &parser.StringLiteral{Val: argument})
	}
	ofOthers := withOperand(maxima, withMatchers(x, model.Not(isGenerated)))
	return withOperand(sum, &parser.BinaryExpr{
		Op: parser.LOR, LHS: marked, RHS: ofOthers, VectorMatching: &parser.VectorMatching{Card: parser.CardManyToMany},
	})
}

func hasOneSeriesPerContainer(ms model.Matchers) bool {
	name := ms.Required(model.NameLabel)
	return strings.HasPrefix(name, "container_cpu_") || strings.HasPrefix(name, "container_memory_")
}

func withMatchers(x *parser.VectorSelector, more ...*labels.Matcher) *parser.VectorSelector {
	narrowed := *x
	narrowed.LabelMatchers = slices.Concat(x.LabelMatchers, more)
	return &narrowed
}

// withSeparateSums replaces sum(rate(reads[w]) + rate(writes[w])). cAdvisor has both counters of a device or neither, so each series
// that both selectors allow has a match.
func (p *planner) withSeparateSums(sum *parser.AggregateExpr, x *parser.BinaryExpr, at seriesset.Steps) parser.Expr {
	matchesAllLabels := x.VectorMatching != nil && !x.VectorMatching.On && len(x.VectorMatching.MatchingLabels) == 0
	if x.Op != parser.ADD || !matchesAllLabels {
		return nil
	}
	reads, readsOK := p.operandOf(x.LHS)
	writes, writesOK := p.operandOf(x.RHS)
	if !readsOK || !writesOK || !areTwins(reads, writes) {
		return nil
	}
	sumOf := func(own, other operand) *parser.AggregateExpr {
		selector := withMatchers(own.selector, model.Matchers(other.selector.LabelMatchers).Without(model.NameLabel)...)
		window := &parser.MatrixSelector{VectorSelector: selector, Range: own.window}
		return withOperand(sum, &parser.Call{Func: parser.Functions[string(own.function)], Args: parser.Expressions{window}})
	}
	left, right := sumOf(reads, writes), sumOf(writes, reads)
	if found := p.pushdownOf(left, at); found == nil || found.Op.Scraped || found.Machines {
		return nil
	}
	return &parser.ParenExpr{Expr: &parser.BinaryExpr{Op: parser.ADD, LHS: left, RHS: right}}
}

// areTwins reports whether two operands are the same rates of the reads and the writes of containers.
func areTwins(reads, writes operand) bool {
	suffix, isOfReads := strings.CutPrefix(reads.selector.Name, "container_fs_reads_")
	haveTwinNames := isOfReads && writes.selector.Name == "container_fs_writes_"+suffix
	haveSameTime := reads.window == writes.window && reads.selector.OriginalOffset == writes.selector.OriginalOffset
	isPlainRate := func(o operand) bool {
		return o == operand{selector: o.selector, function: reads.function, window: o.window} && (o.function == "rate" || o.function == "irate")
	}
	return haveTwinNames && haveSameTime && isPlainRate(reads) && isPlainRate(writes)
}
