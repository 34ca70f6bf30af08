// Package current reads the existing objects, and the readiness of pods and workloads, from the aggregator's memory. The
// packages health, top and workload share it.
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

// WorkloadReadiness returns the [health.Workload.Readiness] of some workloads. While pods are not watched, it returns what
// controllers report.
func WorkloadReadiness(ctx context.Context, from Objects, namespace string, workloads []state.Ref) map[state.Ref]*health.Readiness {
	all := map[state.Ref]*health.Workload{}
	names := map[state.Kind][]string{}
	var namespaces, ofCustomKinds []string
	for _, w := range workloads {
		if w.Kind == state.KindJob || w.Kind == state.KindCronJob {
			continue
		}
		all[w] = &health.Workload{Kind: w.Kind}
		names[w.Kind] = append(names[w.Kind], w.Name)
		namespaces = append(namespaces, w.Namespace)
		if health.IsCountedByPods(w.Kind) {
			ofCustomKinds = append(ofCustomKinds, w.Namespace)
		}
	}
	for _, kind := range health.Kinds() {
		if len(names[kind]) == 0 {
			continue
		}
		// The label pod stands for the name of any object.
		for _, h := range OfKind(ctx, from, kind, namespace, model.Select().And(model.PodLabel, names[kind])) {
			if w := all[withoutUID(h.Ref)]; w != nil {
				w.Controller = h.Last()
			}
		}
	}
	if len(ofCustomKinds) > 0 {
		for ref, own := range ReplicaSets(ctx, from, namespace, model.Select().And(model.NamespaceLabel, distinct(ofCustomKinds))) {
			if w := all[ref]; w != nil {
				w.ReplicaSets = own
			}
		}
	}
	arePodsCurrent := visitPods(ctx, from, distinct(namespaces), func(h *state.History) {
		o := h.Last()
		owner := o.Workload(h.Name)
		w := all[state.Ref{Kind: owner.Kind, Namespace: h.Namespace, Name: owner.Name}]
		if w != nil && o.Deleting == 0 && !o.Pod.Finished() {
			w.Pods = append(w.Pods, o)
		}
	})
	found := map[state.Ref]*health.Readiness{}
	for ref, w := range all {
		if arePodsCurrent {
			found[ref] = w.Readiness()
		} else if w.Controller != nil {
			found[ref] = health.OfWorkload(w.Kind, w.Controller)
		}
	}
	return found
}

func distinct(all []string) []string { return slices.Compact(slices.Sorted(slices.Values(all))) }

// ReplicaSets groups the ReplicaSets by [health.OwnerOfReplicaSet]. Like [OfKind], it returns none if they may be outdated.
func ReplicaSets(ctx context.Context, from Objects, namespace string, where *model.Selector) map[state.Ref][]*state.History {
	all := map[state.Ref][]*state.History{}
	isCurrent := visitKind(ctx, from, state.KindReplicaSet, namespace, where, func(h *state.History) {
		if owner, ok := health.OwnerOfReplicaSet(h); ok {
			all[owner] = append(all[owner], h)
		}
	})
	if !isCurrent {
		return nil
	}
	return all
}

// visitPods is like [visitKind] for the pods of some namespaces.
func visitPods(ctx context.Context, from Objects, namespaces []string, visit func(*state.History)) bool {
	if len(namespaces) > maxLookups {
		return visitKind(ctx, from, state.KindPod, "", model.Select().And(model.NamespaceLabel, namespaces), visit)
	}
	for _, namespace := range namespaces {
		if !visitKind(ctx, from, state.KindPod, namespace, nil, visit) {
			return false
		}
	}
	return true
}

// OfKind returns the existing objects of a kind. It returns none if their states may be outdated, or if the caller
// may not read them, so that the response omits their health. where may be nil.
func OfKind(ctx context.Context, from Objects, kind state.Kind, namespace string, where *model.Selector) (all []state.History) {
	if !visitKind(ctx, from, kind, namespace, where, func(h *state.History) { all = append(all, *h) }) {
		return nil
	}
	return all
}

// visitKind visits the existing objects of a kind. It reports whether their states are current, and the caller may read them.
func visitKind(ctx context.Context, from Objects, kind state.Kind, namespace string, where *model.Selector, visit func(*state.History)) bool {
	now := time.Now().Unix()
	f := state.Filter{Period: period.Period{From: now, To: now + 1}, Kinds: []state.Kind{kind}, Namespace: namespace, Where: where}
	unwatched, err := from.Current(ctx, f, func(log state.Log) {
		for i := range log.Histories {
			if h := &log.Histories[i]; h.Kind == kind && h.Ended() == 0 {
				visit(h)
			}
		}
	})
	return err == nil && len(unwatched) == 0
}

func withoutUID(ref state.Ref) state.Ref {
	ref.UID = ""
	return ref
}
