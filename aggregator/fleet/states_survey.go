package fleet

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet/batch"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/peer/states"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/state"
	"github.com/rollcall-metrics/rollcall/pkg/state/kubemetrics"
	"github.com/rollcall-metrics/rollcall/pkg/wire"
)

// podSurveyMaxAge is how long a [podSurvey] is used, in seconds.
const podSurveyMaxAge = 15 * 60

// A podSurvey lists the nodes whose logs have pods of each namespace. The pod locations begin with the aggregator, so each team's
// rule about the states of its pods would otherwise go to all nodes for the length of its window. It is immutable.
type podSurvey struct {
	period period.Period
	nodes  map[string][]string // by namespace
	// wholeSince has the time from which the log of each node that has responded is whole, in Unix seconds.
	wholeSince map[string]int64
}

// A podSurveyLength is how far a survey reaches back, in seconds. There are only two, so the rules of a tenant cannot
// cause many surveys.
type podSurveyLength int64

const (
	shortPodSurvey podSurveyLength = 3 * 3600
	longPodSurvey  podSurveyLength = wire.LongSeconds
)

// ruleOut returns a function that reports whether a candidate has had no pod of the selected namespaces since its time.
func (r *statesRun) ruleOut(ctx context.Context, candidates map[string]int64) func(node string) bool {
	known := maps.Clone(candidates)
	ruledOut := r.fleet.ranNoPod(known, r.matches)
	precedesPodLocations := len(known) == 0 && len(candidates) > 0
	if !precedesPodLocations || !maySurvey(ctx) {
		return ruledOut
	}
	readsOnlyPods := slices.Equal(r.query.Kinds, []state.Kind{state.KindPod})
	isLong := query.IsLong(period.Period{From: r.elapsed.From, To: time.Now().Unix()})
	if !readsOnlyPods || isLong {
		return ruledOut
	}
	survey := r.fleet.podSurveyFrom(batch.Unconfined(ctx), r.elapsed.From)
	if survey == nil {
		return ruledOut
	}
	survey.advance(candidates, r.matches)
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

// podSurveyFrom returns a recent survey that begins by some time, or nil.
func (f *Fleet) podSurveyFrom(ctx context.Context, from int64) *podSurvey {
	now := time.Now().Unix()
	if !f.hasPodLocationsSince(now) {
		return nil
	}
	if kept := f.keptPodSurvey(from); kept != nil {
		return kept
	}
	length := shortPodSurvey
	if now-from > int64(length) {
		length = longPodSurvey
	}
	survey, _ := batch.Share(ctx, length, func() (*podSurvey, error) {
		survey, err := f.surveyPods(ctx, period.Period{From: now - int64(length), To: now})
		if err != nil {
			return nil, err
		}
		mostResponded := len(survey.wholeSince) > len(f.Expected.Nodes())*9/10
		if mostResponded && f.keptPodSurvey(survey.period.From) == nil {
			f.lastPodSurvey.Store(survey)
		}
		return survey, nil
	})
	return survey // After an error, no node is ruled out.
}

// keptPodSurvey returns the last survey if it begins by some time and the pod locations continue it, or nil.
func (f *Fleet) keptPodSurvey(from int64) *podSurvey {
	last := f.lastPodSurvey.Load()
	if last == nil || last.period.From > from {
		return nil
	}
	if time.Now().Unix()-last.period.To >= podSurveyMaxAge || !f.hasPodLocationsSince(last.period.To) {
		return nil
	}
	return last
}

// hasPodLocationsSince reports whether the pod locations can rule out any node from some time on.
func (f *Fleet) hasPodLocationsSince(from int64) bool {
	return f.PodLocations != nil && f.PodLocations.KnownSince(from)
}

// surveyPods queries all nodes. ctx belongs to a query in a batch.
func (f *Fleet) surveyPods(ctx context.Context, p period.Period) (*podSurvey, error) {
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
	timeout := roundTimeoutOf(ctx)
	covered, err := f.Scoped(query.Policy{Anonymous: true}).States(ctx, states.Query{Filter: op.Filter(p), Select: op}, timeout, add)
	if err != nil {
		return nil, err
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
	return s, nil
}
