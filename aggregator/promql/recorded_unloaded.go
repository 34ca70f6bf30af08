package promql

import (
	"github.com/rollcall-metrics/rollcall/aggregator/expression"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/recording"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query"
)

// checkUnloaded records the recording rules that a selector may need, and that the session cannot use. It fails if the
// session does not accept such a result.
func (s *Session) checkUnloaded(ms model.Matchers) error {
	rules := s.evaluator.resolver.Recordings
	for _, namespace := range rules.Unsearched(ms) {
		s.failures.add(recording.ID{Namespace: namespace}, expression.ErrMatching)
	}
	for _, u := range rules.Unloaded(ms, s.evaluator.isScraped) {
		if s.opts.MinShare > 0 && s.requiresUnloaded(u, ms) {
			return query.Errorf(query.Incomplete, "%s", describeUnloaded([]recording.ID{idOf(u)}))
		}
		s.failures.addUnloaded(idOf(u))
	}
	return nil
}

func idOf(u recording.Unloaded) recording.ID {
	return recording.ID{Name: u.Name, Namespace: u.Namespace}
}

// requiresUnloaded reports whether a strict selector fails without a rule. A namespace must not stop the readers of other series
// by giving a rule their name, or by hiding the names of its rules.
func (s *Session) requiresUnloaded(u recording.Unloaded, ms model.Matchers) bool {
	rules := s.evaluator.resolver.Recordings
	isMeant := u.Namespace == "" || u.Namespace == ms.Required(model.NamespaceLabel) || rules.IsOwner(u.Namespace)
	// Generators of SLOs use the same names everywhere, so a name does not show that a rule has the selected labels.
	mayHaveOtherLabels := len(u.Labels) == 0 && len(ms.Without(model.NameLabel, model.NamespaceLabel)) > 0
	if isMeant || (recording.IsRuleName(u.Name) && !mayHaveOtherLabels) {
		return true
	}
	name := ms.Required(model.NameLabel)
	hasOthers := name == "" || s.evaluator.isScraped(name) || len(rules.Matching(ms)) > 0
	return !hasOthers
}

// isScraped reports whether any target has recently had a metric.
func (e *Evaluator) isScraped(metric string) bool {
	return e.cfg.Scraped != nil && e.cfg.Scraped.Has("", metric)
}
