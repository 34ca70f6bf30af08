package story

import (
	"cmp"
	"maps"
	"slices"
	"testing"
	"time"
	_ "time/tzdata"

	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// atAllTimes runs a test for starts around the nightly incidents, and after changes of the clocks.
func atAllTimes(t *testing.T, test func(t *testing.T, s *Story)) {
	berlin, err := time.LoadLocation("Europe/Berlin")
	if err != nil {
		t.Fatal(err)
	}
	for _, start := range []string{
		"2026-06-10 01:40:07", "2026-06-10 03:12:20", "2026-06-10 03:14:30", "2026-06-10 03:19:00", "2026-06-10 15:00:00",
		"2026-03-29 12:00:00", "2026-10-25 03:10:00",
	} {
		now, err := time.ParseInLocation(time.DateTime, start, berlin)
		if err != nil {
			t.Fatal(err)
		}
		t.Run(start, func(t *testing.T) { test(t, New(now)) })
	}
}

func value(s model.Sample, m model.Metric) uint64 {
	v, _ := s.Get(m)
	return v
}

// A cluster holds the states at one time, as a watch would.
type cluster map[state.Ref]*state.Object

func (c cluster) apply(changes []Change) {
	for _, change := range changes {
		if c[change.Ref] = change.Object; change.Object == nil {
			delete(c, change.Ref)
		}
	}
}

func TestSamplesAgreeWithStates(t *testing.T) {
	atAllTimes(t, func(t *testing.T, s *Story) {
		objects := cluster{}
		for at := s.Begin; at < s.Now+2*hour; at += slot {
			changes := s.Changes(at)
			objects.apply(changes)
			if len(changes) == 0 && at%(10*minute) != 0 {
				continue
			}
			for _, n := range s.Nodes {
				if at > n.Created && (n.Died == 0 || at <= n.Died) {
					checkNode(t, n, at, objects)
				}
			}
		}
	})
}

func checkNode(t *testing.T, n *Node, at int64, objects cluster) {
	t.Helper()
	type run struct {
		pod, container string
		start          int64
	}
	var requests size
	running, sampled := map[run]float64{}, map[run]uint64{} // with the memory limit, and the memory
	for ref, o := range objects {
		if o.Pod == nil || o.Pod.Node != n.Name || o.Pod.Finished() {
			continue
		}
		for i, c := range o.Pod.Spec.Containers {
			requests.cores, requests.bytes = requests.cores+c.Requests.Of("cpu"), requests.bytes+c.Requests.Of("memory")
			if start := o.Pod.Containers[i].Running; start != 0 && start < at {
				running[run{ref.UID, c.Name, start}] = cmp.Or(c.Limits.Of("memory"), nodeMemory)
			}
		}
	}
	if requests.cores > allocatableCores || requests.bytes > allocatableMemory {
		t.Fatalf("%s at %d: the requests %v do not fit", n.Name, at, requests)
	}
	groups := n.Scrape(at, false).Groups
	sum := n.system.usage(n.Created, at)
	for _, g := range groups[1:] {
		for _, c := range g.Samples[1:] {
			sampled[run{g.Pod.UID, c.Name, c.Start}] = value(c, model.WorkingSet)
			sum.add(usage{recent: value(c, model.CPU) * slot, memory: value(c, model.WorkingSet)})
		}
	}
	if !maps.EqualFunc(running, sampled, func(limit float64, used uint64) bool { return float64(used) <= limit }) {
		t.Fatalf("%s at %d: running with limits %v, but sampled %v", n.Name, at, running, sampled)
	}
	own, before := groups[0].Samples[0], n.Scrape(at-slot, false).Groups[0].Samples[0]
	cpu, memory, grown := value(own, model.CPU), value(own, model.WorkingSet), value(own, model.CPUTotal)-value(before, model.CPUTotal)
	if cpu*slot != sum.recent || grown != sum.recent || memory != sum.memory || cpu > nodeCores*1e9 || memory > nodeMemory {
		t.Fatalf("%s at %d uses %d nanocores and %d bytes, and its counter grew by %d; its parts use %+v", n.Name, at, cpu, memory, grown, sum)
	}
}

func TestIncidents(t *testing.T) {
	atAllTimes(t, func(t *testing.T, s *Story) {
		incidents := map[string]Incident{}
		for _, i := range s.Incidents {
			if incidents[i.Name] = i; i.From < s.Begin || i.At < i.From || max(i.At, i.To) > s.Now {
				t.Errorf("%+v is not between %d and %d", i, s.Begin, s.Now)
			}
		}
		// used returns the usage of an incident's node and pod.
		used := func(name string, at int64, m model.Metric) (node, pod float64) {
			i := incidents[name]
			groups := s.Nodes[slices.IndexFunc(s.Nodes, func(n *Node) bool { return n.Name == i.Node })].Scrape(at, false).Groups
			own := groups[slices.IndexFunc(groups, func(g model.PodSamples) bool { return g.Pod.Name == i.Pod })]
			return float64(value(groups[0].Samples[0], m)), float64(value(own.Samples[0], m))
		}

		died := incidents["node_died"]
		if at := time.Unix(died.At, 0).In(s.zone); at.Format(time.TimeOnly) != "03:12:00" || s.Now-died.At > 25*hour+minOutage {
			t.Errorf("the node died at %v", at)
		}
		if node, pod := used("node_died", died.At, model.WorkingSet); node < 0.99*nodeMemory || pod < 0.75*node {
			t.Errorf("the node died with %g bytes in use, %g by its culprit", node, pod)
		}
		if _, pod := used("leak", incidents["leak"].At-slot, model.WorkingSet); pod < 0.98*512*mi || s.Now-incidents["leak"].At > hour {
			t.Errorf("%+v: the pod had %g bytes", incidents["leak"], pod)
		}
		for _, name := range []string{"spike", "nightly_job"} {
			if _, pod := used(name, incidents[name].At, model.WorkingSet); pod < 4*gi {
				t.Errorf("%s: the pod had %g bytes", name, pod)
			}
		}
		if job := incidents["nightly_job"]; job.To > s.Now-hour {
			t.Errorf("%+v competes with the spike", job)
		}
		for at := s.Now - hour; at < s.Now+hour; at += minute {
			if node, pod := used("hot_node", at, model.CPU); node < 0.92*allocatableCores*1e9 || pod < 0.8*node {
				t.Fatalf("the hot node uses %g nanocores at %d, and its pod %g", node, at, pod)
			}
			if _, pod := used("near_limit", at, model.WorkingSet); pod < 0.95*gi {
				t.Fatalf("redis uses %g bytes at %d", pod, at)
			}
		}

		objects := cluster{}
		for at := s.Begin; at <= s.Now; at += slot {
			objects.apply(s.Changes(at))
		}
		unready := map[string]string{}
		for ref, o := range objects {
			if o.Pod != nil && o.Pod.Node == died.Node {
				t.Errorf("%s is still on the dead node", ref.Name)
			}
			if o.Pod != nil && len(o.Pod.Containers) == 0 {
				unready[ref.Name] = o.Pod.Phase
			} else if o.Pod != nil && o.Pod.Containers[0].Waiting != "" {
				unready[ref.Name] = o.Pod.Containers[0].Waiting
			}
		}
		if want := map[string]string{incidents["pending"].Pod: "Pending", incidents["crash_loop"].Pod: "CrashLoopBackOff"}; !maps.Equal(unready, want) {
			t.Errorf("the pods that wait are %v, want %v", unready, want)
		}
	})
}
