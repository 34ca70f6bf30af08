package changelog

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// fileAfter returns the file of a recorder after some seconds.
func fileAfter(t *testing.T, r *Recorder, seconds time.Duration) *archived {
	id, _ := newIdentities(t)
	time.Sleep(seconds * time.Second)
	return decoded(t, id, extend(t, id, nil, r))
}

func TestRestoreInAnyOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		first := fileAfter(t, watching(Config{}, pod("back", "a", "A", 10), pod("early", "a", "A", 11), pod("same", "a", "A", 12)), 9)
		time.Sleep(11 * time.Second)
		second := fileAfter(t, watching(Config{}, pod("back", "a", "B", 20), pod("late", "a", "A", 21), pod("same", "a", "A", 12)), 9)
		time.Sleep(11 * time.Second)
		for _, files := range [][]*archived{{first, second}, {second, first}} {
			r := watching(Config{}, pod("back", "a", "A", 30), pod("same", "a", "A", 12))
			if !r.restore(files[0]) || !r.restore(files[1]) || r.restore(files[0]) {
				t.Error("each file must add time once")
			}
			expect(t, "log", r.NodeLog("a", nil), "[0,9)[20,29)[40,41) back: A@0 B@20 A@40 early: A@0 end@20 late: A@20 end@40 same: A@0")
			checkSizes(t, r)
		}
	})
}

func TestRestoreAfterAStaleList(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		stale := []Change{pod("changed", "a", "A", 1), pod("deleted", "a", "A", 2)}
		changes := []Change{pod("changed", "a", "B", 3), deleted(pod("deleted", "", "", 4))}
		old := watching(Config{}, stale...)
		time.Sleep(9 * time.Second)
		old.Record(changes[0])
		old.Record(changes[1])
		time.Sleep(time.Second)
		r := watching(Config{}, stale...)
		file := fileAfter(t, old, 1)
		r.Record(changes[0])
		r.Record(changes[1])
		r.restore(file)
		expect(t, "log", r.NodeLog("a", nil), "[0,12) changed: A@0 B@9 deleted: A@0 end@11")
	})
}

func TestPodsEndAtTheirOwnList(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		file := fileAfter(t, watching(Config{}, pod("p", "a", "Running", 1)), 9)
		time.Sleep(11 * time.Second)
		r := New(Config{})
		r.Replace(state.KindPod, nil)
		r.restore(file)
		expect(t, "before the list of Nodes", r.NodeLog("a", nil), "[20,21)")
		time.Sleep(5 * time.Second)
		r.Replace(state.KindNode, nil)
		r.restore(file)
		expect(t, "pods", r.NodeLog("a", &state.Filter{Period: always, Kinds: []state.Kind{state.KindPod}}), "[0,9)[20,26) p: Running@0 end@20")
	})
}

func TestRestoreEventsAndFailures(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		old := watching(Config{}, pod("p", "a", "Running", 1))
		old.AddEvent(state.Event{UID: "listed", Object: pod("p", "", "", 0).Ref, Last: epoch - 100})
		old.AddEvent(state.Event{UID: "secret", Object: state.Ref{Kind: "Service", Namespace: "other"}})
		time.Sleep(5 * time.Second)
		old.SetStatus(state.KindPod, Status{Failing: "timeout"})
		file := fileAfter(t, old, 4)
		time.Sleep(11 * time.Second)
		r := watching(Config{Namespaces: []string{"shop"}})
		r.restore(file)
		if onNode, others := r.NodeLog("a", nil).Events, kindLog(r, state.KindEvent).Events; len(onNode) != 1 || len(others) != 0 {
			t.Errorf("the events are %v and %v", onNode, others)
		}
		if gaps := r.Gaps(state.KindPod, always); len(gaps) != 2 || !strings.HasPrefix(showGaps(gaps), "[5,9) true") {
			t.Errorf("the gaps are %s", showGaps(gaps))
		}
	})
}

func TestRestoredTimeExpires(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		old := watching(Config{})
		old.nodeLog("deleted").floor = epoch + 5 // Its agent has all its history.
		file := fileAfter(t, old, 99)
		time.Sleep(101 * time.Second)
		r := watching(Config{})
		r.restore(file)
		r.sweep(epoch+200, 1000)
		expect(t, "empty log", r.NodeLog("deleted", nil), "[5,99)[200,201)")
		r.sweep(epoch+200, 150)
		if r.restore(file) || len(r.Nodes()) > 0 {
			t.Errorf("expired time counts as added, or the nodes %v remain", r.Nodes())
		}
	})
}

// TestRandomRestores compares aggregators that start and stop at random with one that has always run. They take
// over from each other, and restore files in any order.
func TestRandomRestores(t *testing.T) {
	type process struct {
		*Recorder
		file []byte
	}
	logs := func(r *Recorder) []state.Log {
		return []state.Log{r.NodeLog("a", nil), kindLog(r, state.KindPod)}
	}
	for seed := range uint64(10) {
		synctest.Test(t, func(t *testing.T) {
			id, _ := newIdentities(t)
			dice, truth, current := rand.New(rand.NewPCG(seed, 0)), watching(Config{}), map[string]Change{}
			cfg := Config{Budget: 8 << 10}
			if seed%2 == 1 {
				cfg.Budget = 8 << 20
			}
			start := func() *process {
				var listed []Change
				for _, name := range slices.Sorted(maps.Keys(current)) {
					listed = append(listed, current[name])
				}
				return &process{Recorder: watching(cfg, listed...)}
			}
			var running []*process
			var files []*archived
			for step := range uint64(150) {
				time.Sleep(2 * time.Second)
				name := fmt.Sprint("p", dice.IntN(5))
				c := pod(name, []string{"", "a"}[dice.IntN(2)], fmt.Sprint(dice.IntN(2)), 10*step+10)
				c.UID = fmt.Sprint(step)
				if before, exists := current[name]; exists {
					c.UID, c.Object.Pod.Node = before.UID, max(c.Object.Pod.Node, before.Object.Pod.Node)
				}
				current[name] = c
				if dice.IntN(6) == 0 {
					c.Object = nil
					delete(current, name)
				}
				truth.Record(c)
				for _, p := range running {
					p.Record(c)
				}
				if len(running) < 3 && dice.IntN(6) == 0 {
					running = append(running, start())
					if len(running) > 1 && dice.IntN(2) == 0 {
						newHandover(running[len(running)-1].Recorder, running[0].Recorder).Run(t.Context())
					}
				}
				running = slices.DeleteFunc(running, func(*process) bool { return dice.IntN(8) == 0 })
				for _, p := range running {
					switch action := dice.IntN(6); {
					case action < 2:
						p.file = extend(t, id, p.file, p.Recorder)
						files = append(files, decoded(t, id, p.file))
					case action < 4 && len(files) > 0:
						added := p.restore(files[dice.IntN(len(files))])
						if added {
							p.file = nil
						}
					}
					for i, l := range logs(p.Recorder) {
						compareStates(t, fmt.Sprintf("seed %d, step %d", seed, step), l, logs(truth)[i])
					}
					checkSizes(t, p.Recorder)
				}
			}
			cfg.Budget = 0
			last := start()
			for _, i := range dice.Perm(len(files)) {
				last.restore(files[i])
				if want := state.Union(files[i].logs[logName{Node: "a"}]...).Watched; !logs(last.Recorder)[0].Watched.Contains(want) {
					t.Fatalf("seed %d: %v was not restored", seed, want)
				}
			}
			for i, l := range logs(last.Recorder) {
				compareStates(t, fmt.Sprint("seed ", seed), l, logs(truth)[i])
			}
		})
	}
}

// compareStates is like compare, for pods that return to a phase.
func compareStates(t *testing.T, what string, got, want state.Log) {
	t.Helper()
	states := func(l state.Log) map[string]period.Set {
		all := map[string]period.Set{}
		for _, h := range l.Histories {
			for p, o := range h.States() {
				if key, watched := h.UID+" "+o.Pod.Phase, got.Watched.Within(p); watched != nil {
					all[key] = all[key].Union(watched)
				}
			}
		}
		return all
	}
	if err := got.Validate(); err != nil || !reflect.DeepEqual(states(got), states(want)) {
		t.Fatalf("%s: %v\n got %s\nwant %s", what, err, show(got), show(want))
	}
}
