// Package current reads the existing objects, and the readiness of pods and workloads, from the aggregator's memory. The
// packages top and workload share it.
package current

import (
	"context"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/report/health"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// presentSeconds is how long ago a period may have ended to get the current readiness. It allows for a slot and a client's clock.
const presentSeconds = 60

// maxLookups is the number of namespaces up to which a search of each node's log for each is cheaper than a scan of all pods.
const maxLookups = 8

// Objects reads the current objects from the aggregator's memory. *fleet.Scoped implements it.
type Objects interface {
	Current(ctx context.Context, f state.Filter, visit func(state.Log)) ([]coverage.Absence, error)
}

// EndsNow reports whether the current objects describe the end of a period, which is in Unix seconds.
func EndsNow(end int64) bool { return end >= time.Now().Unix()-presentSeconds }

// PodReadiness reads only the logs of some nodes, and the pods that have no node yet.
func PodReadiness(ctx context.Context, from Objects, namespace string, pods []state.Ref, nodes []string) map[state.Ref]*health.Readiness {
	var names []string
	for _, pod := range pods {
		names = append(names, pod.Name)
	}
	found := map[state.Ref]*health.Readiness{}
	where := model.Select().And(model.PodLabel, names).And(model.NodeLabel, append(nodes, ""))
	for _, h := range OfKind(ctx, from, state.KindPod, namespace, where) {
		found[withoutUID(h.Ref)] = health.OfPod(h.Last())
	}
	return found
}

// WorkloadReadiness returns what controllers report. For other kinds, it counts the existing pods as desired. Jobs have no readiness.
func WorkloadReadiness(ctx context.Context, from Objects, namespace string, workloads []state.Ref) map[state.Ref]*health.Readiness {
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
		for _, h := range OfKind(ctx, from, kind, namespace, model.Select().And(model.PodLabel, names[kind])) {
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
	for _, h := range podsIn(ctx, from, namespaces) {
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
func podsIn(ctx context.Context, from Objects, namespaces []string) (pods []state.History) {
	namespaces = slices.Compact(slices.Sorted(slices.Values(namespaces)))
	if len(namespaces) > maxLookups {
		return OfKind(ctx, from, state.KindPod, "", model.Select().And(model.NamespaceLabel, namespaces))
	}
	for _, namespace := range namespaces {
		pods = append(pods, OfKind(ctx, from, state.KindPod, namespace, nil)...)
	}
	return pods
}

// OfKind returns the existing objects of a kind. It returns none if their states may be outdated, or if the caller
// may not read them, so that the response omits their health. where may be nil.
func OfKind(ctx context.Context, from Objects, kind state.Kind, namespace string, where *model.Selector) (all []state.History) {
	now := time.Now().Unix()
	f := state.Filter{Period: period.Period{From: now, To: now + 1}, Kinds: []state.Kind{kind}, Namespace: namespace, Where: where}
	unwatched, err := from.Current(ctx, f, func(log state.Log) {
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
