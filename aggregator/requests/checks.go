package requests

import (
	"context"
	"maps"
	"slices"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/alert"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/journal"
	"github.com/rollcall-metrics/rollcall/aggregator/search"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/report/problems"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// whyNotChecked is the reason for both checks until their first reports.
const whyNotChecked = "this aggregator has only just started"

// Checks passes the results of the periodic checks to the list of problems and to the built-in alerts, so that all viewers
// share their work. It is safe for concurrent use.
type Checks struct {
	Failures *Failures
	Rollouts *Rollouts
}

// NewChecks returns checks that have no results until their methods Run are called.
func NewChecks(cfg Config) *Checks {
	rollouts := newRollouts(cfg)
	return &Checks{Failures: newFailures(cfg, rollouts), Rollouts: rollouts}
}

// Findings returns the last results for all namespaces. It waits for the first ones until ctx ends.
func (c *Checks) Findings(ctx context.Context) (found problems.RequestFindings) {
	if report := c.Failures.report.await(ctx); report == nil {
		found.Lacks = append(found.Lacks, failureLack("", whyNotChecked))
	} else {
		for _, one := range report.failing {
			one.Value.Held = one.Held
			found.Failures = append(found.Failures, one.Value)
		}
		found.MissingNodes = report.missingNodes
		found.Lacks = slices.Clone(report.lacks)
	}
	report := c.Rollouts.report.await(ctx)
	if report == nil {
		report = &rolloutReport{lacks: whyNotChecked}
	}
	found.Regressions = slices.Collect(maps.Values(report.regressed))
	if report.lacks != "" {
		found.Lacks = append(found.Lacks, problems.RequestLack{Type: problems.BadRollout, Why: report.lacks})
	}
	for _, w := range slices.SortedFunc(maps.Keys(report.undecided), state.Ref.Compare) {
		found.Lacks = append(found.Lacks, problems.RequestLack{
			Type: problems.BadRollout, Namespace: w.Namespace, Workload: w.Name, Why: "the requests around a rollout could not be read in time or in full",
		})
	}
	return found
}

// Supply is a [journal.Supplier].
func (c *Checks) Supply(add func(labels.Labels, float64)) {
	series := func(metric string, w state.Ref) labels.Labels {
		return labels.FromStrings(model.NameLabel, metric, model.NamespaceLabel, w.Namespace, problems.WorkloadKindLabel, string(w.Kind), problems.WorkloadLabel, w.Name)
	}
	for w := range c.Failures.last().failing {
		add(series(journal.RequestsFailing, w), 1)
	}
	if report := c.Rollouts.report.Load(); report != nil {
		for w := range report.regressed {
			add(series(journal.RolloutRegressed, w), 1)
		}
	}
}

// Cause implements [alert.Causes].
func (c *Checks) Cause(l labels.Labels) alert.Cause {
	w := workloadOfAlert(l)
	switch l.Get(labels.AlertName) {
	case problems.RequestsFailingAlert:
		report := c.Failures.last()
		found, isFailing := report.failing[w]
		return alert.Cause{Text: found.Value.Detail, Since: found.Value.Since, Undecided: !isFailing && report.outcomeOf(w) == search.Unknown}
	case problems.RolloutRegressedAlert:
		report := c.Rollouts.report.Load()
		if report == nil {
			return alert.Cause{Undecided: true}
		}
		isUnlisted := report.lacks != "" && report.last[w] == 0
		return alert.Cause{Text: report.regressed[w].Verdict, Undecided: isUnlisted || report.undecided[w]}
	}
	return alert.Cause{}
}

func workloadOfAlert(l labels.Labels) state.Ref {
	return state.Ref{Kind: state.Kind(l.Get(problems.WorkloadKindLabel)), Namespace: l.Get(model.NamespaceLabel), Name: l.Get(problems.WorkloadLabel)}
}
