package workload

import (
	"context"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/report/health"
	"github.com/rollcall-metrics/rollcall/pkg/report/top"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// presentSeconds is how long ago a period may have ended to get the current readiness. It allows for a slot and a client's clock.
const presentSeconds = 60

// maxLookups is the number of namespaces up to which a search of each node's log for each is cheaper than a scan of all pods.
const maxLookups = 8

// endsNow reports whether the current objects describe the end of a period.
func (s *Source) endsNow(end int64) bool {
	return s.Objects != nil && end >= time.Now().Unix()-presentSeconds
}

// addHealth sets the readiness and the autoscalers of the workloads of a namespace, which is empty for all.
func (s *Source) addHealth(ctx context.Context, namespace string, all []apiv1.Workload) {
	refs := make([]state.Ref, len(all))
	for i, w := range all {
		refs[i] = state.Ref{Kind: state.Kind(w.Kind), Namespace: w.Namespace, Name: w.Name}
	}
	readiness := s.readinessOfWorkloads(ctx, namespace, refs)
	autoscalers := map[state.Ref][]health.Autoscaler{}
	for _, h := range s.current(ctx, state.KindAutoscaler, namespace, nil) {
		target := h.Last().Resource.ScaleTarget()
		ref := state.Ref{Kind: target.Kind, Namespace: h.Namespace, Name: target.Name}
		autoscalers[ref] = append(autoscalers[ref], health.OfAutoscaler(h.Name, h.Last()))
	}
	for i, ref := range refs {
		all[i].Readiness = readiness[ref]
		all[i].Autoscalers = autoscalers[ref]
	}
}

// addReadiness sets the readiness of the pods or workloads of a ranking.
func (s *Source) addReadiness(ctx context.Context, q *apiv1.TopRequest, ranking *top.Ranking) {
	switch q.Of {
	case top.Workloads:
		ranking.Readiness = s.readinessOfWorkloads(ctx, q.Namespace, ranking.Objects())
	case top.Pods:
		ranking.Readiness = s.readinessOfPods(ctx, q.Namespace, ranking.Objects(), ranking.Nodes())
	}
}

// readinessOfPods reads only the logs of some nodes, and the pods that have no node yet.
func (s *Source) readinessOfPods(ctx context.Context, namespace string, pods []state.Ref, nodes []string) map[state.Ref]*health.Readiness {
	var names []string
	for _, pod := range pods {
		names = append(names, pod.Name)
	}
	found := map[state.Ref]*health.Readiness{}
	where := model.Select().And(model.PodLabel, names).And(model.NodeLabel, append(nodes, ""))
	for _, h := range s.current(ctx, state.KindPod, namespace, where) {
		found[withoutUID(h.Ref)] = health.OfPod(h.Last())
	}
	return found
}

// readinessOfWorkloads returns what controllers report. For other kinds, it counts the existing pods as desired. Jobs have no readiness.
func (s *Source) readinessOfWorkloads(ctx context.Context, namespace string, workloads []state.Ref) map[state.Ref]*health.Readiness {
	found := map[state.Ref]*health.Readiness{}
	names := map[state.Kind][]string{}
	for _, w := range workloads {
		names[w.Kind] = append(names[w.Kind], w.Name)
	}
	for _, kind := range health.Kinds() {
		if len(names[kind]) == 0 {
			continue
		}
		// The label pod stands for the name of any object.
		for _, h := range s.current(ctx, kind, namespace, model.Select().And(model.PodLabel, names[kind])) {
			found[withoutUID(h.Ref)] = health.OfWorkload(kind, h.Last())
		}
	}
	pods := map[state.Ref][]*state.Object{}
	var namespaces []string
	for _, w := range workloads {
		if health.IsCountedByPods(w.Kind) {
			pods[w] = nil
			namespaces = append(namespaces, w.Namespace)
		}
	}
	if len(pods) == 0 {
		return found
	}
	for _, h := range s.podsIn(ctx, namespaces) {
		owner := h.Last().Workload(h.Name)
		w := state.Ref{Kind: owner.Kind, Namespace: h.Namespace, Name: owner.Name}
		if own, isCounted := pods[w]; isCounted {
			pods[w] = append(own, h.Last())
		}
	}
	for w, own := range pods {
		if readiness := health.OfPods(own); readiness != nil {
			found[w] = readiness
		}
	}
	return found
}

// podsIn returns the existing pods of some namespaces, which may be listed repeatedly.
func (s *Source) podsIn(ctx context.Context, namespaces []string) (pods []state.History) {
	namespaces = slices.Compact(slices.Sorted(slices.Values(namespaces)))
	if len(namespaces) > maxLookups {
		return s.current(ctx, state.KindPod, "", model.Select().And(model.NamespaceLabel, namespaces))
	}
	for _, namespace := range namespaces {
		pods = append(pods, s.current(ctx, state.KindPod, namespace, nil)...)
	}
	return pods
}

// current returns the existing objects of a kind. It returns none if their states may be outdated, or if the caller
// may not read them, so that the response omits their health. where may be nil.
func (s *Source) current(ctx context.Context, kind state.Kind, namespace string, where *model.Selector) (all []state.History) {
	now := time.Now().Unix()
	f := state.Filter{Period: period.Period{From: now, To: now + 1}, Kinds: []state.Kind{kind}, Namespace: namespace, Where: where}
	unwatched, err := s.Objects.Current(ctx, f, func(log state.Log) {
		for _, h := range log.Histories {
			if h.Kind == kind && h.Ended() == 0 {
				all = append(all, h)
			}
		}
	})
	if err != nil || len(unwatched) > 0 {
		return nil
	}
	return all
}

func withoutUID(ref state.Ref) state.Ref {
	ref.UID = ""
	return ref
}
