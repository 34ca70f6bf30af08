package alert

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	prom "github.com/prometheus/prometheus/promql"
	"github.com/prometheus/prometheus/promql/parser"

	"github.com/rollcall-metrics/rollcall/aggregator/alert/rule"
	"github.com/rollcall-metrics/rollcall/aggregator/expression"
	"github.com/rollcall-metrics/rollcall/aggregator/promql"
	"github.com/rollcall-metrics/rollcall/aggregator/silence"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/report/health"
	"github.com/rollcall-metrics/rollcall/pkg/state"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

// targetDown counts the targets of a job, so its labels name no pod and no node. Its silences and exceptions depend on the
// targets that it counts, which a second query returns.
const targetDown = "ScrapeTargetDown"

// A scrapeJob identifies an alert of [targetDown].
type scrapeJob struct{ namespace, job string }

func scrapeJobOf(l labels.Labels) scrapeJob {
	return scrapeJob{l.Get(model.NamespaceLabel), l.Get(targets.JobLabel)}
}

// A downTarget is a target that an alert of [targetDown] counts. Either field may be empty.
type downTarget struct{ pod, node string }

// downTargets returns the targets that one evaluation of [targetDown] has counted. The first call sends a query.
type downTargets func() (map[scrapeJob][]downTarget, error)

// downTargetsOf returns nil unless the job is of the built-in rule.
func (m *Manager) downTargetsOf(ctx context.Context, j job) downTargets {
	if j.group.Source != rule.FromBuiltin || j.rule.Alert != targetDown {
		return nil
	}
	return sync.OnceValues(func() (map[scrapeJob][]downTarget, error) {
		q := promql.Query{Text: countedSeries(j.rule.Expr), Time: j.at, NoMachines: true}
		series, err := vectorOf(m.batch(ctx, q)[0])
		if err != nil {
			return nil, err
		}
		slices.SortFunc(series, func(a, b prom.Sample) int { return labels.Compare(a.Metric, b.Metric) })
		all := map[scrapeJob][]downTarget{}
		for _, s := range series {
			key := scrapeJobOf(s.Metric)
			node := cmp.Or(s.Metric.Get(nodeLabel), s.Metric.Get(instanceLabel))
			all[key] = append(all[key], downTarget{pod: s.Metric.Get(podLabel), node: node})
		}
		return all, nil
	})
}

// annotations returns those through which an alert shares the target's silences.
func (t downTarget) annotations() labels.Labels {
	return labels.FromStrings(silence.PodAnnotation, t.pod, silence.NodeAnnotation, t.node)
}

// shareSilence makes an alert name its first target in its annotations, if silences cover all its targets. If these are
// unknown, it keeps the target that its earlier annotations name.
func (m *Manager) shareSilence(e *entry, earlier labels.Labels, down downTargets) {
	if down == nil || m.env.Silences == nil || m.env.Silences.IsEmpty() {
		return
	}
	named := earlier.MatchLabels(true, silence.PodAnnotation, silence.NodeAnnotation)
	if all, err := down(); err == nil {
		counted := all[scrapeJobOf(e.Labels)]
		isAudible := func(t downTarget) bool { return m.env.Silences.Find(e.Labels, t.annotations()) == nil }
		if len(counted) == 0 || slices.ContainsFunc(counted, isAudible) {
			return
		}
		named = counted[0].annotations()
	}
	b := labels.NewBuilder(e.Annotations)
	named.Range(func(l labels.Label) { b.Set(l.Name, l.Value) })
	e.Annotations = b.Labels()
}

// areExpectedDown reports whether each target of an alert is on a node that is not ready, or waits for its startup probe.
func (w *workloads) areExpectedDown(e *entry, down downTargets) bool {
	all, err := down()
	counted := all[scrapeJobOf(e.Labels)]
	if err != nil || len(counted) == 0 {
		return false
	}
	return !slices.ContainsFunc(counted, func(t downTarget) bool { return !w.isExpectedDown(e.Namespace(), t) })
}

// isExpectedDown reads the current objects, whereas the rule has read older scrapes. A target therefore stays expected to be
// down for a while after its pod has started, or its node has returned.
func (w *workloads) isExpectedDown(namespace string, t downTarget) bool {
	recently := time.Now().Add(-aftermath).Unix()
	if _, pod, exists := w.objects.Current(state.KindPod, namespace, t.pod); exists {
		if health.IsNewOrProbing(pod, recently) {
			return true
		}
		t.node = pod.Pod.Node
	}
	if w.isDeleted(state.KindPod, namespace, t.pod) || w.isDeleted(state.KindNode, "", t.node) {
		return true
	}
	_, node, exists := w.objects.Current(state.KindNode, "", t.node)
	return exists && (health.IsLost(node) || state.ConditionOf(node.Node.Conditions, "Ready").Since > recently)
}

// isDeleted reports whether an object existed recently, and no longer does.
func (w *workloads) isDeleted(kind state.Kind, namespace, name string) bool {
	_, _, exists := w.objects.Current(kind, namespace, name)
	return !exists && len(w.objects.Recent(kind, namespace, name)) > 0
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
