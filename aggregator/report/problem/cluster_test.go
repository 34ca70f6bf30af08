package problem

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/prometheus/model/labels"
	engine "github.com/prometheus/prometheus/promql"

	"github.com/rollcall-metrics/rollcall/aggregator/changelog"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet/agents"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet/fanout"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet/fleettest"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet/snapshot"
	"github.com/rollcall-metrics/rollcall/aggregator/promql"
	"github.com/rollcall-metrics/rollcall/aggregator/search"
	"github.com/rollcall-metrics/rollcall/pkg/chunk"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/peer/states"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/report/health"
	"github.com/rollcall-metrics/rollcall/pkg/state"
	"github.com/rollcall-metrics/rollcall/pkg/wire"
)

const resolution = 15 * time.Second

var namespaces = []string{"shop", "vault"}

// A cluster stands in for the agents. Only node-0, its first pods and its volumes are nearly full.
type cluster struct {
	fleet.Agents // the operations that are not used
	fleet        *fleet.Fleet
	nodes        []string
	index        map[string]int
	each         int // pods per node and namespace
	down         string
	throttling   promql.BatchResult
	searches     atomic.Int32
}

func newCluster(t testing.TB, nodes, each int) (*cluster, *Source) {
	c, reg := &cluster{each: each, index: map[string]int{}, throttling: resultOf(nil, coverage.Coverage{})}, prometheus.NewRegistry()
	var objects []changelog.Change
	for i := range nodes {
		name := fmt.Sprintf("node-%0*d", len(fmt.Sprint(nodes-1)), i)
		c.nodes, c.index[name] = append(c.nodes, name), i
		objects = append(objects, changelog.Change{Ref: state.Ref{Kind: state.KindNode, Name: name}, Version: state.Version{Object: &state.Object{Node: &state.Node{}}}})
	}
	fan := fanout.New(fanout.Config{}, c, reg)
	t.Cleanup(fan.Close)
	newest := snapshot.New(resolution, c, fan, c, reg)
	t.Cleanup(newest.Close)
	c.fleet = &fleet.Fleet{
		Expected: c, Joined: func() bool { return true }, Fanout: fan, Snapshot: newest, Resolution: resolution,
		Inventory: fleettest.NewInventory(), Via: func(agents.ReadPlan) fleet.Agents { return c }, Recorder: changelog.New(changelog.Config{}),
	}
	c.fleet.Recorder.Replace(state.KindNode, objects)
	for _, kind := range append(health.Kinds(), state.KindAutoscaler) {
		c.fleet.Recorder.Replace(kind, nil)
	}
	return c, &Source{
		Fleet: c.fleet.Scoped(query.Policy{Anonymous: true}), Search: NewSearch(search.Env{Batch: c.Batch, Resolution: resolution}), Resolution: resolution,
		Allocatable: func(string) model.Resources { return model.Resources{CPU: 100, Memory: 100} },
	}
}

// troubled returns a cluster in which each namespace also has a pending pod, and a deleted one that was killed.
func troubled(t *testing.T, nodes int) (*cluster, *Source) {
	c, s := newCluster(t, nodes, 1)
	r := c.fleet.Recorder
	r.Replace(state.KindPod, c.pods())
	r.Replace(state.KindEvent, nil)
	time.Sleep(2 * time.Hour)
	now := time.Now().Unix()
	for _, namespace := range namespaces {
		big, gone := pod(namespace, "big", ""), pod(namespace, "gone", "node-0")
		big.Object.Pod.Phase = "Pending"
		gone.Object.Pod.Containers = []state.ContainerStatus{{Name: "app", Last: &state.Termination{Reason: state.OOMKilled, Finished: now}}}
		r.Record(big)
		r.Record(gone)
		r.Record(changelog.Change{Ref: gone.Ref})
		r.AddEvent(state.Event{UID: namespace, Object: big.Ref, Reason: "FailedScheduling", Message: "no room", First: now, Last: now, Count: 1})
	}
	time.Sleep(10 * time.Minute)
	return c, s
}

func pod(namespace, suffix, node string) changelog.Change {
	app := state.Container{Name: "app", Resources: state.Resources{Limits: state.Amounts{{Resource: "cpu", Value: 0.2}, {Resource: "memory", Value: 100}}}}
	return changelog.Change{
		Ref:     state.Ref{Kind: state.KindPod, Namespace: namespace, Name: namespace + "-" + suffix, UID: namespace + suffix},
		Version: state.Version{Object: &state.Object{Pod: &state.Pod{Node: node, Phase: "Running", Spec: &state.PodSpec{Containers: []state.Container{app}}}}},
	}
}

func (c *cluster) pods() (all []changelog.Change) {
	for _, node := range c.nodes {
		all = append(all, c.podsOn(node)...)
	}
	return all
}

func (c *cluster) podsOn(node string) (all []changelog.Change) {
	for _, namespace := range namespaces {
		for i := range c.each {
			all = append(all, pod(namespace, fmt.Sprint(c.index[node]*c.each+i), node))
		}
	}
	return all
}

// sample returns a chunk in which 95 of 100 are used on the first node, and 50 on the others.
func (c *cluster) sample(node string, slot int64, of model.PodRef, container string) []byte {
	used := uint64(50)
	if c.index[node] == 0 {
		used = 95
	}
	s := model.Sample{Name: container}
	s.Set(model.WorkingSet, used)
	b := chunk.NewBuilder(chunk.Header{Pod: of, Block: model.BlockOf(slot), Resolution: resolution})
	if err := b.Append(slot, []model.Sample{s}); err != nil {
		panic(err)
	}
	return b.AppendChunk(nil)
}

func (c *cluster) Nodes() []string                     { return c.nodes }
func (*cluster) Unsupported() []coverage.Unsupported   { return nil }
func (*cluster) Incarnation(string) agents.Incarnation { return agents.Incarnation{} }

func (c *cluster) Probe(_ context.Context, node string) error {
	if node == c.down {
		return &agents.Error{Node: node, Outcome: coverage.Refused, Err: errors.New("down")}
	}
	return nil
}

func (c *cluster) Latest(ctx context.Context, node string, q wire.Latest, _ func(int) bool) (agents.Latest, error) {
	l := agents.Latest{Resolution: resolution, Retention: time.Hour, Chunks: [][]byte{c.sample(node, q.To, model.PodRef{}, "")}}
	for _, p := range c.podsOn(node) {
		l.Chunks = append(l.Chunks, c.sample(node, q.To, model.PodRef{Namespace: p.Namespace, Name: p.Name, UID: p.UID}, "app"))
	}
	return l, c.Probe(ctx, node)
}

// States serves an agent that has stored nothing.
func (c *cluster) States(_ context.Context, node string, q *states.Query, tail agents.Tail, _ func(int) bool, each func([]byte) error) (agents.StatesReply, error) {
	log := tail(true).Log
	source := state.Source{Node: node, Log: log.Select(&q.Filter)}
	return agents.StatesReply{Watched: source.Log.Watched}, q.Run(&source, each)
}

// Batch returns the results of a search.
func (c *cluster) Batch(_ context.Context, queries []promql.Query) []promql.BatchResult {
	c.searches.Add(1)
	var covered coverage.Coverage
	if c.down != "" {
		covered.Missing = []coverage.Missing{{Node: c.down}}
	}
	volumes := func(value float64) promql.BatchResult {
		var all engine.Vector
		for _, namespace := range namespaces {
			all = append(all, engine.Sample{Metric: labels.FromStrings("namespace", namespace, claimLabel, namespace+"-data", "node", c.nodes[0]), F: value})
		}
		return resultOf(all, covered)
	}
	ofVolumes := []promql.BatchResult{spaceSearch: volumes(0.05), availableSearch: volumes(5), inodesSearch: resultOf(nil, covered), measuredSearch: volumes(100)}
	return append([]promql.BatchResult{c.throttling}, ofVolumes...)[:len(queries)]
}

func resultOf(series engine.Vector, covered coverage.Coverage) promql.BatchResult {
	return promql.BatchResult{Result: &promql.Result{Value: series, Coverage: covered}}
}
