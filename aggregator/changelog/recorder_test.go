package changelog

import (
	"fmt"
	"math"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"

	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// epoch is the time at which a synctest bubble starts.
const epoch = 946684800

var always = period.Period{To: math.MaxInt64}

func pod(object, node, phase string, serial uint64) Change {
	return Change{state.Ref{Kind: state.KindPod, Namespace: "shop", Name: object, UID: "uid-" + object}, state.Version{Serial: serial, Object: &state.Object{
		Owners: []state.Owner{{Kind: state.KindReplicaSet, Name: "web-1"}, {Kind: state.KindDeployment, Name: "web"}},
		Pod:    &state.Pod{Node: node, Phase: phase, Spec: &state.PodSpec{}},
	}}}
}

func resource(kind state.Kind, object, revision string, serial uint64) Change {
	return Change{state.Ref{Kind: kind, Namespace: "shop", Name: object, UID: "uid-" + object}, state.Version{Serial: serial, Object: &state.Object{
		Resource: &state.Resource{Revision: revision},
	}}}
}

func deleted(c Change) Change {
	c.Object = nil
	return c
}

// watching returns a recorder that has listed Nodes, Events and some pods.
func watching(cfg Config, pods ...Change) *Recorder {
	r := New(cfg)
	r.Replace(state.KindNode, nil)
	r.Replace(state.KindEvent, nil)
	r.Replace(state.KindPod, pods)
	return r
}

// show renders a log, with times in seconds since the epoch.
func show(l state.Log) string {
	var b strings.Builder
	for _, p := range l.Watched {
		fmt.Fprintf(&b, "[%d,%d)", p.From-epoch, p.To-epoch)
	}
	for _, h := range l.Histories {
		fmt.Fprintf(&b, " %s:", h.Name)
		for _, v := range h.Versions {
			what := "end"
			if o := v.Object; o != nil && o.Pod != nil {
				what = o.Pod.Phase
			} else if o != nil && o.Resource != nil {
				what = o.Resource.Revision
			}
			fmt.Fprintf(&b, " %s@%d", what, v.At-epoch)
		}
	}
	return b.String()
}

func expect(t *testing.T, what string, l state.Log, want string) {
	t.Helper()
	if err := l.Validate(); err != nil {
		t.Errorf("%s: %v", what, err)
	}
	if got := show(l); got != want {
		t.Errorf("%s:\n got %s\nwant %s", what, got, want)
	}
}

func kindLog(r *Recorder, kind state.Kind) state.Log {
	l, _ := r.KindLog(kind, nil)
	return l
}

// checkSizes compares the running totals with the logs.
func checkSizes(t *testing.T, r *Recorder) {
	t.Helper()
	r.mu.RLock()
	defer r.mu.RUnlock()
	checkIndexes(t, r)
	total := 0
	check := func(l *log) {
		size := 0
		for _, e := range l.entries {
			size += historySize(&e.History)
		}
		for _, e := range l.events {
			size += eventSize(&e.Event)
		}
		if total += size; size != l.bytes {
			t.Errorf("the log %q has %d bytes, but counts %d", l.node, size, l.bytes)
		}
	}
	for _, l := range r.nodes {
		check(l)
	}
	for _, w := range r.kinds {
		check(w.log)
	}
	if total != r.bytes || total > r.cfg.Budget {
		t.Errorf("the logs have %d bytes, the recorder counts %d, and the budget is %d", total, r.bytes, r.cfg.Budget)
	}
}

func TestScheduling(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := watching(Config{})
		r.Record(pod("quick", "", "Pending", 1))
		r.Record(pod("slow", "", "Pending", 2))
		time.Sleep(time.Second)
		r.Record(pod("quick", "a", "Pending", 3))
		time.Sleep(9 * time.Second)
		r.Record(pod("slow", "a", "Running", 4))
		expect(t, "unscheduled", kindLog(r, state.KindPod), "[0,11) slow: Pending@0 end@10")
		expect(t, "node", r.NodeLog("a", nil), "[0,11) quick: Pending@1 slow: Running@10")
		if _, o, ok := r.Current(state.KindPod, "shop", "slow"); !ok || o.Pod.Node != "a" {
			t.Errorf("the current version is %+v", o)
		}
		checkSizes(t, r)
	})
}

func TestRelist(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := watching(Config{}, pod("same", "a", "Running", 1), pod("gone", "a", "Running", 2), pod("db", "a", "Running", 3), pod("restored", "a", "Running", 50))
		time.Sleep(5 * time.Second)
		successor := pod("db", "b", "Pending", 9)
		successor.UID = "other"
		r.Replace(state.KindPod, []Change{successor, pod("same", "a", "Running", 8), pod("restored", "a", "Pending", 4)})
		r.Record(deleted(pod("db", "a", "", 10))) // the predecessor
		expect(t, "a", r.NodeLog("a", nil), "[0,6) db: Running@0 end@5 gone: Running@0 end@5 restored: Running@0 Pending@5 same: Running@0")
		expect(t, "b", r.NodeLog("b", nil), "[0,6) db: Pending@5")
		if _, _, ok := r.Current(state.KindPod, "shop", "gone"); ok {
			t.Error("a deleted pod is current")
		}
	})
}

func TestCorrectionLeavesResultsAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		early := pod("p", "a", "Running", 1)
		early.Object.Owners = early.Object.Owners[:1]
		r := watching(Config{}, early)
		before := r.NodeLog("a", nil)
		time.Sleep(time.Second)
		r.Record(pod("p", "a", "Running", 1))
		r.Record(early)
		after := r.NodeLog("a", nil)
		expect(t, "corrected", after, "[0,2) p: Running@0")
		if a, b := len(before.Histories[0].Last().Owners), len(after.Histories[0].Last().Owners); a != 1 || b != 2 {
			t.Errorf("the pod has %d owners in the earlier result and %d in the later, want 1 and 2", a, b)
		}
	})
}

func TestNamespacesAndFilters(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := watching(Config{Namespaces: []string{"shop", "bank", "shop2"}})
		var all []Change
		for _, namespace := range []string{"shop2", "shop", "secret", "bank"} {
			c := resource(state.KindJob, "in-"+namespace, "1", 1)
			c.Namespace = namespace
			all = append(all, c)
			r.AddEvent(state.Event{UID: namespace, Object: c.Ref})
		}
		r.Replace(state.KindJob, all)
		expect(t, "all", kindLog(r, state.KindJob), "[0,1) in-bank: 1@0 in-shop: 1@0 in-shop2: 1@0")
		l, _ := r.KindLog(state.KindJob, &state.Filter{Period: always, Kinds: []state.Kind{state.KindJob}, Namespace: "shop"})
		expect(t, "shop", l, "[0,1) in-shop: 1@0")
		if n := len(kindLog(r, state.KindEvent).Events); n != 3 {
			t.Errorf("%d events, want 3", n)
		}
	})
}

func TestNodesWithoutPods(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := New(Config{})
		r.SetStatus(state.KindPod, Status{Unwatched: "forbidden"})
		r.Replace(state.KindNode, nil)
		expect(t, "nodes", r.NodeLog("a", &state.Filter{Period: always, Kinds: []state.Kind{state.KindNode}}), "[0,1)")
		expect(t, "with pods", r.NodeLog("a", nil), "")
		if r.deliverable() {
			t.Error("an update would state that the node has no pods")
		}
	})
}

func showGaps(gaps []Gap) (s string) {
	for _, g := range gaps {
		s += fmt.Sprintf("[%d,%d) %t %s; ", g.From-epoch, g.To-epoch, g.Failing, g.Reason)
	}
	return s
}

func TestGaps(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, since := New(Config{}), period.Period{From: epoch - 10, To: math.MaxInt64}
		r.Replace(state.KindJob, nil)
		for _, s := range []Status{{Failing: "timeout"}, {Failing: "refused"}, {}, {Unwatched: "forbidden"}} {
			time.Sleep(10 * time.Second)
			r.SetStatus(state.KindJob, s)
		}
		const failing = "[10,30) true the API server was down or could not be read, so the states are the last known; "
		if got, want := showGaps(r.Gaps(state.KindJob, since)), failing+"[-10,0) false forbidden; [40,41) false forbidden; "; got != want || r.Unrecorded(state.KindJob) == nil {
			t.Errorf("while forbidden:\n got %s\nwant %s", got, want)
		}
		time.Sleep(10 * time.Second)
		r.Replace(state.KindJob, nil)
		if got, want := showGaps(r.Gaps(state.KindJob, since)), failing+"[40,50) false no aggregator watched the objects of kind Job; "; got != want || r.Unrecorded(state.KindJob) != nil {
			t.Errorf("after the next list:\n got %s\nwant %s", got, want)
		}
		expect(t, "log", kindLog(r, state.KindJob), "[0,40)[50,51)")
	})
}
