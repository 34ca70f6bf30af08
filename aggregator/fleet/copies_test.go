package fleet

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/rollcall-metrics/rollcall/aggregator/copies/inventory"
	"github.com/rollcall-metrics/rollcall/aggregator/copies/register"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet/agents"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet/fanout"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

// A holding is a fleet of the agents a and b. They hold copies of departed nodes, which sampled
// during the last hour.
type holding struct {
	*Fleet
	hour period.Period
	view *inventory.View
	// fault may return an error for a request, before its record is delivered.
	fault func(ctx context.Context, agent, node string) error

	mu            sync.Mutex
	requests      []string // node@agent
	running, most int
}

func newHolding(t *testing.T, holders map[string][]string) *holding {
	now := time.Now().Unix()
	h := &holding{hour: period.Period{From: now - 3600, To: now - 600}, fault: func(context.Context, string, string) error { return nil }}
	a := &fakeAgents{}
	fan := fanout.New(fanout.Config{}, a, prometheus.NewRegistry())
	t.Cleanup(fan.Close)
	h.Fleet = newFleet(t, nodes{"a", "b"}, true, fan, a)
	h.Resolution, h.Inventory, h.Via = 15*time.Second, h, func(r agents.ReadPlan) Agents { return planned{a, h, r} }
	h.hold(holders)
	return h
}

// hold sets the departed nodes and their holders.
func (h *holding) hold(holders map[string][]string) {
	var entries []*register.Node
	reports := []*inventory.Agent{{Name: "a", Alive: true, At: time.Now()}, {Name: "b", Alive: true, At: time.Now()}}
	for node, names := range holders {
		periods := period.Set{h.hour}
		entries = append(entries, &register.Node{Name: node, Periods: periods})
		for _, name := range names {
			r := reports[name[0]-'a']
			r.Copies = append(r.Copies, &inventory.Copy{Node: node, Holder: name, Periods: periods, Reported: periods, Namespaces: []string{"shop"}})
		}
	}
	h.view = inventory.NewView(register.NewView(0, entries), reports...)
}

func (h *holding) View() *inventory.View { return h.view }

func (*holding) Wait(context.Context) error { return nil }

type planned struct {
	*fakeAgents
	h    *holding
	plan agents.ReadPlan
}

func (r planned) Select(ctx context.Context, node string, _ model.Query, _ func(int) bool) (query.Reply, error) {
	h, agent := r.h, r.plan.Pieces[0].Agent
	h.mu.Lock()
	h.requests = append(h.requests, node+"@"+agent)
	h.running++
	h.most = max(h.most, h.running)
	h.mu.Unlock()
	err := h.fault(ctx, agent, node)
	h.mu.Lock()
	defer h.mu.Unlock()
	h.running--
	if err != nil {
		return query.Reply{Node: node}, &agents.Error{Node: agent, Outcome: agents.Outcome(err), Err: err}
	}
	return query.Reply{Node: node, Known: agent != node}, r.plan.Check(agent, period.Set{h.hour})
}

func (r planned) Sum(ctx context.Context, node string, q model.Query, reserve func(int) bool, each func([]byte) error) (query.SampleGaps, error) {
	if _, err := r.Select(ctx, node, q, reserve); err != nil {
		return query.SampleGaps{}, err
	}
	return query.SampleGaps{}, each([]byte(node))
}

// sum returns the nodes whose records were merged. That of the node "corrupt" is rejected.
func (h *holding) sum(t *testing.T) (string, coverage.Coverage) {
	t.Helper()
	var merged []string
	c, err := h.Scoped(anonymous).Sum(t.Context(), query.Request{Query: model.Query{Pods: true, From: h.hour.From, To: h.hour.To - 1}, Timeout: 5 * time.Second}, func(b []byte) error {
		if merged = append(merged, string(b)); string(b) == "corrupt" {
			return errors.New("corrupt record")
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	slices.Sort(merged)
	return strings.Join(merged, " "), c
}

func TestFailingCopyLeavesItsHolderAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHolding(t, map[string][]string{"w": {"a", "b"}, "x": {"a", "b"}, "y": {"a"}, "z": nil})
		h.fault = func(_ context.Context, agent, node string) error {
			if agent == "a" && node != "a" {
				return errors.New("unreadable")
			}
			return nil
		}
		for range 2 {
			merged, c := h.sum(t)
			if merged != "a b w x" || c.Expected != 6 || c.Answered != 5 || c.FromCopies != 2 {
				t.Errorf("merged %s: %+v", merged, c)
			}
			if len(c.Missing) != 1 || c.Missing[0].Node != "y" || c.Missing[0].Err != "its copy on a: unreadable" {
				t.Errorf("missing %+v", c.Missing)
			}
			if want := []coverage.Absence{{Node: "z", From: h.hour.From, To: h.hour.To, Why: coverage.NoCopy}}; !slices.Equal(c.Lost, want) {
				t.Errorf("lost %+v, want %+v", c.Lost, want)
			}
		}
	})
}

func TestMergedRecordsAreNotFetchedAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		if merged, c := newHolding(t, map[string][]string{"corrupt": {"a", "b"}}).sum(t); merged != "a b corrupt" || len(c.Missing) != 1 {
			t.Errorf("merged %s: %+v", merged, c)
		}
	})
}

func TestHangingHolderCostsOneTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		holders := map[string][]string{}
		for i := range 100 {
			holders[fmt.Sprint("gone-", i)] = []string{"a", "b"}
		}
		h := newHolding(t, holders)
		h.fault = func(ctx context.Context, agent, node string) error {
			if time.Sleep(10 * time.Millisecond); agent == "a" && node != "a" {
				<-ctx.Done()
			}
			return ctx.Err()
		}
		if _, c := h.sum(t); !c.WholeExceptSampleGaps() || c.FromCopies != 100 {
			t.Errorf("%d of 100 from copies, missing %+v", c.FromCopies, c.Missing)
		}
		if h.most > 6 { // each agent's own node and two copies
			t.Errorf("%d concurrent requests", h.most)
		}
	})
}

func TestSelectFindsDepartedNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHolding(t, map[string][]string{"x": {"a"}})
		during, after := model.Query{From: h.hour.From, To: h.hour.To - 1}, model.Query{From: h.hour.To, To: h.hour.To + 60}
		pod := func(q model.Query, namespace string) model.Query {
			q.Pods, q.Namespace, q.Pod = true, namespace, "web"
			return q
		}
		for name, c := range map[string]struct {
			query.Request
			requests string
			expected int
		}{
			"all nodes":         {query.Request{Query: during}, "a@a b@b x@a", 3},
			"all nodes, later":  {query.Request{Query: after}, "a@a b@b", 2},
			"by name":           {query.Request{Query: during, Node: "x"}, "x@a", 1},
			"by name, later":    {query.Request{Query: after, Node: "x"}, "", 1},
			"a pod":             {query.Request{Query: pod(during, "shop")}, "x@a", 1},
			"a pod, later":      {query.Request{Query: pod(after, "shop")}, "x@a", 0},
			"another namespace": {query.Request{Query: pod(during, "batch")}, "", 2},
			"newest values":     {query.Request{Latest: true}, "", 2},
		} {
			h.requests, c.Timeout = nil, time.Minute
			r, err := h.Scoped(anonymous).Select(t.Context(), c.Request)
			if err != nil {
				t.Fatalf("%s: %v", name, err)
			}
			r.Close()
			slices.Sort(h.requests)
			if got := strings.Join(h.requests, " "); got != c.requests || r.Coverage.Expected != c.expected || !r.Coverage.WholeExceptSampleGaps() || c.Namespace == "shop" && !r.Known {
				t.Errorf("%s: requests %q, known %v, %+v", name, got, r.Known, r.Coverage)
			}
		}
	})
}

func TestRevision(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHolding(t, map[string][]string{"x": {"a"}})
		last := h.Scoped(anonymous).Revision()
		for _, c := range []struct {
			name    string
			holders map[string][]string
			changes bool
		}{
			{"a copy moves", map[string][]string{"x": {"b"}}, false},
			{"another node becomes known", map[string][]string{"x": {"b"}, "y": {"a"}}, true},
			{"history is lost", map[string][]string{"x": nil, "y": {"a"}}, true},
			{"it stays lost", map[string][]string{"x": nil, "y": {"b"}}, false},
		} {
			time.Sleep(time.Minute)
			h.hold(c.holders)
			now := h.Scoped(anonymous).Revision()
			if (now != last) != c.changes {
				t.Errorf("%s: revision %d after %d", c.name, now, last)
			}
			last = now
		}
	})
}

func TestLostCountsOnlyTimeWithoutACopy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHolding(t, map[string][]string{"y": {"a"}, "z": nil})
		if lost, undecided := h.Lost(h.hour); len(undecided) > 0 || len(lost) != 1 || lost["z"] != h.hour.To-h.hour.From {
			t.Errorf("lost %v, want the hour of z", lost)
		}
	})
}
