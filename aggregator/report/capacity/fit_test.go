package capacity

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/report/capacity"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

type (
	amounts = capacity.Amounts
	record  = capacity.OccupancyRecord
)

// host returns the record of a ready node with movable pods.
func host(allocatable amounts, pods ...amounts) *record {
	r := &record{Node: &capacity.Node{Allocatable: allocatable, Ready: true}, Pods: len(pods), Movable: pods}
	for _, requests := range pods {
		r.Requested = r.Requested.Plus(requests)
	}
	return r
}

func changed(r *record, change func(*record)) *record {
	change(r)
	return r
}

func waiting(pods ...amounts) *record { return &record{Unschedulable: pods} }

// snapshotOf names the nodes a, b, c and so on.
func snapshotOf(covered coverage.Coverage, records ...*record) *snapshot {
	s := new(snapshot)
	for i, r := range records {
		s.add(string(rune('a'+i)), r)
	}
	s.finish(&covered)
	return s
}

func TestFit(t *testing.T) {
	ten := amounts{10, 10}
	cordon := func(r *record) { r.Node.Cordoned = true }
	fail := func(r *record) { r.Node.Ready = false }
	for name, c := range map[string]struct {
		records []*record
		verdict apiv1.FitVerdict
		text    string
	}{
		"exactly enough room":  {[]*record{host(ten, amounts{6, 6}), host(ten, amounts{4, 4})}, apiv1.Fits, "largest node, a, or of any other"},
		"a millicore too many": {[]*record{host(ten, amounts{6, 1}), host(ten, amounts{5, 1})}, apiv1.FitsTightly, "largest node, a, the pod that must move"},
		"the sums fit, but the room is scattered": {
			[]*record{host(ten, amounts{7, 1}), host(ten, amounts{5, 1}), host(ten, amounts{5, 1})}, apiv1.FitsTightly, "largest node, a,",
		},
		"CPU and memory are free on different nodes": {
			[]*record{host(amounts{11, 11}, amounts{3, 3}), host(ten, amounts{8, 1}), host(ten, amounts{1, 8})}, apiv1.FitsTightly, "largest node, a,",
		},
		"moved pods compete": {[]*record{host(ten, amounts{4, 1}, amounts{4, 1}), host(ten, amounts{3, 1})}, apiv1.FitsTightly, "1 of the 2 pods"},
		"only a smaller node has a pod that fits nowhere": {
			[]*record{host(amounts{11, 11}, amounts{2, 2}, amounts{2, 2}), host(ten, amounts{8, 1}), host(ten, amounts{4, 4})},
			apiv1.FitsTightly, "After the loss of b, the pod that must move would find no room. The loss of the largest node, a, leaves",
		},
		"pods that are tied to their node": {
			[]*record{changed(host(ten, amounts{9, 9}), func(r *record) { r.Movable = nil }), host(ten, amounts{1, 1})}, apiv1.Fits, "still fit",
		},
		"a cordoned node takes no pods": {[]*record{host(ten, amounts{1, 1}), changed(host(ten), cordon)}, apiv1.FitsTightly, "no room"},
		"an unready node takes no pods": {[]*record{host(ten, amounts{1, 1}), changed(host(ten), fail)}, apiv1.FitsTightly, "no room"},
		"the limit of pods": {
			[]*record{host(ten, amounts{}, amounts{}), changed(host(ten), func(r *record) { r.Node.MaxPods = 1 })}, apiv1.FitsTightly, "1 of the 2 pods",
		},
		"a pod without requests fits an overcommitted node": {
			[]*record{host(ten, amounts{}), changed(host(ten), func(r *record) { r.Requested = amounts{11, 11} })}, apiv1.Fits, "still fit",
		},
		"the pods of an unready node take the spare room": {
			[]*record{host(ten, amounts{4, 1}), host(ten, amounts{4, 1}), changed(host(ten, amounts{5, 1}), fail)}, apiv1.FitsTightly, "no room",
		},
		"the pods of an unready node find no room": {
			[]*record{host(ten, amounts{4, 1}), host(ten, amounts{4, 1}), changed(host(ten, amounts{7, 1}), fail)}, apiv1.PodsWait, "no room for 1 pod on nodes that are not ready",
		},
		"a pending pod without room": {[]*record{host(ten, amounts{1, 1}), host(ten), waiting(amounts{11, 1})}, apiv1.PodsWait, "No node has room for 1 pending pod."},
		"a pending pod with room":    {[]*record{host(ten, amounts{1, 1}), host(ten), waiting(amounts{1, 1})}, apiv1.PodsWait, "although some node has room"},
		"room on a tainted node":     {[]*record{host(ten, amounts{1, 1}), changed(host(ten), func(r *record) { r.Node.Tainted = true })}, apiv1.Fits, "1 tainted node"},
		"one node":                   {[]*record{host(ten, amounts{1, 1})}, apiv1.FitsTightly, "no room"},
		"no ready node":              {[]*record{changed(host(ten), fail)}, apiv1.FitsTightly, "No node is ready."},
		"no node":                    {nil, apiv1.FitUnknown, "no node is known"},
		"outdated states": {
			[]*record{host(ten), changed(host(ten), func(r *record) { r.Unwatched = true }), waiting(ten)}, apiv1.FitUnknown, "are missing. The scheduler has found no node for 1 pod.",
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := snapshotOf(coverage.Coverage{}, c.records...)
			if got := s.fit(s.nodes, true); got.Verdict != c.verdict || !strings.Contains(got.Text, c.text) {
				t.Errorf("got %s: %s\nwant %s with %q", got.Verdict, got.Text, c.verdict, c.text)
			}
		})
	}
}

func TestFitOfAnIncompleteSnapshotIsUnknown(t *testing.T) {
	for name, covered := range map[string]coverage.Coverage{
		"a missing node":   {Expected: 3, Answered: 2, Missing: []coverage.Missing{{Node: "c"}}},
		"a lost period":    {Lost: []coverage.Absence{{Node: "c"}}},
		"an unwatched one": {Unwatched: []coverage.Absence{{Kind: "Pod"}}},
	} {
		s := snapshotOf(covered, host(amounts{10, 10}), host(amounts{10, 10}))
		if got := s.fit(s.nodes, true); got.Verdict != apiv1.FitUnknown || got.MostCPU != nil {
			t.Errorf("%s: got %+v", name, got)
		}
	}
}

func TestLargestPodIsOnOneNode(t *testing.T) {
	ten, twenty := amounts{10, 10}, amounts{20, 20}
	s := snapshotOf(coverage.Coverage{},
		host(ten, amounts{1, 8}), host(ten, amounts{7, 2}),
		host(twenty, amounts{0, 20}), // It has no memory left.
		changed(host(twenty), func(r *record) { r.Node.Cordoned = true }),
		changed(host(twenty, amounts{}), func(r *record) { r.Node.MaxPods = 1 }),
	)
	f := s.fit(s.nodes, true)
	if got, want := fmt.Sprint(*f.MostCPU, *f.MostMemory), "{a 9 2} {b 3 8}"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestGroupsAreJudgedApart(t *testing.T) {
	inPool := func(pool string, r *record) *record {
		r.Node.Labels = state.Labels{{"os", "linux"}, {"pool", pool}}
		return r
	}
	ten := amounts{10, 10}
	s := snapshotOf(coverage.Coverage{},
		inPool("full", host(ten, amounts{8, 8})), inPool("full", host(ten, amounts{8, 8})), inPool("roomy", host(ten)), inPool("roomy", host(ten)),
		inPool("", host(ten, amounts{1, 1})), waiting(amounts{5, 5}),
	)
	groups := s.groups("pool")
	for name, want := range map[string]apiv1.FitVerdict{"full": apiv1.PodsWait, "roomy": apiv1.Fits, apiv1.GroupEmptyLabel: apiv1.FitsTightly, "gone": apiv1.NoNodes} {
		if got := s.fit(groups[name], false); got.Verdict != want {
			t.Errorf("%s: got %s: %s", name, got.Verdict, got.Text)
		}
	}
	if got := s.fit(groups["roomy"], false).Text; !strings.Contains(got, "1 pending pod that the scheduler cannot place") {
		t.Errorf("a group with room omits the pending pod: %s", got)
	}
	if got := s.labels(); !slices.Equal(got, []string{"pool"}) {
		t.Errorf("the offered labels are %q", got)
	}
}

// BenchmarkFit judges 5000 nodes of 30 pods. The first half of the rooms have no memory left, so each pod passes them.
func BenchmarkFit(b *testing.B) {
	s := new(snapshot)
	for i := range 5000 {
		allocatable := amounts{100, 100}
		if i%2 == 0 {
			allocatable = amounts{1000, 30}
		}
		s.add(fmt.Sprint("node-", i), host(allocatable, slices.Repeat([]amounts{{1, 1}}, 30)...))
	}
	s.finish(new(coverage.Coverage))
	for b.Loop() {
		s.fit(s.nodes, true)
	}
}
