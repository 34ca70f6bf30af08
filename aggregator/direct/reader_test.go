package direct

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/rollcall-metrics/rollcall/pkg/kubelet"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/process/broadcast"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

// A cluster has one node with an agent, and unsupported ones. Kubelets whose name begins with "hang" hang.
type cluster struct {
	mu               sync.Mutex
	agents, without  []string
	inFlight, closed atomic.Int64
	changes          broadcast.Signal
}

func (c *cluster) Nodes() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.agents
}

func (c *cluster) wanted() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.without
}

func (c *cluster) set(agents, without []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.agents, c.without = agents, without
	c.changes.Notify()
}

func (c *cluster) Unsupported() (all []coverage.Unsupported) {
	for _, name := range c.wanted() {
		all = append(all, coverage.Unsupported{Node: name, Reason: "it runs Windows"})
	}
	return all
}

type fakeKubelet struct {
	*cluster
	node string
}

func (fakeKubelet) Reuse([]byte) {}
func (k fakeKubelet) Close()     { k.closed.Add(1) }

func (k fakeKubelet) Fetch(ctx context.Context, form kubelet.Form) (kubelet.Response, error) {
	k.inFlight.Add(1)
	defer k.inFlight.Add(-1)
	if strings.HasPrefix(k.node, "hang") {
		<-ctx.Done()
		return kubelet.Response{}, ctx.Err()
	}
	var s model.Sample
	s.Set(model.Measured, uint64(time.Now().Unix()))
	s.Set(model.WorkingSet, 1<<30)
	resp := kubelet.Response{Form: form, Scrape: model.Scrape{Groups: []model.PodSamples{{Samples: []model.Sample{s}}}}}
	if k.node == "flawed" {
		resp.Skipped = []string{"pod shop/cart: pod skipped"}
	}
	return resp, nil
}

func start(t *testing.T, cfg Config, created int64, without ...string) (*Reader, *cluster) {
	t.Helper()
	c := &cluster{agents: []string{"linux"}, without: without}
	cfg.Nodes, cfg.Kubelet = c.wanted, func(node string) (Kubelet, error) { return fakeKubelet{c, node}, nil }
	env := Env{Resolution: 15 * time.Second, Agents: c, NodesChanged: c.changes.Changed, Created: func(string) int64 { return created }, Patience: 5 * time.Second}
	r := New(cfg, env, slog.New(slog.DiscardHandler), prometheus.NewRegistry())
	if r.Ready() == nil {
		t.Error("ready before any kubelet was read")
	}
	var running sync.WaitGroup
	running.Go(func() { r.Run(t.Context()) })
	t.Cleanup(running.Wait)
	time.Sleep(time.Second)
	return r, c
}

func TestNodeGainsAgent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, c := start(t, Config{MaxNodes: 1}, time.Now().Unix()-20, "a", "z")
		if u := r.Unsupported(); !slices.Equal(r.Nodes(), []string{"a", "linux"}) || len(u) != 1 || !strings.HasPrefix(u[0].Reason, "it runs Windows; ") {
			t.Errorf("nodes %v, unsupported %v", r.Nodes(), u)
		}
		if err := r.Ready(); err != nil || len(r.Unkept("a")) > 0 {
			t.Errorf("a new node lacks %v; ready: %v", r.Unkept("a"), err)
		}
		c.set([]string{"a", "linux"}, []string{"z"})
		if !slices.Equal(r.Nodes(), []string{"a", "linux"}) {
			t.Errorf("during the switch: %v", r.Nodes())
		}
		time.Sleep(time.Second)
		if !slices.Equal(r.Nodes(), []string{"a", "linux", "z"}) || len(r.Unsupported()) > 0 || r.Handler("a") != nil || c.closed.Load() != 1 || len(r.Unkept("a")) != 1 {
			t.Errorf("nodes %v, unsupported %v, %d closed, unkept %v", r.Nodes(), r.Unsupported(), c.closed.Load(), r.Unkept("a"))
		}
	})
}

func TestSkippedPartsAreReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, _ := start(t, Config{}, 0, "flawed", "well")
		if nodes := r.Status().Nodes; len(nodes[0].Skipped) != 1 || len(nodes[1].Skipped) != 0 {
			t.Errorf("got %+v, want a note for the first node only", nodes)
		}
	})
}

func TestMaxBytes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, _ := start(t, Config{Retention: 24 * time.Hour, MaxBytes: 1500}, 0, "a")
		time.Sleep(3 * time.Hour)
		kept := time.Since(time.Unix(r.Unkept("a").Bounds().To, 0))
		if r.bytes() > 1500 || kept < 15*time.Minute || kept > 2*time.Hour {
			t.Errorf("%d bytes for %v", r.bytes(), kept)
		}
	})
}

func TestHangingKubelets(t *testing.T) {
	for _, maxSlow := range []int{10, 500} {
		synctest.Test(t, func(t *testing.T) {
			var names []string
			for i := range 100 {
				names = append(names, fmt.Sprintf("hang-%03d", i))
			}
			r, c := start(t, Config{MaxSlow: maxSlow}, 0, append(names, "well")...)
			time.Sleep(time.Minute)
			for range 60 {
				time.Sleep(time.Second)
				if n := c.inFlight.Load(); n > int64(DefaultConcurrency+maxSlow) {
					t.Fatalf("%d requests in flight", n)
				}
				if s := r.Status(); maxSlow > len(names) && (s.Failing != len(names) || s.Nodes[len(names)].Error != "" || len(s.Problems) != 1) {
					t.Fatalf("%d failing; %+v", s.Failing, s.Nodes[len(names)])
				}
			}
		})
	}
}
