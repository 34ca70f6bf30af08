package fleet

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet/agents"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet/batch"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet/fanout"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/wire"
)

// fussyAgents take 100 ms. On node-0, they reject any request for the pod "poison".
type fussyAgents struct{ *fakeAgents }

func (f fussyAgents) Series(ctx context.Context, node string, r *eval.Request, tail agents.Tail, reserve func(int) bool, each agents.RecordsFunc) (agents.SeriesReply, error) {
	time.Sleep(100 * time.Millisecond)
	for _, o := range r.Operations {
		if node == "node-0" && o.Matchers.Required("pod") == "poison" {
			return agents.SeriesReply{}, errors.New("the query needs too much memory")
		}
	}
	return f.fakeAgents.Series(ctx, node, r, tail, reserve, each)
}

// A panel is one query of a dashboard.
type panel struct {
	matchers []string
	// namespaces are those that the caller may see, or nil for all.
	namespaces []string
	limit      int
	// cancelAfter is 0 unless the caller leaves.
	cancelAfter time.Duration
	want        string
}

func (p *panel) run(t *testing.T, f *Fleet) {
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
	defer cancel()
	if p.cancelAfter > 0 {
		time.AfterFunc(p.cancelAfter, cancel)
	}
	m := eval.NewMerger(counting(p.matchers...), p.limit)
	outcomes, err := f.Scoped(query.Policy{Anonymous: true, Namespaces: p.namespaces}).Series(Coalesced(ctx), []*eval.Merger{m}, 5*time.Second)
	got := "failed"
	if err == nil {
		got = fmt.Sprintf("%v from %d nodes", counted(m), outcomes[0].Coverage.Answered)
	}
	if got != p.want {
		t.Errorf("%+v: got %s, %v", p, got, err)
	}
}

func numberedNodes(count int) (names []string) {
	for i := range count {
		names = append(names, fmt.Sprint("node-", i))
	}
	slices.Sort(names)
	return names
}

func TestConcurrentQueriesShareRequests(t *testing.T) {
	const size = 70
	for name, other := range map[string]panel{
		"an equal query":      {limit: 1, want: "210 from 70 nodes"},
		"another scope":       {namespaces: []string{"shop"}, limit: 1, want: "140 from 70 nodes"},
		"too large a result":  {want: "failed"},
		"a caller who leaves": {limit: 1, cancelAfter: 50 * time.Millisecond, want: "0 from 0 nodes"},
		"a query that fails":  {matchers: []string{"pod", "poison"}, limit: 1, want: "0 from 69 nodes"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f, a := seriesFleet(t, numberedNodes(size)...)
				f.Via = always(fussyAgents{a})
				var loading sync.WaitGroup
				loading.Go(func() { other.run(t, f) })
				synctest.Wait()
				(&panel{limit: 1, want: "210 from 70 nodes"}).run(t, f)
				loading.Wait()
				if len(a.asked) != size {
					t.Errorf("%d nodes have served %d requests", size, len(a.asked))
				}
			})
		})
	}
}

// Each request takes 100 ms.
func TestOnlyOverlappingQueriesWaitLonger(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const size = 70
		f, a := seriesFleet(t, numberedNodes(size)...)
		f.Via = always(fussyAgents{a})
		p := &panel{limit: 1, want: "210 from 70 nodes"}
		wantShortWaits := func() {
			t.Helper()
			for range 2 {
				began := time.Now()
				p.run(t, f)
				if got := time.Since(began) - 100*time.Millisecond; got != size*coalescingPerNode {
					t.Errorf("a single query has waited for %v", got)
				}
			}
		}
		wantShortWaits()

		a.asked = nil
		var loading sync.WaitGroup
		for range 5 {
			loading.Go(func() { p.run(t, f) })
			time.Sleep(12 * time.Millisecond)
		}
		loading.Wait()
		if len(a.asked) != 2*size { // The first query overlaps no other when it is sent.
			t.Errorf("%d nodes have served %d requests", size, len(a.asked))
		}

		time.Sleep(burstLength)
		wantShortWaits()
	})
}

// wantCountsInBatch runs three equal queries as a batch, and expects a result from each node.
func wantCountsInBatch(t *testing.T, f *Fleet, size int) {
	t.Helper()
	rule := batch.Query{Run: func(ctx context.Context) {
		m := eval.NewMerger(counting(), 1)
		outcomes, err := f.Scoped(anonymous).Series(ctx, []*eval.Merger{m}, time.Minute)
		if err != nil || outcomes[0].Coverage.Answered != size || int(counted(m)) != 3*size {
			t.Errorf("got %v series, %v; want three from each of %d nodes", counted(m), err, size)
		}
	}}
	batch.Run(t.Context(), []batch.Query{rule, rule, rule})
}

// serialFleet returns a fleet that sends one request at a time.
func serialFleet(t *testing.T, size int) (*Fleet, *fakeAgents) {
	f, a := seriesFleet(t, numberedNodes(size)...)
	fan := fanout.New(fanout.Config{InFlight: 1}, a, prometheus.NewRegistry())
	t.Cleanup(fan.Close)
	f.Fanout = fan
	return f, a
}

func TestRoundWithoutEnoughTimeIsContinued(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const size = 300 // 30 s
		f, a := serialFleet(t, size)
		f.Via = always(fussyAgents{a})
		wantCountsInBatch(t, f, size)
		if len(a.asked) > size+1 { // The end of the first round interrupts one.
			t.Errorf("%d nodes have served %d requests", size, len(a.asked))
		}
	})
}

// A stalledAgent is the agent of node-0, whose first request lasts until it is canceled. It counts its requests.
type stalledAgent struct {
	*fakeAgents
	requests atomic.Int64
}

func (s *stalledAgent) Series(ctx context.Context, node string, r *eval.Request, tail agents.Tail, reserve func(int) bool, each agents.RecordsFunc) (agents.SeriesReply, error) {
	if node == "node-0" && s.requests.Add(1) == 1 {
		<-ctx.Done()
		return agents.SeriesReply{}, &agents.Error{Node: node, Outcome: coverage.Timeout, Err: ctx.Err()}
	}
	return s.fakeAgents.Series(ctx, node, r, tail, reserve, each)
}

func TestRoundThatInterruptsItsLastRequestIsContinued(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const size = 3
		f, a := seriesFleet(t, numberedNodes(size)...)
		fan := fanout.New(fanout.Config{NodeTimeout: time.Minute}, a, prometheus.NewRegistry())
		t.Cleanup(fan.Close)
		f.Fanout = fan
		stalled := &stalledAgent{fakeAgents: a}
		f.Via = always(stalled)
		wantCountsInBatch(t, f, size)
		if got := stalled.requests.Load(); got != 2 {
			t.Errorf("node-0 has received %d requests, want 2", got)
		}
	})
}

// deferringAgents defer the first operation of each shared request, and count those requests.
type deferringAgents struct {
	*fakeAgents
	shared int
}

func (d *deferringAgents) Series(ctx context.Context, node string, r *eval.Request, tail agents.Tail, reserve func(int) bool, each agents.RecordsFunc) (agents.SeriesReply, error) {
	reply, err := d.fakeAgents.Series(ctx, node, r, tail, reserve, each)
	if r.Shared {
		d.shared++
		reply.Deferred = []int{0}
	}
	return reply, err
}

func TestOperationThatNodesDeferLeavesTheRound(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const size = 70
		f, a := serialFleet(t, size)
		deferring := &deferringAgents{fakeAgents: a}
		f.Via = always(deferring)
		wantCountsInBatch(t, f, size)
		if deferring.shared != leastDeferrals {
			t.Errorf("%d nodes have deferred it, want %d", deferring.shared, leastDeferrals)
		}
	})
}

// overloadedAgents have no time for the operations whose pod begins with "slow", unless those are repeated with more time. They never
// have time for "slow-endless". They record the pods of each request.
type overloadedAgents struct {
	*fakeAgents
	requests *sync.Map // a []string by node
}

func (o overloadedAgents) Series(ctx context.Context, node string, r *eval.Request, tail agents.Tail, reserve func(int) bool, each agents.RecordsFunc) (agents.SeriesReply, error) {
	reply, err := o.fakeAgents.Series(ctx, node, r, tail, reserve, each)
	var pods []string
	for i := range r.Operations {
		pod := r.Operations[i].Matchers.Required("pod")
		pods = append(pods, pod)
		lacksTime := pod == "slow-endless" || (strings.HasPrefix(pod, "slow") && i >= r.Repeated)
		if r.Shared && lacksTime {
			reply.Deferred = append(reply.Deferred, i)
		}
	}
	reply.Slow = reply.Deferred
	if r.Repeated > 0 && slices.Contains(pods[:r.Repeated], "slow-endless") {
		time.Sleep(time.Second)
	}
	earlier, _ := o.requests.LoadOrStore(node, []string(nil))
	o.requests.Store(node, append(earlier.([]string), strings.Join(pods, " ")))
	return reply, err
}

func TestSlowOperationsShareOneFurtherRequest(t *testing.T) {
	type rule struct {
		tenant, pod string
		// isMissing is set if its result must lack all nodes, and waits if it must wait for "slow-endless".
		isMissing, waits bool
	}
	for name, rules := range map[string][]rule{
		"trusted rules":          {{pod: "quick"}, {pod: "slow-1"}, {pod: "slow-2"}, {pod: "slow-3"}},
		"a tenant's rules":       {{pod: "quick"}, {"shop", "slow-1", false, true}, {"shop", "slow-endless", true, true}},
		"both, the tenant first": {{"shop", "slow-endless", true, false}, {pod: "slow-1"}, {pod: "slow-2"}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				const size = 70 // enough to withdraw operations
				f, a := seriesFleet(t, numberedNodes(size)...)
				overloaded := overloadedAgents{a, new(sync.Map)}
				f.Via = always(overloaded)
				began := time.Now()
				var queries []batch.Query
				for _, r := range rules {
					queries = append(queries, batch.Query{Tenant: r.tenant, Run: func(ctx context.Context) {
						outcomes, err := f.Scoped(anonymous).Series(ctx, []*eval.Merger{eval.NewMerger(counting("pod", r.pod), 1)}, time.Minute)
						if err != nil {
							t.Errorf("%+v: %v", r, err)
							return
						}
						c, want := outcomes[0].Coverage, 0
						if r.isMissing {
							want = size
						}
						if len(c.Missing) != want || c.Answered != size-want || (time.Since(began) > 0) != r.waits {
							t.Errorf("%+v: %d nodes have responded after %v, and %d are missing", r, c.Answered, time.Since(began), len(c.Missing))
						}
					}})
				}
				batch.Run(t.Context(), queries)
				for node, requests := range overloaded.requests.Range {
					if len(requests.([]string)) > 2 {
						t.Errorf("%s has received %q", node, requests)
					}
				}
			})
		})
	}
}

// Each rule runs its second operation after its first. The trusted rule does not wait for the tenant, whose second operations
// therefore miss the second round.
func TestDelayedTenantStaysWithinTwiceTheRequests(t *testing.T) {
	const usual = 2
	type rule struct {
		tenant, pods string
		// missing is the number of nodes that the second result must lack.
		missing int
	}
	for name, rules := range map[string][]rule{
		"slow again":          {{"shop", "slow-1 slow-2", 2}, {"shop", "slow-endless slow-3", 2}, {"", "quick quick", 0}},
		"quick in the second": {{"shop", "slow-1 quick", 0}, {"shop", "slow-endless quick", 0}, {"", "quick quick", 0}},
		"no round is missed":  {{"shop", "slow-1 slow-2", 0}, {"shop", "slow-endless slow-3", 0}},
		"no spare request":    {{"shop", "slow-1 quick", 2}, {"shop", "slow-endless quick", 2}, {"", "quick slow-4", 0}, {"", "quick slow-5", 0}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f, a := seriesFleet(t, "node-0", "node-1")
				overloaded := overloadedAgents{a, new(sync.Map)}
				f.Via = always(exhaustedAgents{overloaded})
				var queries []batch.Query
				for _, r := range rules {
					queries = append(queries, batch.Query{Tenant: r.tenant, Run: func(ctx context.Context) {
						var last coverage.Coverage
						for _, pod := range strings.Fields(r.pods) {
							outcomes, err := f.Scoped(anonymous).Series(ctx, []*eval.Merger{eval.NewMerger(counting("pod", pod), 1)}, time.Minute)
							if err != nil {
								t.Errorf("%+v: %v", r, err)
								return
							}
							last = outcomes[0].Coverage
						}
						if len(last.Missing) != r.missing || last.Answered != 2-r.missing {
							t.Errorf("%+v: the second result has the coverage %+v", r, last)
						}
					}})
				}
				batch.Run(t.Context(), queries)
				for node, requests := range overloaded.requests.Range {
					if len(requests.([]string)) > 2*usual {
						t.Errorf("%s has received %q", node, requests)
					}
				}
			})
		})
	}
}

// exhaustedAgents are [overloadedAgents] that take all the time of a repeated request.
type exhaustedAgents struct{ overloadedAgents }

func (e exhaustedAgents) Series(ctx context.Context, node string, r *eval.Request, tail agents.Tail, reserve func(int) bool, each agents.RecordsFunc) (agents.SeriesReply, error) {
	const step = 500 * time.Millisecond
	for began := time.Now(); time.Since(began) < r.RepeatedFor; time.Sleep(step) {
		reserve(wire.ProgressBytes)
	}
	if err := ctx.Err(); err != nil {
		return agents.SeriesReply{}, &agents.Error{Node: node, Outcome: coverage.Timeout, Err: err}
	}
	return e.overloadedAgents.Series(ctx, node, r, tail, reserve, each)
}

func TestRepeatedRequestEndsInTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, a := seriesFleet(t, "node-0")
		f.Via = always(exhaustedAgents{overloadedAgents{a, new(sync.Map)}})
		var queries []batch.Query
		for _, pod := range []string{"slow-1", "slow-2"} {
			queries = append(queries, batch.Query{Run: func(ctx context.Context) {
				outcomes, err := f.Scoped(anonymous).Series(ctx, []*eval.Merger{eval.NewMerger(counting("pod", pod), 1)}, time.Minute)
				if err != nil || !outcomes[0].Coverage.AllResponded() {
					t.Errorf("%s: got %+v and the error %v", pod, outcomes, err)
				}
			}})
		}
		batch.Run(t.Context(), queries)
	})
}

func TestOperationsAreLimitedForEachNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, a := seriesFleet(t, "node-0", "node-1")
		var queries []batch.Query
		// The first query goes to both nodes. node-0 gets a full request, and node-1 a hundred operations.
		for i := range eval.MaxOperations + 99 {
			matchers := []string{"pod", fmt.Sprint("web-", i)}
			if i > 0 {
				matchers = append(matchers, "node", fmt.Sprint("node-", i/eval.MaxOperations))
			}
			queries = append(queries, batch.Query{Run: func(ctx context.Context) {
				if _, err := f.Scoped(anonymous).Series(ctx, []*eval.Merger{eval.NewMerger(counting(matchers...), 1)}, time.Minute); err != nil {
					t.Error(err)
				}
			}})
		}
		for extra, want := range []int{2, 3} { // Another operation for node-0 no longer fits.
			a.asked = nil
			batch.Run(t.Context(), append(slices.Clip(queries), queries[1:1+extra]...))
			if len(a.asked) != want {
				t.Errorf("with %d further operations, the nodes have served %d requests, want %d", extra, len(a.asked), want)
			}
		}
	})
}
