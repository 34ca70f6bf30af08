package fleet

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/rollcall-metrics/rollcall/aggregator/changelog"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet/fanout"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet/fleettest"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/peer/states"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// rights implements [query.Rights].
type rights struct {
	nodes bool
	pods  query.Namespaces
}

func (r rights) Nodes(context.Context) (bool, error) { return r.nodes, nil }

func (r rights) Pods(context.Context, string) (query.Namespaces, error) { return r.pods, nil }

func (r rights) Events(context.Context, []string) (query.Namespaces, error) { return r.pods, nil }

func podChange(namespace, name, node string) changelog.Change {
	return changelog.Change{
		Ref:     state.Ref{Kind: state.KindPod, Namespace: namespace, Name: name},
		Version: state.Version{Object: &state.Object{Pod: &state.Pod{Node: node, Spec: &state.PodSpec{}}}},
	}
}

// watchedFleet returns a fleet that has just listed its objects. The node "windows" has no agent.
func watchedFleet(t testing.TB, expected nodes, pods ...changelog.Change) (*Fleet, *fakeAgents) {
	a := &fakeAgents{}
	fan := fanout.New(fanout.Config{}, a, prometheus.NewRegistry())
	t.Cleanup(fan.Close)
	f := &Fleet{Expected: expected, Joined: func() bool { return true }, Fanout: fan, Inventory: fleettest.NewInventory(), Via: always(a)}
	f.Recorder = changelog.New(changelog.Config{})
	var all []changelog.Change
	for _, name := range append(slices.Clone(expected), "windows") {
		all = append(all, changelog.Change{Ref: state.Ref{Kind: state.KindNode, Name: name}, Version: state.Version{Object: &state.Object{Node: &state.Node{}}}})
	}
	f.Recorder.Replace(state.KindNode, all)
	f.Recorder.Replace(state.KindPod, pods)
	f.Recorder.Replace(state.KindEvent, nil)
	return f, a
}

// namesIn returns the objects and events that a query of whole logs selects, each with its log's node.
func namesIn(ctx context.Context, s *Scoped, f state.Filter) (string, coverage.Coverage, error) {
	var names []string
	covered, err := s.States(ctx, states.Query{Filter: f, Whole: true}, time.Minute, func(node string, record []byte) error {
		var log state.Log
		err := json.Unmarshal(record, &log)
		for _, h := range log.Histories {
			names = append(names, h.Name+"@"+node)
		}
		for _, e := range log.Events {
			names = append(names, e.Reason+"@"+node)
		}
		return err
	})
	slices.Sort(names)
	return strings.Join(names, " "), covered, err
}

func lastSeconds(n int64) period.Period {
	return period.Period{From: time.Now().Unix() + 1 - n, To: time.Now().Unix() + 1}
}

func TestStatesWithinTheScope(t *testing.T) {
	shop, everywhere := query.Namespaces{Names: []string{"shop"}, Hidden: 1}, query.Namespaces{All: true}
	for name, c := range map[string]struct {
		rights           rights
		namespace, where string
		want             string
		code             query.Code
	}{
		"all rights":                {rights: rights{true, everywhere}, want: "BackOff@b Rebooted@a a@a b@b cart@a pending@ safe@b till@windows windows@windows"},
		"one node":                  {rights: rights{true, everywhere}, where: `node="b"`, want: "BackOff@b b@b safe@b"},
		"tenant":                    {rights: rights{false, shop}, want: "cart@a pending@ till@windows"},
		"tenant and one node":       {rights: rights{false, shop}, where: `node="a"`, want: "cart@a"},
		"tenant who may see nodes":  {rights: rights{true, shop}, want: "Rebooted@a a@a b@b cart@a pending@ till@windows windows@windows"},
		"all pods but no nodes":     {rights: rights{false, everywhere}, want: "BackOff@b cart@a pending@ safe@b till@windows"},
		"only nodes":                {rights: rights{nodes: true}, want: "Rebooted@a a@a b@b windows@windows"},
		"no rights":                 {},
		"selector outside of scope": {rights: rights{true, shop}, where: `namespace="vault"`},
		"another's namespace":       {rights: rights{true, shop}, namespace: "vault", code: query.Forbidden},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f, a := watchedFleet(t, nodes{"a", "b"},
					podChange("shop", "cart", "a"), podChange("shop", "till", "windows"), podChange("shop", "pending", ""), podChange("vault", "safe", "b"))
				f.Recorder.AddEvent(state.Event{UID: "1", Reason: "Rebooted", Object: state.Ref{Kind: state.KindNode, Name: "a"}})
				f.Recorder.AddEvent(state.Event{UID: "2", Reason: "BackOff", Object: podChange("vault", "safe", "b").Ref})
				where, _ := model.ParseSelector(c.where)
				got, covered, err := namesIn(query.WithCaller(t.Context(), query.NewCaller(c.rights)), f.Scoped(query.Policy{}), state.Filter{
					Period: lastSeconds(1), Kinds: []state.Kind{state.KindPod, state.KindNode, state.KindEvent}, Namespace: c.namespace, Where: where,
				})
				if e, ok := errors.AsType[*query.Error](err); ok && e.Code == c.code {
					return
				}
				if err != nil || c.code != "" || got != c.want || !covered.WholeExceptSampleGaps() || len(a.asked) > 0 {
					t.Errorf("got %q, want %q; coverage %+v, requests to %v, error %v", got, c.want, covered, a.asked, err)
				}
				if !c.rights.nodes && len(covered.Nodes) > 0 {
					t.Errorf("the coverage names %v", covered.Nodes)
				}
			})
		})
	}
}

func TestTenantReadsItsOwnNamespace(t *testing.T) {
	shop := query.Namespaces{Names: []string{"shop"}, Hidden: 1}
	for name, c := range map[string]struct {
		rights              rights
		object, where, want string
	}{
		"nodes":           {rights: rights{nodes: true}, want: "shop@ vault@"},
		"all pods":        {rights: rights{pods: query.Namespaces{All: true}}, want: "shop@ vault@"},
		"tenant":          {rights: rights{pods: shop}, want: "shop@"},
		"its own name":    {rights: rights{pods: shop}, object: "shop", want: "shop@"},
		"another name":    {rights: rights{pods: shop}, object: "vault"},
		"another pattern": {rights: rights{pods: shop}, where: `pod=~"v.*"`},
		"no rights":       {},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f, _ := watchedFleet(t, nodes{"a"})
				var all []changelog.Change
				for _, namespace := range []string{"shop", "vault"} {
					object := &state.Object{Resource: &state.Resource{}}
					all = append(all, changelog.Change{Ref: state.Ref{Kind: state.KindNamespace, Name: namespace}, Version: state.Version{Object: object}})
				}
				f.Recorder.Replace(state.KindNamespace, all)
				where, _ := model.ParseSelector(c.where)
				filter := state.Filter{Period: lastSeconds(1), Kinds: []state.Kind{state.KindNamespace}, Name: c.object, Where: where}
				got, _, err := namesIn(query.WithCaller(t.Context(), query.NewCaller(c.rights)), f.Scoped(query.Policy{}), filter)
				if got != c.want || (err != nil) != (c.object == "vault") {
					t.Errorf("got %q and %v, want %q", got, err, c.want)
				}
			})
		})
	}
}

// onlyOn implements [PodLocations] for namespaces that have run on one node.
type onlyOn string

func (node onlyOn) RuleOut(nodes map[string]int64, _ func(string) bool) { delete(nodes, string(node)) }

func (onlyOn) KnownSince(int64) bool { return true }

func TestStatesOfThePastAreReadAtAgents(t *testing.T) {
	for namespace, want := range map[string]string{"": "a b c", "shop": "a b"} {
		synctest.Test(t, func(t *testing.T) {
			f, a := watchedFleet(t, nodes{"a", "b", "c"}, podChange("shop", "cart", "a"))
			f.PodLocations = onlyOn("b")
			where, _ := model.ParseSelector(`node!="windows"`)
			_, covered, err := namesIn(t.Context(), f.Scoped(anonymous), state.Filter{Period: lastSeconds(600), Kinds: []state.Kind{state.KindPod}, Namespace: namespace, Where: where})
			if slices.Sort(a.asked); err != nil || strings.Join(a.asked, " ") != want || !covered.WholeExceptSampleGaps() {
				t.Errorf("namespace %q: requests to %v, want %s; coverage %+v, error %v", namespace, a.asked, want, covered, err)
			}
		})
	}
}

func TestStatesReportTheGapsOfWatches(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, _ := watchedFleet(t, nodes{"a"}, podChange("shop", "cart", "a"))
		began := time.Now().Unix()
		f.Recorder.SetStatus(state.KindJob, changelog.Status{Unwatched: "forbidden"})
		time.Sleep(time.Minute)
		f.Recorder.SetStatus(state.KindPod, changelog.Status{Failing: "refused"})
		time.Sleep(time.Minute)
		names, covered, err := namesIn(t.Context(), f.Scoped(anonymous), state.Filter{Period: lastSeconds(100), Kinds: []state.Kind{state.KindPod, state.KindJob}})
		lastWord := func(text string) string { return text[strings.LastIndex(text, " ")+1:] }
		var got []string
		for _, u := range covered.Unwatched {
			got = append(got, fmt.Sprintf("%s %d-%d %s", u.Subject(), u.From-began, u.To-began, lastWord(u.Why)))
		}
		if want := []string{"kind Job 21-121 forbidden", "kind Pod 60-121 " + lastWord(coverage.WhyWatchFailed)}; err != nil || names != "cart@a" || !slices.Equal(got, want) {
			t.Errorf("got %s with %q, want %q; error %v", names, got, want, err)
		}
	})
}

func TestStatesReportDroppedChangesAfterTheLastSample(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h, pod := newHolding(t, map[string][]string{"x": nil}), podChange("shop", "cart", "x")
		h.Recorder = changelog.New(changelog.Config{Budget: 1})
		h.Recorder.ReplaceAt(state.KindPod, h.hour.From, []changelog.Change{pod})
		h.Recorder.Record(changelog.Change{Ref: pod.Ref})
		_, covered, err := namesIn(t.Context(), h.Scoped(anonymous), state.Filter{Period: lastSeconds(100), Kinds: []state.Kind{state.KindPod}})
		if err != nil || len(covered.Unwatched) != 1 || covered.Unwatched[0].Node != "x" {
			t.Errorf("coverage %+v, error %v", covered, err)
		}
	})
}

// The register is as young as the aggregator, which has taken over an hour of history and has had to drop some.
func TestStatesReportDroppedChangesBeforeTheRegister(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		now := time.Now().Unix()
		f, _ := watchedFleet(t, nodes{"a"})
		f.Recorder = changelog.New(changelog.Config{Budget: 1})
		pod := podChange("shop", "cart", "windows")
		f.Recorder.ReplaceAt(state.KindNode, now-3600, nil)
		f.Recorder.ReplaceAt(state.KindPod, now-3600, []changelog.Change{pod})
		f.Recorder.Record(changelog.Change{Ref: pod.Ref, Version: state.Version{At: now - 600}})

		_, covered, err := namesIn(t.Context(), f.Scoped(anonymous), state.Filter{Period: lastSeconds(1800), Kinds: []state.Kind{state.KindPod}})
		if err != nil || len(covered.Unwatched) != 1 {
			t.Fatalf("coverage %+v, error %v", covered, err)
		}
		if got := covered.Unwatched[0]; got.Node != "windows" || got.From != now-1799 || got.To != now-599 {
			t.Errorf("got %+v, want the node's time up to %d", got, now-599)
		}
	})
}

// BenchmarkStatesOfThePresent selects one of 500 namespaces on 5000 nodes with 30 pods each.
func BenchmarkStatesOfThePresent(b *testing.B) {
	var names nodes
	var pods []changelog.Change
	for i := range 5000 {
		names = append(names, fmt.Sprintf("node-%04d", i))
		for j := range 30 {
			pods = append(pods, podChange(fmt.Sprint("team-", len(pods)%500), fmt.Sprint("pod-", i, "-", j), names[i]))
		}
	}
	f, a := watchedFleet(b, names, pods...)
	for b.Loop() {
		_, covered, err := namesIn(b.Context(), f.Scoped(anonymous), state.Filter{Period: lastSeconds(1), Kinds: []state.Kind{state.KindPod}, Namespace: "team-7"})
		if err != nil || covered.Answered != 300 || len(a.asked) > 0 {
			b.Fatal(covered.Answered, len(a.asked), err)
		}
	}
}
