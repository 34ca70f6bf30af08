package fleet

import (
	"context"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/peer/states"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/state"
	"github.com/rollcall-metrics/rollcall/pkg/state/kubemetrics"
)

// podSurveySeconds is how far a [podSurvey] reaches back. It covers a view of a day with its windows.
const podSurveySeconds = 26 * 3600

// A podSurvey lists the nodes whose logs have pods of each namespace. It covers the time before the pod locations.
// It is immutable.
type podSurvey struct {
	period period.Period
	nodes  map[string][]string // by namespace
	// wholeSince has the time from which the log of each node that has responded is whole, in Unix seconds.
	wholeSince map[string]int64
}

// ruleOut returns a function that reports whether a candidate has had no pod of the selected namespaces since its time.
// A log may have the events of a pod that it lacks, so the survey applies only to pods.
func (r *statesRun) ruleOut(candidates map[string]int64) func(node string) bool {
	survey := r.fleet.podSurvey.Load()
	readsOnlyPods := slices.Equal(r.query.Kinds, []state.Kind{state.KindPod})
	if survey != nil && readsOnlyPods && !r.fleet.hasPodLocationsSince(r.elapsed.From) {
		survey.advance(candidates, r.matches)
	}
	return r.fleet.ranNoPod(candidates, r.matches)
}

// advance deletes the nodes that may have had a pod of a matching namespace since their time. The others get the survey's end.
func (s *podSurvey) advance(since map[string]int64, matches func(namespace string) bool) {
	for namespace, nodes := range s.nodes {
		if !matches(namespace) {
			continue
		}
		for _, node := range nodes {
			delete(since, node)
		}
	}
	for node, from := range since {
		if whole, responded := s.wholeSince[node]; responded && whole <= from {
			since[node] = max(from, s.period.To)
		} else {
			delete(since, node)
		}
	}
}

// needsPodSurvey reports whether the pod locations have begun less than a day ago, and after the last survey.
// It drops a survey that is no longer of use.
func (f *Fleet) needsPodSurvey() bool {
	now := time.Now().Unix()
	areYoung := f.hasPodLocationsSince(now) && !f.hasPodLocationsSince(now-podSurveySeconds)
	last := f.podSurvey.Load()
	if areYoung && last != nil && f.hasPodLocationsSince(last.period.To) {
		return false
	}
	f.podSurvey.Store(nil)
	return areYoung && f.recorder().Unrecorded(state.KindPod) == nil
}

// hasPodLocationsSince reports whether the pod locations can rule out any node from some time on.
func (f *Fleet) hasPodLocationsSince(from int64) bool {
	return f.PodLocations != nil && f.PodLocations.KnownSince(from)
}

// surveyPods queries all nodes, and keeps the result unless that fails.
func (f *Fleet) surveyPods(ctx context.Context) {
	now := time.Now().Unix()
	p := period.Period{From: now - podSurveySeconds, To: now}
	s := &podSurvey{period: p, nodes: map[string][]string{}, wholeSince: map[string]int64{}}
	op := &kubemetrics.Select{Label: model.NamespaceLabel}
	op.Families = []string{"namespace_workload_pod:kube_pod_owner:relabel"} // Each pod has it, even in its outline.
	op.Now = p.To
	add := func(node string, record []byte) error {
		found, err := kubemetrics.LabelsOf(record)
		namespace, _ := found.Get(model.NamespaceLabel)
		s.nodes[namespace] = append(s.nodes[namespace], node)
		return err
	}
	covered, err := f.Scoped(query.Policy{Anonymous: true}).States(ctx, states.Query{Filter: op.Filter(p), Select: op}, surveyTimeout, add)
	if err != nil {
		return
	}
	for _, node := range covered.Nodes {
		s.wholeSince[node] = p.From
	}
	for _, a := range slices.Concat(covered.Lost, covered.Unwatched) {
		s.wholeSince[a.Node] = max(s.wholeSince[a.Node], a.To)
	}
	for _, m := range covered.Missing {
		delete(s.wholeSince, m.Node)
	}
	if f.isWorthKeeping(len(covered.Missing)) {
		f.podSurvey.Store(s)
	}
}
