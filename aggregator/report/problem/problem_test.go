package problem

import (
	"context"
	"errors"
	"fmt"
	"math"
	"reflect"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	engine "github.com/prometheus/prometheus/promql"

	"github.com/rollcall-metrics/rollcall/aggregator/promql"
	"github.com/rollcall-metrics/rollcall/aggregator/search"
	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/peer/states"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/report/events"
	"github.com/rollcall-metrics/rollcall/pkg/report/problems"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// report summarizes a response: its problems, then what it leaves unchecked.
func report(ctx context.Context, s *Source, namespace string) string {
	list, _, err := s.Select(ctx, apiv1.ProblemRequest{Namespace: namespace, Limit: 100, Timeout: 5 * time.Second})
	if err != nil {
		return err.Error()
	}
	var parts []string
	for _, p := range list.Problems {
		parts = append(parts, strings.TrimSpace(fmt.Sprint(p.Type, " ", p.Name, " ", p.Message)))
	}
	for _, u := range list.Unchecked {
		parts = append(parts, fmt.Sprint("not ", u.Types))
	}
	return strings.Join(parts, ", ")
}

// rights implements [query.Rights].
type rights struct {
	nodes        bool
	pods, events []string
}

func (r rights) Nodes(context.Context) (bool, error) { return r.nodes, nil }

func (r rights) Pods(context.Context, string) (query.Namespaces, error) {
	return query.Namespaces{Names: r.pods}, nil
}

func (r rights) Events(context.Context, []string) (query.Namespaces, error) {
	return query.Namespaces{Names: r.events}, nil
}

func TestCallersSeeTheirOwnProblems(t *testing.T) {
	const (
		shop     = "oom_kill shop-gone, pending shop-big%s, volume_full shop-data, near_memory_limit shop-0"
		noNodes  = ", not [node_not_ready node_flapping node_missing node_hot retention]"
		noPods   = ", not [crash_loop oom_kill cannot_start pending near_memory_limit memory_leak volume_full throttled no_ready_pod pods_refused cronjob_overdue autoscaler_failing autoscaler_at_maximum]"
		together = "oom_kill shop-gone, oom_kill vault-gone, pending shop-big no room, pending vault-big no room, volume_full shop-data, " +
			"volume_full vault-data, near_memory_limit shop-0, near_memory_limit vault-0, node_hot node-0, retention node-0"
	)
	synctest.Test(t, func(t *testing.T) {
		_, s := troubled(t, 1)
		s.Shortages = func() ([]problems.Shortage, error) {
			return []problems.Shortage{{Limit: problems.SamplesDisk, Node: "node-0"}}, nil
		}
		tenant, reader := rights{pods: []string{"shop"}}, rights{pods: []string{"shop"}, events: []string{"shop"}}
		for _, tt := range []struct { // All share the cache.
			caller          *query.Caller
			namespace, want string
		}{
			{nil, "", together},
			{nil, "shop", fmt.Sprintf(shop, " no room")},
			{query.NewCaller(tenant), "", fmt.Sprintf(shop, "") + noNodes},
			{query.NewCaller(reader), "shop", fmt.Sprintf(shop, " no room")},
			{query.NewCaller(rights{nodes: true}), "", "node_hot node-0, retention node-0" + noPods},
		} {
			if got := report(query.WithCaller(t.Context(), tt.caller), s, tt.namespace); got != tt.want {
				t.Errorf("got  %s\nwant %s", got, tt.want)
			}
		}
		_, _, err := s.Select(query.WithCaller(t.Context(), query.NewCaller(tenant)), apiv1.ProblemRequest{Namespace: "vault"})
		if e, ok := errors.AsType[*query.Error](err); !ok || e.Code != query.Forbidden {
			t.Errorf("another tenant's namespace: got %v", err)
		}
	})
}

func TestRequestsSearchOnlyIfNoRoundHas(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, s := troubled(t, 3)
		requestFor := func(d time.Duration) (searches int32) {
			for range d / resolution {
				for range 5 {
					go report(t.Context(), s, "")
				}
				time.Sleep(resolution)
			}
			return c.searches.Swap(0)
		}
		if got := requestFor(2 * time.Minute); got != 2 {
			t.Errorf("got %d searches in 2 minutes without a round", got)
		}
		queries, accept := s.Search.Due(time.Now())
		accept(slices.Repeat([]promql.BatchResult{{Err: errors.New("no time")}}, len(queries)))
		if got := report(t.Context(), s, ""); !strings.HasSuffix(got, "not [volume_full], not [throttled]") {
			t.Errorf("after a failed round: got %s", got)
		}
		if got := requestFor(3 * time.Minute); got != 0 {
			t.Errorf("got %d searches after a round", got)
		}
		if got := report(t.Context(), s, ""); !strings.Contains(got, "volume_full shop-data") {
			t.Errorf("the outdated round is still used: %s", got)
		}
	})
}

// volumesAfterRound returns the part of the report that is about volumes, after a round with a result for their space.
func volumesAfterRound(ctx context.Context, s *Source, space promql.BatchResult) string {
	queries, accept := s.Search.Due(time.Now())
	results := slices.Repeat([]promql.BatchResult{resultOf(nil, coverage.Coverage{})}, len(queries))
	results[1+spaceSearch] = space // The query for throttling is the first.
	accept(results)
	parts := strings.Split(report(ctx, s, ""), ", ")
	return strings.Join(slices.DeleteFunc(parts, func(part string) bool { return !strings.Contains(part, "volume_full") }), ", ")
}

func TestSharedVolumeIsListedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, s := troubled(t, 3)
		var full engine.Vector
		for _, node := range c.nodes {
			for _, claim := range []string{"images", "videos"} {
				full = append(full, engine.Sample{Metric: labels.FromStrings("namespace", "shop", claimLabel, claim, "node", node), F: 0.05})
			}
		}
		const want = "volume_full images, volume_full videos"
		if got := volumesAfterRound(t.Context(), s, resultOf(full, coverage.Coverage{})); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}

func TestVolumesOfSilentNodeAreUnchecked(t *testing.T) {
	for age, want := range map[time.Duration]string{resolution: "", 6 * resolution: "not [volume_full]"} {
		synctest.Test(t, func(t *testing.T) {
			_, s := troubled(t, 2)
			covered := coverage.Coverage{Behind: []coverage.Missing{{Node: "node-1", Outcome: coverage.Stale, Age: age}}}
			if got := volumesAfterRound(t.Context(), s, resultOf(nil, covered)); got != want {
				t.Errorf("after %v: got %q, want %q", age, got, want)
			}
		})
	}
}

func TestInterruptedVolumesAreUnchecked(t *testing.T) {
	gap := func(p period.Period) coverage.Coverage {
		now := time.Now().Unix()
		ofAllNodes := period.Of(p, period.Period{From: now - 60, To: now})
		return coverage.Coverage{Gaps: []coverage.Missing{{Node: "node-1", Outcome: coverage.NoSamples, GapEnd: p.To}}, GapPeriods: ofAllNodes}
	}
	loss := func(p period.Period) coverage.Coverage {
		return coverage.Coverage{Lost: []coverage.Absence{{Node: "node-1", From: p.From, To: p.To}}}
	}
	const unchecked = "not [volume_full]"
	for name, tt := range map[string]struct {
		covered func(period.Period) coverage.Coverage
		ago     int64 // seconds since its end
		isFirst bool
		want    string
	}{
		"a gap until now":               {gap, 0, false, unchecked},
		"an earlier gap":                {gap, 40, false, ""},
		"a gap before the first search": {gap, 40, true, unchecked},
		"a loss until now":              {loss, 0, false, unchecked},
		"an earlier loss":               {loss, 40, false, ""},
	} {
		synctest.Test(t, func(t *testing.T) {
			_, s := troubled(t, 2)
			if !tt.isFirst {
				volumesAfterRound(t.Context(), s, resultOf(nil, coverage.Coverage{}))
				time.Sleep(searchEvery)
			}
			end := time.Now().Unix() - tt.ago
			covered := tt.covered(period.Period{From: end - 300, To: end})
			if got := volumesAfterRound(t.Context(), s, resultOf(nil, covered)); got != tt.want {
				t.Errorf("%s: got %q, want %q", name, got, tt.want)
			}
		})
	}
}

// A killCounter counts the queries for kills.
type killCounter struct {
	Fleet
	cachesEvents bool
	queries      int
}

func (f *killCounter) CachesEvents() bool { return f.cachesEvents }

func (f *killCounter) States(ctx context.Context, q states.Query, timeout time.Duration, add func(string, []byte) error) (coverage.Coverage, error) {
	if q.Events != nil && slices.Contains(q.Events.Types, events.OOMKill) {
		f.queries++
	}
	return f.Fleet.States(ctx, q, timeout, add)
}

func TestRequestsShareUncachedKills(t *testing.T) {
	for cachesEvents, want := range map[bool]int{true: 8, false: 2} {
		synctest.Test(t, func(t *testing.T) {
			_, s := troubled(t, 2)
			counter := &killCounter{Fleet: s.Fleet, cachesEvents: cachesEvents}
			s.Fleet = counter
			for range 2 * killsMaxAge / resolution {
				if got := report(t.Context(), s, ""); !strings.Contains(got, "oom_kill shop-gone") {
					t.Errorf("got %s", got)
				}
				time.Sleep(resolution)
			}
			if counter.queries != want {
				t.Errorf("with the fleet's cache %t: got %d queries, want %d", cachesEvents, counter.queries, want)
			}
		})
	}
}

func TestConcurrentChecksAreLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, s := troubled(t, 1)
		for range maxTurns {
			leave, err := s.turns.enter(t.Context(), time.Now())
			if err != nil {
				t.Fatal(err)
			}
			defer leave()
		}
		all, one := report(t.Context(), s, ""), report(t.Context(), s, "shop")
		if !strings.Contains(all, "too many requests") || !strings.Contains(one, "oom_kill") {
			t.Errorf("got %q for the cluster, and %q for a namespace", all, one)
		}
	})
}

// slowAgents makes each step that queries agents take a second.
type slowAgents struct {
	Fleet
	// turns is checked during each step.
	turns *turns
	steps int
	held  bool
}

func (a *slowAgents) wait() {
	time.Sleep(time.Second)
	a.steps++
	a.held = a.held || len(a.turns.taken) > 0
}

func (a *slowAgents) Select(ctx context.Context, q query.Request) (*query.Result, error) {
	a.wait()
	return a.Fleet.Select(ctx, q)
}

func (a *slowAgents) States(ctx context.Context, q states.Query, timeout time.Duration, add func(string, []byte) error) (coverage.Coverage, error) {
	a.wait()
	return a.Fleet.States(ctx, q, timeout, add)
}

func (a *slowAgents) Leaks(context.Context, string, func(problems.Name, string) float64, func(string) bool, time.Duration) ([]problems.Leak, string) {
	a.wait()
	return nil, ""
}

func (a *slowAgents) Findings(context.Context) problems.RequestFindings {
	a.wait()
	return problems.RequestFindings{}
}

func (a *slowAgents) Onset(context.Context, *problems.Problem, int64, time.Duration) (int64, error) {
	a.wait()
	return 0, nil
}

func TestWaitingRequestHoldsNoTurn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, s := troubled(t, 2)
		agents := &slowAgents{Fleet: s.Fleet, turns: &s.turns}
		s.Fleet = agents
		s.Leaks = agents
		s.Requests = agents
		s.Onsets = agents
		s.Search = NewSearch(search.Env{Batch: func(ctx context.Context, queries []promql.Query) []promql.BatchResult {
			agents.wait()
			return c.Batch(ctx, queries)
		}})
		_, _, err := s.Select(t.Context(), apiv1.ProblemRequest{Limit: 100, Timeout: time.Minute})
		if err != nil || agents.steps != 7 || agents.held {
			t.Errorf("got %v after %d steps; a turn was held: %t", err, agents.steps, agents.held)
		}
	})
}

func TestChecksRespectRights(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, s := troubled(t, 2)
		c.down = "node-1"
		shop := []string{"shop"}
		for _, r := range []rights{{true, shop, shop}, {true, shop, nil}, {false, shop, nil}} {
			ctx := query.WithCaller(t.Context(), query.NewCaller(r))
			list, covered, err := s.Select(ctx, apiv1.ProblemRequest{Namespace: "shop", Limit: 100, Timeout: 5 * time.Second})
			hasMessage := strings.Contains(fmt.Sprint(list), "no room")
			namesNode := strings.Contains(fmt.Sprint(covered.Missing), c.down)
			if err != nil || hasMessage != (r.events != nil) || namesNode != r.nodes {
				t.Errorf("%+v: got %v, %v and %v", r, list, covered.Missing, err)
			}
		}
	})
}

func TestMissingFactsAreNamed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, s := troubled(t, 2)
		c.down, c.fleet.Recorder, s.Allocatable = "node-1", nil, nil
		want := "node_missing node-1, volume_full shop-data, volume_full vault-data, not [crash_loop oom_kill cannot_start pending near_memory_limit memory_leak throttled], " +
			"not [node_not_ready], not [no_ready_pod], not [no_ready_pod], not [no_ready_pod], not [autoscaler_failing autoscaler_at_maximum], not [node_hot], not [volume_full]"
		if got := report(t.Context(), s, ""); got != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
	})
}

// unrestored implements [Alerts] for an aggregator that has just started.
type unrestored struct{}

func (unrestored) Problems(context.Context, string) ([]problems.Firing, *problems.Alerting, error) {
	return nil, nil, problems.ErrAlertsNotRestored
}

func TestAlertsAreUncheckedUntilRestored(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, s := troubled(t, 2)
		s.Alerts = unrestored{}
		if got := report(t.Context(), s, ""); !strings.HasSuffix(got, "not [alert]") {
			t.Errorf("got %s, want alerts to be unchecked", got)
		}
	})
}

func TestThrottling(t *testing.T) {
	throttled := func(namespace, pod string) promql.BatchResult {
		l := labels.FromStrings("namespace", namespace, "pod", pod, "container", "app")
		return resultOf(engine.Vector{{Metric: l, F: 0.8}}, coverage.Coverage{})
	}
	off := func(node string) promql.BatchResult {
		return resultOf(nil, coverage.Coverage{Expected: 3, Answered: 3, Uncollected: []coverage.Absence{{Node: node, To: math.MaxInt64, Why: "it is off"}}})
	}
	const found = "shop-1: Container app was throttled in 80 % of its CPU periods in the last 5 minutes: raise or remove its CPU limit of 200m."
	for name, tt := range map[string]struct {
		result promql.BatchResult
		want   string
	}{
		"throttled":         {result: throttled("shop", "shop-1"), want: found},
		"another namespace": {result: throttled("vault", "vault-1")},
		"a deleted pod":     {result: throttled("shop", "shop-gone")},
		"source off":        {result: off("node-1"), want: "[throttled]: the metrics of cAdvisor are missing for 1 of 2 nodes: it is off"},
		"a gap": {
			result: resultOf(nil, coverage.Coverage{Gaps: []coverage.Missing{{Node: "node-1"}}}),
			want:   "[throttled]: the metrics of cAdvisor on 1 of 2 nodes could not be read in full",
		},
		"source off elsewhere": {result: off("node-without-shop")},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c, s := troubled(t, 2)
				c.throttling = tt.result
				list, covered, err := s.Select(t.Context(), apiv1.ProblemRequest{Namespace: "shop", Limit: 100, Timeout: 5 * time.Second})
				var got strings.Builder
				for _, p := range list.Problems {
					if p.Type == problems.Throttled {
						fmt.Fprint(&got, p.Name, ": ", p.Detail)
					}
				}
				for _, u := range list.Unchecked {
					fmt.Fprint(&got, u.Types, ": ", u.Why)
				}
				if err != nil || !covered.WholeExceptSampleGaps() || got.String() != tt.want {
					t.Errorf("got %q, %v and %+v, want %q", &got, err, covered, tt.want)
				}
			})
		})
	}
}

func TestCacheSharesOnlyWholeResults(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var c cache[int]
		var calls atomic.Int32
		get := func(ctx context.Context, keep bool, timeout time.Duration) error {
			_, err := c.get(ctx, "", time.Minute, time.Now().Add(timeout), func() (int, bool) {
				calls.Add(1)
				time.Sleep(2 * time.Second)
				return 0, keep
			})
			return err
		}
		canceled, cancel := context.WithCancel(t.Context())
		cancel()
		_ = get(canceled, true, time.Minute)
		_ = get(t.Context(), false, time.Minute)
		go func() { _ = get(t.Context(), true, time.Minute) }()
		synctest.Wait()
		impatient, patient := get(t.Context(), true, time.Second), get(t.Context(), true, time.Minute)
		if calls.Load() != 3 || !errors.Is(impatient, search.ErrLate) || patient != nil {
			t.Errorf("got %d calls, %+v and %+v", calls.Load(), impatient, patient)
		}
	})
}

// BenchmarkSelect checks 5000 nodes with 150,000 pods, with the snapshot and the results of agents in place.
func BenchmarkSelect(b *testing.B) {
	c, s := newCluster(b, 5000, 15)
	c.fleet.Recorder.Replace(state.KindPod, c.pods())
	s.Allocatable = func(string) model.Resources { return model.Resources{CPU: 1e12, Memory: 1e12} }
	report(b.Context(), s, "")
	b.ReportAllocs()
	for b.Loop() {
		if got := report(b.Context(), s, ""); !slices.Contains(strings.Split(got, ", "), "near_memory_limit shop-0") {
			b.Fatal(got)
		}
	}
}

func TestChecksWithOneReasonShareAnEntry(t *testing.T) {
	var r run
	r.skip("Pods are not watched", problems.CrashLoop)
	r.skip("Nodes are not watched", problems.NodeNotReady)
	r.skip("Pods are not watched", problems.CrashLoop, problems.OOMKill)
	want := []problems.Unchecked{
		{Types: []problems.Type{problems.CrashLoop, problems.OOMKill}, Why: "Pods are not watched"},
		{Types: []problems.Type{problems.NodeNotReady}, Why: "Nodes are not watched"},
	}
	if !reflect.DeepEqual(r.unchecked, want) {
		t.Errorf("got %v, want %v", r.unchecked, want)
	}
}

func TestSourceThatIsOffOnAllNodes(t *testing.T) {
	for nodes, want := range map[int]bool{1: false, 2: true} {
		synctest.Test(t, func(t *testing.T) {
			covered := coverage.Coverage{Expected: 2, Answered: 2}
			for i := range nodes {
				covered.Uncollected = append(covered.Uncollected, coverage.Absence{Node: fmt.Sprint("node-", i), To: math.MaxInt64, Off: true, Why: "the source was off; set a value"})
			}
			c, s := troubled(t, 2)
			c.throttling = resultOf(nil, covered)
			list, _, err := s.Select(t.Context(), apiv1.ProblemRequest{Limit: 100, Timeout: 5 * time.Second})
			if err != nil {
				t.Fatal(err)
			}
			if got := slices.ContainsFunc(list.Unchecked, func(u problems.Unchecked) bool { return u.Off }); got != want {
				t.Errorf("with the source off on %d nodes, got %+v", nodes, list.Unchecked)
			}
		})
	}
}
