package alert

import (
	"cmp"
	"context"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql/parser"

	"github.com/rollcall-metrics/rollcall/aggregator/alert/rule"
	"github.com/rollcall-metrics/rollcall/aggregator/expression"
	"github.com/rollcall-metrics/rollcall/aggregator/promql"
	"github.com/rollcall-metrics/rollcall/aggregator/silence"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

// targetDown counts the targets of a job, so its labels name no pod and no node. If silences cover all those targets, the alert
// names one of them in its annotations, and so shares that target's silence.
const targetDown = "ScrapeTargetDown"

// A scrapeJob identifies an alert of [targetDown].
type scrapeJob struct{ namespace, job string }

func scrapeJobOf(l labels.Labels) scrapeJob {
	return scrapeJob{l.Get(model.NamespaceLabel), l.Get(targets.JobLabel)}
}

// silencedTargets has the annotations that name a target, for each job whose counted targets are all silenced.
type silencedTargets map[scrapeJob]labels.Labels

// silencedTargets queries the targets that the alerts in found count. It sends no query unless there are silences. If the query
// fails, the alerts stay as they were.
func (m *Manager) silencedTargets(ctx context.Context, j job, found map[string]*entry) silencedTargets {
	countsTargets := j.group.Source == rule.FromBuiltin && j.rule.Alert == targetDown && len(found) > 0
	if !countsTargets || m.env.Silences == nil || m.env.Silences.IsEmpty() {
		return nil
	}
	silenced := silencedTargets{}
	q := promql.Query{Text: countedSeries(j.rule.Expr), Time: j.at, NoMachines: true}
	down, err := vectorOf(m.batch(ctx, q)[0])
	if err != nil {
		for _, e := range j.alerts {
			silenced[scrapeJobOf(e.Labels)] = e.Annotations.MatchLabels(true, silence.PodAnnotation, silence.NodeAnnotation)
		}
		return silenced
	}
	alerts := map[scrapeJob]labels.Labels{}
	for _, e := range found {
		alerts[scrapeJobOf(e.Labels)] = e.Labels
	}
	for _, target := range down {
		key, l := scrapeJobOf(target.Metric), target.Metric
		alert, isCandidate := alerts[key]
		if !isCandidate {
			continue
		}
		named := labels.FromStrings(silence.PodAnnotation, l.Get(podLabel), silence.NodeAnnotation, cmp.Or(l.Get(nodeLabel), l.Get("instance")))
		if m.env.Silences.Find(alert, named) == nil {
			delete(alerts, key)
			delete(silenced, key)
		} else if earlier, ok := silenced[key]; !ok || labels.Compare(named, earlier) < 0 {
			silenced[key] = named
		}
	}
	return silenced
}

// annotate adds the target of an alert's job to its annotations, if all are silenced.
func (s silencedTargets) annotate(e *entry) {
	if named, ok := s[scrapeJobOf(e.Labels)]; ok {
		b := labels.NewBuilder(e.Annotations)
		named.Range(func(l labels.Label) { b.Set(l.Name, l.Value) })
		e.Annotations = b.Labels()
	}
}

// countedSeries returns an expression without its outer aggregations.
func countedSeries(text string) string {
	expr, err := expression.Parse(text)
	if err != nil {
		return text
	}
	for {
		aggregation, ok := expr.(*parser.AggregateExpr)
		if !ok {
			return expr.String()
		}
		expr = aggregation.Expr
	}
}
