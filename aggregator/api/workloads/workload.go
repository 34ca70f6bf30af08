package workloads

import (
	"cmp"
	"maps"
	"slices"

	"github.com/rollcall-metrics/rollcall/aggregator/kube/kubestate"
	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query/usage"
)

// A workload accumulates the usage of the containers of one workload.
type workload struct {
	namespace string
	owner     kubestate.Owner
	nodes     []string // of its pods
	// newest is the pod that started last. During a rollout it has the new requests.
	newest *kubestate.Pod
	used   map[string]*usage.Use // by container
}

// addPod records one of the workload's pods.
func (w *workload) addPod(p *kubestate.Pod) {
	w.nodes = append(w.nodes, p.Node)
	if w.newest == nil || p.Start > w.newest.Start {
		w.newest = p
	}
}

// add adds the usage of a container in one of the workload's pods.
func (w *workload) add(container string, u *usage.Use) {
	all := w.used[container]
	if all == nil {
		all = &usage.Use{}
		w.used[container] = all
	}
	all.Merge(u)
}

// quantile is the quantile of usage that the API reports.
const quantile = 0.95

// result converts the workload to its API type.
func (w *workload) result(q *model.Query, missing map[string]bool) apiv1.Workload {
	a := apiv1.Workload{Namespace: w.namespace, Kind: w.owner.Kind, Name: w.owner.Name, Pods: len(w.nodes)}
	for _, node := range w.nodes {
		if missing[node] {
			a.Missing++
		}
	}
	all := map[string]*apiv1.WorkloadContainer{}
	for _, c := range slices.Concat(w.newest.Spec.Containers, w.newest.Spec.Sidecars) {
		all[c.Name] = &apiv1.WorkloadContainer{Name: c.Name, Requests: Amounts(c.Requests), Limits: Amounts(c.Limits)}
	}
	for name, u := range w.used {
		c := all[name]
		if c == nil { // from a pod that has ended, or added to a running pod
			c = &apiv1.WorkloadContainer{Name: name}
			all[name] = c
		}
		c.Covered = u.Covered(q)
		if u.CPU.Len() > 0 {
			c.P95.CPU, c.Max.CPU = new(u.CPU.Quantile(quantile)), new(u.CPU.Highest)
		}
		if u.Memory.Len() > 0 {
			c.P95.Memory, c.Max.Memory = new(u.Memory.Quantile(quantile)), new(u.Memory.Highest)
		}
	}
	for _, c := range slices.SortedFunc(maps.Values(all), func(a, b *apiv1.WorkloadContainer) int { return cmp.Compare(a.Name, b.Name) }) {
		a.Containers = append(a.Containers, *c)
	}
	return a
}

// Amounts converts CPU and memory amounts to their API type.
func Amounts(of []kubestate.Amount) apiv1.Amounts {
	return apiv1.Amounts{CPU: uint64(1000 * kubestate.AmountOf(of, "cpu")), Memory: uint64(kubestate.AmountOf(of, "memory"))}
}
