package running

import (
	"slices"
	"strings"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/alert"
	"github.com/rollcall-metrics/rollcall/aggregator/changelog"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/journal"
	"github.com/rollcall-metrics/rollcall/aggregator/silence"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/report/problems"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// Supply is a [journal.Supplier].
func (m *Monitor) Supply(add func(labels.Labels, float64)) {
	found := m.last.Load()
	for _, p := range found.Problems {
		b := labels.NewBuilder(labelsOf(journal.CheckFailing, p.Identity().Object))
		add(b.Set(journal.CheckLabel, string(p.Type)).Labels(), 1)
	}
	isOutdated := found.Outdated[problems.NoReadyPod] != ""
	for w := range found.Workloads {
		isOverdue, isDown := found.down[w]
		switch {
		case isOutdated && !isOverdue: // A brief fault in the last known state would seem to last.
		case isDown:
			add(labelsOf(journal.WorkloadDown, w), 1)
		case found.overruled[w]:
			add(labelsOf(journal.WorkloadDown, w), 0)
		}
	}
}

// labelsOf returns the labels of a series about a workload, a node, or the cluster if the object is zero.
func labelsOf(metric string, object state.Ref) labels.Labels {
	switch object.Kind {
	case "":
		return labels.FromStrings(model.NameLabel, metric)
	case state.KindNode:
		return labels.FromStrings(model.NameLabel, metric, model.NodeLabel, object.Name)
	default:
		return labels.FromStrings(
			model.NameLabel, metric, model.NamespaceLabel, object.Namespace, problems.WorkloadKindLabel, string(object.Kind), problems.WorkloadLabel, object.Name,
		)
	}
}

// Cause implements [alert.Causes].
func (m *Monitor) Cause(l labels.Labels) alert.Cause {
	found := m.last.Load()
	name := l.Get(labels.AlertName)
	if name == problems.WorkloadDownAlert {
		w := silence.Subject(l)
		isUnknown := found.Outdated[problems.NoReadyPod] != "" && found.Workloads[w] != nil
		return alert.Cause{Text: found.refusals[w], Confirmed: found.down[w], Undecided: isUnknown}
	}
	if slices.Contains(problems.AlertsOf(problems.NoReadyPod), name) {
		return alert.Cause{Text: found.refusals[silence.Subject(l)]}
	}
	if name == problems.NodesMissingAlert && found.FreezesNodes() {
		return alert.Cause{Text: problems.NodesAreFrozen}
	}
	t, isOwn := problems.RunningTypeOf(name)
	if !isOwn {
		return alert.Cause{}
	}
	id := problems.Identity{Type: t, Object: silence.Subject(l)}
	if p := found.byIdentity[id]; p != nil {
		return alert.Cause{Text: strings.TrimSpace(p.Detail + " " + p.Message), Since: p.Since}
	}
	return alert.Cause{Undecided: found.at == 0 || found.IsUndecided(id)}
}

// Objects implements [alert.Objects]. Its histories of workloads follow the pods where a status is absent or outdated.
type Objects struct {
	*changelog.Recorder
	monitor *Monitor
}

// Objects returns the objects that alerts are about.
func (m *Monitor) Objects() Objects { return Objects{m.objects, m} }

// History implements [alert.Objects].
func (o Objects) History(kind state.Kind, namespace, name string) (state.History, bool) {
	if h := o.monitor.last.Load().Workloads[state.Ref{Kind: kind, Namespace: namespace, Name: name}]; h != nil {
		return *h, true
	}
	return o.Recorder.History(kind, namespace, name)
}
