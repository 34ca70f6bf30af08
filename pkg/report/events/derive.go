package events

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// derive returns the events that the versions of an object show, in any order.
func derive(h *state.History) []Event {
	about := Event{Kind: h.Kind, Namespace: h.Namespace, Name: h.Name}
	switch last := h.Last(); {
	case last == nil:
		return nil
	case h.Kind == state.KindPod:
		about.Node, about.Workload = last.Pod.Node, last.Workload(h.Name)
		return slices.Concat(terminations(h, about), reappearances(h, about), eviction(h, about))
	case h.Kind == state.KindNode:
		about.Node = h.Name
		return nodeEvents(h, about)
	default:
		about.Workload = state.Owner{Kind: h.Kind, Name: h.Name}
		return rollouts(h, about)
	}
}

// with returns an event about the same object.
func (e Event) with(at int64, t Type, reason, detail string) Event {
	e.Time, e.Type, e.Reason, e.Detail = at, t, reason, detail
	return e
}

// terminations returns the restarts, OOM kills and failures of a pod's containers. One termination
// appears in several versions: first as a container's state, and then as its last state. The restarts of
// vanished containers are left to [reappearances].
func terminations(h *state.History, about Event) (all []Event) {
	type run struct {
		container string
		state.Termination
	}
	seen := map[run]bool{}
	for during, o := range h.States() {
		for _, c := range o.Pod.Containers {
			for i, t := range []*state.Termination{c.Last, c.Terminated} {
				if t == nil || seen[run{c.Name, *t}] {
					continue
				}
				spec := containerOf(o.Pod.Spec, c.Name)
				restarted := i == 0
				kind := classify(o, spec, t, restarted)
				if kind == "" || kind == Restart && t.Unknown() {
					continue
				}
				seen[run{c.Name, *t}] = true
				detail := fmt.Sprint("exit code ", t.ExitCode)
				if limit := cmp.Or(spec.Limits.Of("memory"), o.Pod.Spec.Limits.Of("memory")); kind == OOMKill && limit > 0 {
					detail = "memory limit " + strconv.FormatFloat(limit/(1<<20), 'f', 0, 64) + "Mi"
				}
				about.Container = c.Name
				// The kubelet gives no time for a container that has vanished.
				all = append(all, about.with(cmp.Or(t.Finished, during.From), kind, t.Reason, detail))
			}
		}
	}
	return all
}

// reappearances returns the restarts of containers that had vanished. The kubelet reports the containers
// of an evicted or deleted pod as vanished too, so only the next run proves a restart.
func reappearances(h *state.History, about Event) (all []Event) {
	counted := map[string]int32{}
	vanished := map[string]bool{} // The status of the next run may lack the termination.
	for during, o := range h.States() {
		for _, c := range o.Pod.Containers {
			switch {
			case c.Vanished():
				vanished[c.Name] = true
			case c.Restarts > counted[c.Name] && (vanished[c.Name] || c.Last.Unknown()):
				delete(vanished, c.Name)
				about.Container = c.Name
				all = append(all, about.with(startOf(c, during.From), Restart, state.StatusUnknown, "exit code 137"))
			}
			counted[c.Name] = max(counted[c.Name], c.CertainRestarts())
		}
	}
	return all
}

// startOf returns the start of a container's newest run, or the time at which it was seen if that is earlier.
func startOf(c state.ContainerStatus, seen int64) int64 {
	started := c.Running
	if c.Terminated != nil {
		started = c.Terminated.Started
	}
	if started <= 0 {
		return seen
	}
	return min(started, seen)
}

func containerOf(spec *state.PodSpec, name string) state.Container {
	for _, c := range spec.Containers {
		if c.Name == name {
			return c
		}
	}
	return state.Container{}
}

// classify returns the type of a termination, or "" if it is the regular end of a container.
func classify(o *state.Object, c state.Container, t *state.Termination, restarted bool) Type {
	policy := o.Pod.Spec.RestartPolicy
	switch {
	case t.Reason == state.OOMKilled:
		return OOMKill
	case restarted:
		return Restart
	case t.ExitCode == 0, o.Deleting != 0, o.Pod.Reason != "", c.Role == state.Sidecar: // It was done, or told to stop.
		return ""
	case policy == "Never", o.Pod.Finished():
		return Failure
	default:
		return Restart
	}
}

// eviction returns the first eviction of a pod, if there is one.
func eviction(h *state.History, about Event) []Event {
	for during, o := range h.States() {
		c := state.ConditionOf(o.Pod.Conditions, "DisruptionTarget")
		switch {
		case c.Status == "True":
			return []Event{about.with(cmp.Or(c.Since, during.From), Eviction, cmp.Or(h.Last().Pod.Reason, c.Reason), "")}
		case o.Pod.Reason == "Evicted":
			return []Event{about.with(during.From, Eviction, o.Pod.Reason, "")}
		}
	}
	return nil
}

// nodeEvents returns the creation, the failures, the recoveries and the deletion of a node.
func nodeEvents(h *state.History, about Event) []Event {
	all := []Event{about.with(h.Last().Created, NodeAdded, "", "")}
	var was state.Condition
	for during, o := range h.States() {
		is := state.ConditionOf(o.Node.Conditions, "Ready")
		switch at := cmp.Or(is.Since, during.From); {
		case was.Status == "True" && is.Status != "True":
			all = append(all, about.with(at, NodeLost, is.Reason, ""))
		case was.Status != "True" && is.Status == "True" && was.Since > o.Created+Delay: // A new node is not ready at first.
			all = append(all, about.with(at, NodeReady, is.Reason, ""))
		}
		was = is
	}
	if at := h.Ended(); at != 0 {
		all = append(all, about.with(at, NodeDeleted, "", ""))
	}
	return all
}

// rollouts returns the changes of a workload's revision.
func rollouts(h *state.History, about Event) (all []Event) {
	var was *state.Resource
	for during, o := range h.States() {
		is := o.Resource
		if was != nil && was.Revision != "" && is.Revision != was.Revision {
			detail := "revision " + is.Revision
			if added := slices.DeleteFunc(slices.Clone(is.Images), func(image string) bool { return slices.Contains(was.Images, image) }); len(added) > 0 {
				detail += ", image " + strings.Join(added, ", ")
			}
			all = append(all, about.with(during.From, Rollout, "", detail))
		}
		// The controller sets the revision after the template has changed.
		if was == nil || is.Revision != was.Revision {
			was = is
		}
	}
	return all
}
