package custommetrics

import (
	"cmp"
	"context"

	"github.com/prometheus/prometheus/promql/parser"

	"github.com/rollcall-metrics/rollcall/aggregator/expression"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/recording"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

// A typeSearch finds the declared type of a metric. It sends no request.
type typeSearch struct {
	*request
	// ofRules has the type of each rule that was visited.
	ofRules map[*recording.Entry]targets.ValueType
	// isCataloged is set once a rule or a catalog has had a metric.
	isCataloged bool
	err         error
}

// declaredType returns the type of a reading's metric, and whether that is more than a guess.
func (r *request) declaredType(ctx context.Context, found *reading) (_ targets.ValueType, isCataloged bool, _ error) {
	s := &typeSearch{request: r, ofRules: map[*recording.Entry]targets.ValueType{}}
	var declared targets.ValueType
	if !r.isRecorded(found.candidate) { // Other workloads may use the name for something else.
		declared = s.ofWorkloads(found.metric, found.workloads)
	}
	if !s.isCataloged {
		declared = s.ofSelector(ctx, r.rules, found.matchers())
	}
	return declared, s.isCataloged, s.err
}

// ofSelector returns the type of a selector's series, for a reader of some rules.
func (s *typeSearch) ofSelector(ctx context.Context, rules *recording.Set, ms model.Matchers) targets.ValueType {
	metric := ms.Required(model.NameLabel)
	if metric == "" {
		return targets.Untyped
	}
	if own, ok := ownMetrics()[metric]; ok {
		s.isCataloged = true
		return targets.Metric{Name: metric, Family: own.Family, Type: own.Type}.ValueType()
	}
	if matching := rules.Matching(ms); len(matching) > 0 {
		s.isCataloged = true
		return s.ofRule(ctx, rules, matching[0])
	}
	workloads := workloadSet{}
	if err := s.addWorkloads(ctx, workloads, ms); err != nil {
		s.err = err
	}
	return s.ofWorkloads(metric, workloads)
}

// ofWorkloads returns the type that some workloads declare for a metric.
func (s *typeSearch) ofWorkloads(metric string, workloads workloadSet) (common targets.ValueType) {
	for w := range workloads {
		declared, hasServed := s.Router.TypeOf(w, metric)
		s.isCataloged = s.isCataloged || hasServed
		common = cmp.Or(common, declared)
		if declared != targets.Untyped && declared != common {
			s.err = query.Errorf(query.Invalid, "%s is a counter of some targets and a gauge of others; select one of them by the label job", metric)
		}
	}
	return common
}

// ofRule returns the type of a rule's expression.
func (s *typeSearch) ofRule(ctx context.Context, rules *recording.Set, rule *recording.Entry) targets.ValueType {
	declared, isVisited := s.ofRules[rule]
	if isVisited || rules.IsForeign(rule) {
		return declared
	}
	s.ofRules[rule] = targets.Untyped // It ends a cycle.
	expr, err := expression.Parse(rule.Expr)
	if err != nil { // The evaluation reports that.
		return targets.Untyped
	}
	declared = typeOfExpr(expr, func(selector *parser.VectorSelector) targets.ValueType {
		ms := model.Matchers(selector.LabelMatchers)
		return cmp.Or(s.ofSelector(ctx, rules.For(rule.Namespace), ms), typeByName(ms.Required(model.NameLabel)))
	})
	s.ofRules[rule] = declared
	return declared
}
