package problems

import (
	"fmt"
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// A Memory is the working set of a container or, if Container is empty, of a pod.
type Memory struct {
	Pod             Name
	Container, Node string
	// Slot is that of the sample, in Unix seconds.
	Slot  int64
	Bytes uint64
}

// Limit returns the memory limit that applies to a sample, in bytes. It returns 0 if there is none, or
// if the sample is of an earlier pod or run.
func (f *Facts) Limit(m *Memory) float64 {
	o := f.Pods[m.Pod]
	switch {
	case o == nil, o.Pod.Node != m.Node, m.Slot < o.Created, !f.active(o):
		return 0
	case slices.ContainsFunc(o.Pod.Containers, func(c state.ContainerStatus) bool {
		return c.Name == m.Container && (c.Running == 0 || c.Running > m.Slot)
	}):
		return 0
	}
	return memoryLimitOf(o, m.Container)
}

// memoryLimitOf returns the memory limit of a container or, if the name is empty, of the pod. It is 0 if there is none.
func memoryLimitOf(o *state.Object, container string) float64 {
	if container == "" {
		return o.Pod.Spec.Limits.Of("memory")
	}
	return specOf(o, container).Limits.Of("memory")
}

// IsNearLimit reports whether a sample is at the share [Full] of its [Facts.Limit]. It reads only the specification of most pods.
func (f *Facts) IsNearLimit(m *Memory) bool {
	o := f.Pods[m.Pod]
	if o == nil {
		return false
	}
	limit := memoryLimitOf(o, m.Container)
	isNear := limit > 0 && float64(m.Bytes) >= Full*limit
	return isNear && f.Limit(m) > 0
}

// nearLimits finds the containers near their limit, and the pods near theirs that have no such container.
func nearLimits(f *Facts) (all []Problem) {
	explained := map[Name]bool{}
	for _, m := range f.Memory {
		limit := f.Limit(&m)
		if limit == 0 || float64(m.Bytes) < Full*limit {
			continue
		}
		p, what := aboutPod(m.Pod, f.Pods[m.Pod], m.Container, NearMemoryLimit, Warning), "The pod"
		if m.Container != "" {
			explained[m.Pod], what = true, "Container "+m.Container
		}
		p.weight = float64(m.Bytes) / limit
		p.Detail = fmt.Sprintf("%s uses %s of its memory limit of %s.", what, percent(p.weight), obs.Bytes(int64(limit)))
		all = append(all, p)
	}
	return slices.DeleteFunc(all, func(p Problem) bool { return p.Container == "" && explained[Name{p.Namespace, p.Name}] })
}

// oomKills returns the last kill of each container within [Window].
func oomKills(f *Facts) (all []Problem) {
	type container struct{ namespace, pod, name string }
	last, kills := map[container]Problem{}, map[container][]int64{}
	add := func(p Problem, at int64) {
		c := container{p.Namespace, p.Name, p.Container}
		if f.Now-at >= Window || slices.Contains(kills[c], at) {
			return
		}
		kills[c] = append(kills[c], at)
		if at > last[c].Since {
			p.Since = at
			last[c] = p
		}
	}
	for _, e := range f.Kills {
		add(Problem{
			Type: OOMKill, Severity: Warning, Kind: state.KindPod, Namespace: e.Namespace, Name: e.Name, Container: e.Container,
			Node: e.Node, Workload: e.Workload,
		}, e.Time)
	}
	for name, o := range f.Pods {
		for _, c := range o.Pod.Containers {
			for _, t := range []*state.Termination{c.Last, c.Terminated} {
				if t != nil && t.Reason == state.OOMKilled {
					add(aboutPod(name, o, c.Name, OOMKill, Warning), t.Finished)
				}
			}
		}
	}
	for c, p := range last {
		p.Reason, p.weight = state.OOMKilled, float64(p.Since)
		p.Detail = fmt.Sprintf("Container %s was killed for lack of memory %s in the last hour.", c.name, times(len(kills[c])))
		all = append(all, p)
	}
	return all
}
