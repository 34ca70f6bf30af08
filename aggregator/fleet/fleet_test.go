package fleet

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/goleak"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet/agents"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet/fanout"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet/fleettest"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet/snapshot"
	"github.com/rollcall-metrics/rollcall/pkg/chunk"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/peer/states"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/testing/labelledtest"
	"github.com/rollcall-metrics/rollcall/pkg/wire"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

var anonymous = query.Policy{Anonymous: true}

type nodes []string

func (n nodes) Nodes() []string { return n }

func (nodes) Unsupported() []coverage.Unsupported { return nil }

// partly is nodes, and some that cannot run the agent.
type partly struct {
	nodes
	unsupported []coverage.Unsupported
}

func (p partly) Unsupported() []coverage.Unsupported { return p.unsupported }

// fakeAgents note who is asked.
type fakeAgents struct {
	mu    sync.Mutex
	asked []string
}

func (f *fakeAgents) Select(_ context.Context, node string, _ model.Query, _ func(int) bool) (query.Reply, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.asked = append(f.asked, node)
	return query.Reply{Node: node}, nil
}

func (f *fakeAgents) Sum(ctx context.Context, node string, _ model.Query, _ func(int) bool, each func([]byte) error) (query.SampleGaps, error) {
	_, _ = f.Select(ctx, node, model.Query{}, nil)
	return query.SampleGaps{}, each([]byte(node))
}

func (f *fakeAgents) States(ctx context.Context, node string, q *states.Query, _ agents.Tail, _ func(int) bool, each func([]byte) error) (agents.StatesReply, error) {
	_, _ = f.Select(ctx, node, model.Query{}, nil)
	return agents.StatesReply{Watched: period.Of(q.Period)}, each([]byte("{}"))
}

func (*fakeAgents) Latest(_ context.Context, _ string, q wire.Latest, _ func(int) bool) (agents.Latest, error) {
	own := chunk.NewBuilder(chunk.Header{Block: model.BlockOf(q.To), Resolution: 15 * time.Second})
	if err := own.Append(q.To, []model.Sample{{}}); err != nil {
		return agents.Latest{}, err
	}
	return agents.Latest{Resolution: 15 * time.Second, Chunks: [][]byte{own.AppendChunk(nil)}}, nil
}

func (*fakeAgents) Probe(context.Context, string) error { return nil }

func (*fakeAgents) Incarnation(string) agents.Incarnation { return agents.Incarnation{} }

func newFleet(t *testing.T, expected Expected, joined bool, f *fanout.Fanout, a interface {
	Agents
	snapshot.Agents
},
) *Fleet {
	s := snapshot.New(15*time.Second, a, f, expected, prometheus.NewRegistry())
	t.Cleanup(s.Close)
	return &Fleet{Expected: expected, Joined: func() bool { return joined }, Fanout: f, Inventory: fleettest.NewInventory(), Via: always(a), Snapshot: s}
}

// always returns a [Fleet.Via] that ignores the read plan.
func always(a Agents) func(agents.ReadPlan) Agents { return func(agents.ReadPlan) Agents { return a } }

func TestFleetAsks(t *testing.T) {
	cases := map[string]struct {
		expected nodes
		joined   bool
		node     string
		want     []string
		code     query.Code // of the error, "" for none
	}{
		"everyone":                {nodes{"a", "b"}, true, "", []string{"a", "b"}, ""},
		"one":                     {nodes{"a", "b"}, true, "b", []string{"b"}, ""},
		"an unknown node":         {nodes{"a", "b"}, true, "c", nil, query.NotFound},
		"expected but alone":      {nodes{"a", "b"}, false, "", []string{"a", "b"}, ""},
		"nobody known yet":        {nil, false, "", nil, query.Unavailable},
		"nobody there, and known": {nil, true, "", nil, ""},
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			a := &fakeAgents{}
			f := fanout.New(fanout.Config{}, a, prometheus.NewRegistry())
			answer, err := newFleet(t, c.expected, c.joined, f, a).Scoped(anonymous).Select(t.Context(), query.Request{Node: c.node, Timeout: time.Minute})
			if err == nil {
				defer answer.Close()
			}
			slices.Sort(a.asked)
			var e *query.Error
			if errors.As(err, &e); (e == nil) != (c.code == "") || (e != nil && e.Code != c.code) {
				t.Fatalf("error %v", err)
			}
			if !slices.Equal(a.asked, c.want) {
				t.Errorf("asked %v, want %v", a.asked, c.want)
			}
		})
	}
}

func TestFleetTellsOfUnsupportedNodes(t *testing.T) {
	some := partly{nodes{"a"}, []coverage.Unsupported{{Node: "win-1", Reason: "no Linux"}}}
	a := &fakeAgents{}
	f := fanout.New(fanout.Config{}, a, prometheus.NewRegistry())
	fleet := newFleet(t, some, true, f, a).Scoped(anonymous)
	tags := map[string]string{}
	for name, c := range map[string]struct {
		q    query.Request
		told bool
	}{
		"all nodes":          {query.Request{}, true},
		"all nodes, latest":  {query.Request{Latest: true}, true},
		"all pods":           {query.Request{Query: model.Query{Pods: true}}, true},
		"all pods, latest":   {query.Request{Query: model.Query{Pods: true}, Latest: true}, true},
		"a namespace":        {query.Request{Query: model.Query{Pods: true, Namespace: "shop"}}, false},
		"a namespace, later": {query.Request{Query: model.Query{Pods: true, Namespace: "shop"}, Latest: true}, false},
		"a node":             {query.Request{Node: "a"}, false},
		"a node, latest":     {query.Request{Node: "a", Latest: true}, false},
	} {
		c.q.Timeout = time.Minute
		answer, err := fleet.Select(t.Context(), c.q)
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		answer.Close()
		tags[name] = answer.Tag
		cov := &answer.Coverage
		if told := len(cov.Unsupported) == 1; told != c.told || !cov.WholeExceptSampleGaps() || cov.Expected > 1 {
			t.Errorf("%s: %+v", name, cov)
		}
	}
	if tags["all nodes, latest"] == tags["a node, latest"] || !strings.HasPrefix(tags["all nodes, latest"], tags["a node, latest"]) {
		t.Errorf("tags %q", tags)
	}
	_, err := fleet.Select(t.Context(), query.Request{Node: "win-1", Timeout: time.Minute})
	var e *query.Error
	if !errors.As(err, &e) || e.Code != query.NotFound || e.Message != `node "win-1" cannot run the agent: no Linux` {
		t.Errorf("error %v", err)
	}
}

const nodeMemory, podMemory = "node_memory_working_set_bytes", "pod_memory_working_set_bytes"

func TestSummaryNodes(t *testing.T) {
	for name, c := range map[string]struct {
		op     eval.Operation
		served []string
		asked  string
	}{
		"all nodes":               {labelledtest.OfSummary(nodeMemory, 0), nil, "a b c"},
		"some nodes":              {labelledtest.OfSummary(nodeMemory, 0, model.OneOf("instance", []string{"a", "c"})), nil, "a c"},
		"a namespace not served":  {labelledtest.OfSummary(podMemory, 0, model.Equal("namespace", "shop")), []string{"batch"}, ""},
		"all served namespaces":   {labelledtest.OfSummary(podMemory, 0), []string{"batch"}, "a b c"},
		"nodes have no namespace": {labelledtest.OfSummary(nodeMemory, 0), []string{"batch"}, "a b c"},
	} {
		t.Run(name, func(t *testing.T) {
			f, a := seriesFleet(t, "a", "b", "c")
			_, err := f.Scoped(query.Policy{Anonymous: true, Namespaces: c.served}).Series(t.Context(), []*eval.Merger{eval.NewMerger(c.op, 10)}, time.Minute)
			slices.Sort(a.asked)
			if got := strings.Join(a.asked, " "); err != nil || got != c.asked {
				t.Errorf("requests to %q, %v; want %q", got, err, c.asked)
			}
		})
	}
}

// Each node gets one request, with the operations that select it.
func TestSeveralOperations(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		mergers := []*eval.Merger{eval.NewMerger(counting("node", "a"), 10), eval.NewMerger(counting("node", "b"), 10), eval.NewMerger(counting(), 10)}
		f, a := seriesFleet(t, "a", "b", "c")
		outcomes, err := f.Scoped(anonymous).Series(t.Context(), mergers, time.Minute)
		slices.Sort(a.asked)
		if err != nil || !slices.Equal(a.asked, []string{"a", "b", "c"}) {
			t.Fatalf("requests to %v, error %v", a.asked, err)
		}
		for i, n := range []int{1, 1, 3} {
			if got := counted(mergers[i]); got != float64(3*n) || outcomes[i].Coverage.Expected != n {
				t.Errorf("operation %d: %v series, coverage %+v; want %d nodes", i, got, outcomes[i].Coverage, n)
			}
		}
	})
}

func TestSum(t *testing.T) {
	for name, c := range map[string]struct {
		namespace string
		served    []string
		told      string // of which nodes
		code      query.Code
	}{
		"all":                    {"", nil, "a b c", ""},
		"all served":             {"", []string{"shop"}, "a b c", ""},
		"one that is not served": {"batch", []string{"shop"}, "", query.NotFound},
	} {
		t.Run(name, func(t *testing.T) {
			a := &fakeAgents{}
			f := newFleet(t, nodes{"a", "b", "c"}, true, fanout.New(fanout.Config{}, a, prometheus.NewRegistry()), a)
			var told []string
			covered, err := f.Scoped(query.Policy{Anonymous: true, Namespaces: c.served}).Sum(t.Context(), query.Request{Query: model.Query{Pods: true, Namespace: c.namespace, To: 900}, Timeout: time.Minute}, func(b []byte) error {
				told = append(told, string(b))
				return nil
			})
			var e *query.Error
			if errors.As(err, &e); (err != nil) != (c.code != "") || (e != nil && e.Code != c.code) {
				t.Fatal(err)
			}
			slices.Sort(told)
			if got := strings.Join(told, " "); got != c.told || !covered.WholeExceptSampleGaps() {
				t.Errorf("told of %s, %+v", got, covered)
			}
		})
	}
}
