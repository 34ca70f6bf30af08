package fleet

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/changelog"
	"github.com/rollcall-metrics/rollcall/pkg/peer/states"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
	"github.com/rollcall-metrics/rollcall/pkg/state"
	"github.com/rollcall-metrics/rollcall/pkg/state/kubemetrics"
)

func oneOf[T any](random *rand.Rand, values ...T) T { return values[random.IntN(len(values))] }

// usually returns the first value nearly always, so that many pods differ from a healthy one in one field.
func usually[T any](random *rand.Rand, usual T, others ...T) T {
	if random.IntN(20) > 0 {
		return usual
	}
	return oneOf(random, others...)
}

// randomPod returns a version of one of 40 pods. Serials repeat, so some versions correct the previous one.
func randomPod(random *rand.Rand) changelog.Change {
	i := random.IntN(40)
	c := podChange(fmt.Sprint("team-", i%3), fmt.Sprint("pod-", i), []string{"a", "b", "c", "windows"}[i%4])
	c.UID, c.Serial = usually(random, "first", "second"), oneOf[uint64](random, 1, 1, 2)
	c.Object.Deleting = usually[int64](random, 0, 1)
	p := c.Object.Pod
	p.Phase = usually(random, "Running", "", "Pending", "Failed")
	for _, condition := range []string{"PodScheduled", "Ready"} {
		p.Conditions = append(p.Conditions, state.Condition{Type: condition, Status: usually(random, "True", "False", "Unknown"), Since: 1})
	}
	completed := &state.Termination{Reason: state.Completed, Started: 1, Finished: 2}
	killed := &state.Termination{Reason: state.OOMKilled, ExitCode: 137, Finished: 2}
	for _, role := range []state.Role{state.Main, state.Init, state.Sidecar}[:1+random.IntN(3)] {
		status := state.ContainerStatus{
			Name: "app" + string(role), Ready: usually(random, true, false), Running: random.Int64N(3), Restarts: usually[int32](random, 0, 1, 3),
			Waiting: usually(random, "", "CrashLoopBackOff"), Terminated: usually(random, nil, completed, killed), Last: usually(random, nil, completed, killed),
		}
		if role == state.Init {
			status.Terminated = usually(random, completed, nil, killed)
		}
		p.Spec.Containers = append(p.Spec.Containers, state.Container{Name: status.Name, Role: role})
		p.Containers = append(p.Containers, status)
	}
	c.Object = usually(random, c.Object, nil)
	return c
}

// randomQuery returns a query of a family within the last 90 s.
func randomQuery(random *rand.Rand, f *kubemetrics.Family) states.Query {
	selection := kubemetrics.Selection{Families: []string{f.Name}, Now: time.Now().Unix()}
	values := map[string]string{
		"namespace": "team-1", "pod": "pod-7", "container": "app", "uid": "first", "condition": oneOf(random, "true", "false"),
		"phase": oneOf(random, "Running", "Failed"), "reason": oneOf(random, state.Completed, state.OOMKilled),
	}
	for _, name := range f.Labels {
		if random.IntN(3) == 0 {
			selection.Matchers = append(selection.Matchers, labels.MustNewMatcher(oneOf(random, labels.MatchEqual, labels.MatchNotEqual), name, values[name]))
		}
	}
	if random.IntN(4) == 0 {
		op := &kubemetrics.Select{Selection: selection}
		return states.Query{Filter: op.Filter(lastSeconds(1 + random.Int64N(90))), Select: op}
	}
	at := 1000 * (selection.Now - random.Int64N(30))
	op := &kubemetrics.Aggregate{
		Selection: selection, Resolution: 15 * time.Second, Start: at, End: at, Window: time.Minute,
		Compare: aggregate.Comparison{Op: oneOf(random, "==", "!=", ">", "<"), Number: oneOf(random, 0., 1), Bool: usually(random, false, true)},
	}
	if f.Whole {
		op.Function = oneOf[aggregate.Function](random, "", "", "count_over_time", "increase")
	}
	return states.Query{Filter: op.Filter(), Aggregate: op}
}

func TestSkippingHealthyPodsChangesNoResult(t *testing.T) {
	for seed := range uint64(10) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				random := rand.New(rand.NewPCG(seed, 0))
				f, _ := watchedFleet(t, nodes{"a", "b", "c", "empty"})
				time.Sleep(2 * time.Minute)
				shortcuts := 0
				for range 10 {
					for range 8 {
						f.Recorder.Record(randomPod(random))
					}
					time.Sleep(20 * time.Second)
					for _, family := range kubemetrics.Families() {
						if q := randomQuery(random, family); q.IgnoresHealthyPods() {
							shortcuts++
							compareWithAllPods(t, f, q)
						} else if q.Name != "" && family.Kind == state.KindPod {
							compareWithAllPods(t, f, q)
						}
					}
				}
				if shortcuts < 100 {
					t.Errorf("only %d queries skipped healthy pods", shortcuts)
				}
			})
		})
	}
}

// compareWithAllPods checks the records and the coverage of a query against those of the whole logs.
func compareWithAllPods(t *testing.T, f *Fleet, q states.Query) {
	t.Helper()
	var got, want []string
	covered, err := f.Scoped(anonymous).States(t.Context(), q, time.Minute, func(_ string, record []byte) error {
		got = append(got, string(record))
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	for _, node := range f.Recorder.Nodes() {
		err := q.Run(&state.Source{Log: f.Recorder.NodeLog(node, &q.Filter)}, func(record []byte) error {
			want = append(want, string(record))
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	if !slices.Equal(got, want) {
		t.Fatalf("%+v %+v: got %q, want %q", q.Select, q.Aggregate, got, want)
	}
	_, wantCovered, err := namesIn(t.Context(), f.Scoped(anonymous), q.Filter)
	if err != nil || !reflect.DeepEqual(covered, wantCovered) {
		t.Fatalf("%+v: coverage %+v, want %+v; error %v", q.Filter, covered, wantCovered, err)
	}
}
