package app_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/spf13/pflag"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/endpoints/request"
	"k8s.io/apiserver/pkg/registry/rest"
	"k8s.io/metrics/pkg/apis/metrics/v1beta1"

	"github.com/rollcall-metrics/rollcall/aggregator/api/metricsapi"
	"github.com/rollcall-metrics/rollcall/aggregator/app"
	"github.com/rollcall-metrics/rollcall/aggregator/direct"
	"github.com/rollcall-metrics/rollcall/aggregator/kube/pods"
	"github.com/rollcall-metrics/rollcall/pkg/kubelet"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/process/broadcast"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

// An agentless is a standalone aggregator and its cluster. Each node uses two cores and 4 GiB, and
// has a pod with a quarter of a core and 64 MiB. Its name selects the behaviour of its kubelet.
type agentless struct {
	t       *testing.T
	nodes   atomic.Pointer[[]string]
	changes broadcast.Signal
	down    atomic.Bool  // all kubelets fail
	lag     atomic.Int64 // the age of measurements, in seconds
	api     http.Handler
	storage map[string]rest.Storage
}

func startAgentless(t *testing.T, nodes ...string) *agentless {
	t.Helper()
	c := &agentless{t: t}
	c.nodes.Store(&nodes)
	cfg := app.Config{Cluster: c, Standalone: true}
	cfg.AddFlags(pflag.NewFlagSet("", pflag.ContinueOnError))
	cfg.Name, cfg.Listen = "alone", ""
	a, err := app.New(t.Context(), cfg, "test", slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	var running sync.WaitGroup
	running.Go(func() {
		if err := a.Run(t.Context()); err != nil {
			t.Error(err)
		}
	})
	t.Cleanup(running.Wait)
	c.api = a.Handler()
	return c
}

func (*agentless) AddFlags(*pflag.FlagSet)                     {}
func (*agentless) Validate(*app.Config) error                  { return nil }
func (*agentless) Reason(string) string                        { return "" }
func (*agentless) Labels(string) (metricsapi.NodeLabels, bool) { return nil, false }
func (*agentless) Synced() error                               { return nil }
func (*agentless) All(string) iter.Seq[*pods.Pod]              { return slices.Values([]*pods.Pod(nil)) }

func (*agentless) Get(namespace, name string) (*pods.Pod, bool) {
	return &pods.Pod{Namespace: namespace, Name: name, UID: "uid", Node: strings.TrimPrefix(name, "on-"), Containers: "app"}, true
}

func (*agentless) KnownSince(int64) bool { return true }

// RuleOut implements [fleet.PodLocations]. The namespace shop runs on all nodes, and batch has run on the node b.
func (*agentless) RuleOut(nodes map[string]int64, matches func(string) bool) {
	if matches("shop") {
		clear(nodes)
	}
	if matches("batch") {
		delete(nodes, "b")
	}
}

func (c *agentless) Connect(app.Env) (app.Connection, error) {
	return app.Connection{
		Direct: &direct.Config{
			Nodes:    func() []string { return *c.nodes.Load() },
			Kubelet:  func(node string) (direct.Kubelet, error) { return fakeKubelet{c, node}, nil },
			MaxNodes: 5,
		},
		NodesChanged: c.changes.Changed,
		PodLocations: c,
		Services: func(_ context.Context, b app.Backend) (app.Services, error) {
			c.storage = metricsapi.Storage(&metricsapi.Fleet{Snapshot: b.Snapshot, Nodes: c, Pods: c, Joined: b.InFleet}, prometheus.NewRegistry())
			return app.Services{}, nil
		},
	}, nil
}

type fakeKubelet struct {
	*agentless
	node string
}

func (fakeKubelet) Reuse([]byte) {}
func (fakeKubelet) Close()       {}

func (k fakeKubelet) Fetch(ctx context.Context, form kubelet.Form) (kubelet.Response, error) {
	latency := 300 * time.Millisecond
	switch {
	case k.node == "failing" || k.down.Load():
		return kubelet.Response{}, errors.New("connection refused")
	case k.node == "hanging", k.node == "windows" && form == kubelet.Full:
		latency = time.Hour
	case k.node == "slow":
		latency = 4 * time.Second
	}
	select {
	case <-ctx.Done():
		return kubelet.Response{}, ctx.Err()
	case <-time.After(latency):
	}
	const start = 946_000_000
	at := uint64(time.Now().Unix() - k.lag.Load())
	sample := func(name string, cpu, memory uint64) model.Sample {
		s := model.Sample{Name: name, Start: start}
		s.Set(model.Measured, at)
		s.Set(model.CPU, cpu)
		s.Set(model.CPUTotal, cpu*(at-start))
		s.Set(model.WorkingSet, memory)
		if name == "" {
			s.Set(model.NetworkRxErrors, 7654321)
		}
		return s
	}
	var volume model.Sample
	volume.Set(model.FSUsed, 12345)
	volumes := []model.PodSamples{{Pod: model.PodRef{Namespace: "shop", Name: "data-" + k.node}, Samples: []model.Sample{volume}}}
	groups := []model.PodSamples{
		{Samples: []model.Sample{sample("", 2e9, 4<<30)}},
		{Pod: model.PodRef{Namespace: "shop", Name: "on-" + k.node, UID: "uid"}, Samples: []model.Sample{sample("", 25e7, 64<<20), sample("app", 25e7, 64<<20)}},
	}
	if strings.HasPrefix(k.node, "virtual") { // the client gives such a node only a time
		groups[0].Samples[0] = model.Sample{}
		groups[0].Samples[0].Set(model.Measured, at)
	}
	if k.node == "virtual-idle" {
		groups, volumes = groups[:1], nil
	}
	return kubelet.Response{Form: form, Scrape: model.Scrape{Groups: groups, Volumes: volumes}}, nil
}

func TestVirtualKubeletsAreNotMissing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startAgentless(t, "virtual", "virtual-idle")
		time.Sleep(3 * time.Minute)
		const complete = `"complete":true`
		c.expect("/api/v1/node?latest=true", complete, `"answered":2`)
		c.expect("/api/v1/node?window=2m", complete, `"answered":2`)
		c.expect("/api/v1/pod/shop/on-virtual?window=2m", complete, "67108864")
		c.expect("/api/v1/query?query=min(up)", `"1"]}]}}`)
		if _, err := c.resource("pods", "on-virtual"); err != nil {
			t.Error(err)
		}
		if _, err := c.resource("nodes", "virtual"); err == nil || !strings.Contains(err.Error(), "reports no usage") {
			t.Errorf("a node without values: %v", err)
		}
	})
}

// expect checks that the response to a request contains some texts, and returns its coverage.
func (c *agentless) expect(path string, want ...string) (covered struct {
	Complete    bool
	Missing     []struct{ Node, Error string }
	Lost        []coverage.Absence
	Unsupported []coverage.Unsupported
},
) {
	c.t.Helper()
	w := httptest.NewRecorder()
	c.api.ServeHTTP(w, httptest.NewRequestWithContext(c.t.Context(), http.MethodGet, path, nil))
	for _, text := range want {
		if !strings.Contains(w.Body.String(), text) {
			c.t.Errorf("%s lacks %s: %d %.1200s", path, text, w.Code, w.Body)
		}
	}
	var body struct{ Coverage json.RawMessage }
	if json.Unmarshal(w.Body.Bytes(), &body) == nil && body.Coverage != nil {
		if err := json.Unmarshal(body.Coverage, &covered); err != nil {
			c.t.Fatal(err)
		}
	}
	return covered
}

func (c *agentless) resource(kind, name string) (runtime.Object, error) {
	return c.storage[kind].(rest.Getter).Get(request.WithNamespace(c.t.Context(), "shop"), name, nil)
}

func TestAgentlessNodesInEveryProtocol(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startAgentless(t, "a", "b")
		time.Sleep(17 * time.Minute) // into the second block
		const complete = `"complete":true`
		c.expect("/api/v1/node?latest=true", complete, `"a"`, `"b"`, "4294967296")
		c.expect("/api/v1/node?window=15m", complete, `"a"`, `"b"`, "4294967296")
		c.expect("/api/v1/pod/shop/on-a?window=15m&step=5m", complete, "67108864")
		c.expect("/api/v1/namespace?window=15m", complete, "134217728")
		c.expect("/api/v1/top/pods?window=15m", `"on-a"`, `"on-b"`, "67108864")
		c.expect(`/api/v1/query?query=sum(rate(container_cpu_usage_seconds_total{container="app"}[10m]))`, `"0.5"]}]}}`)
		c.expect(`/api/v1/query?query=container_memory_working_set_bytes{pod="on-b",container="app"}`, `"67108864"]}]}}`)
		c.expect("/api/v1/query?query=sum(kubelet_volume_stats_used_bytes)", `"24690"]}]}}`)
		c.expect("/api/v1/node?window=17m&metrics=networkRxErrors", "7654321")
		w := httptest.NewRecorder()
		c.api.ServeHTTP(w, httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/api/v1/node?window=1h", nil))
		if strings.Contains(w.Body.String(), "7654321") {
			t.Error("a query has an extended metric that it does not name")
		}
		c.expect("/api/v1/query?query=min(up)", `"1"]}]}}`)
		c.expect("/api/v1/dashboard/nodes/a/metrics/cpu/usage_rate", `"value":2000`)
		c.expect("/api/v1/dashboard/namespaces/shop/pod-list/on-a/metrics/memory/usage", `"value":67108864`)
		list, err := c.storage["nodes"].(rest.Lister).List(t.Context(), nil)
		if err != nil {
			t.Fatal(err)
		}
		if items := list.(*v1beta1.NodeMetricsList).Items; len(items) != 2 || items[1].Usage.Cpu().MilliValue() != 2000 || items[1].Usage.Memory().Value() != 4<<30 {
			t.Errorf("metrics.k8s.io has the nodes %v", items)
		}
		pod, err := c.resource("pods", "on-a")
		if err != nil || pod.(*v1beta1.PodMetrics).Containers[0].Usage.Cpu().MilliValue() != 250 {
			t.Errorf("metrics.k8s.io has the pod %v: %v", pod, err)
		}
	})
}

func TestAgentlessHistoryIsShort(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now().Unix()
		c := startAgentless(t, "a", "b")
		check := func(path string, want ...coverage.Absence) {
			t.Helper()
			if got := c.expect(path); !slices.Equal(got.Lost, want) || got.Complete != (len(want) == 0) || len(got.Missing) > 0 {
				t.Errorf("%s: got %+v, want lost %v", path, got, want)
			}
		}
		unkept := func(node string, from, to int64) coverage.Absence {
			return coverage.Absence{Node: node, From: began + from, To: began + to, Why: coverage.NoAgent}
		}
		span := func(from, to int64) string { return fmt.Sprintf("?start=%d&end=%d", began+from, began+to) }
		time.Sleep(time.Minute)
		check("/api/v1/node" + span(-600, 30))
		c.expect("/api/v1/node"+span(-600, 30), `"knownSince"`)
		c.expect("/strict/api/v1/query?query=count_over_time(node_memory_working_set_bytes[1h])", `"success"`, `"infos"`)
		time.Sleep(34 * time.Minute)
		check("/api/v1/node?window=15m")
		check("/api/v1/node/a"+span(0, 2000), unkept("a", 0, 900))
		// The pod index does not cover that time.
		check("/api/v1/pod/shop/ended"+span(0, 600), unkept("a", 0, 601), unkept("b", 0, 601))
		check("/api/v1/pod/batch/ended"+span(0, 600), unkept("b", 0, 601))
		c.expect("/api/v1/query?query=count_over_time(node_memory_working_set_bytes[1h])", "lacks earlier samples of 2 of 2 nodes")

		c.nodes.Store(&[]string{"a"})
		c.changes.Notify()
		time.Sleep(5 * time.Minute)
		check("/api/v1/node"+span(1800, 2300), unkept("b", 1800, 2100))
		check("/api/v1/node/b"+span(1800, 2300), unkept("b", 1800, 2100))
		check("/api/v1/node?window=2m")
		check("/api/v1/node?latest=true")
	})
}

// Whatever its clock, a node is in the result of PromQL or in a warning.
func TestAgentlessClocks(t *testing.T) {
	queries := []string{
		"node_memory_working_set_bytes", "sum(node_memory_working_set_bytes)", `container_memory_working_set_bytes{namespace="shop",container="app"}`,
		"sum(rate(node_cpu_usage_seconds_total[1m]))", "min(up)",
	}
	for lag, usable := range map[int64]bool{-200: false, -90: false, -20: true, 0: true, 25: true, 50: false, 90: false, 200: false} {
		synctest.Test(t, func(t *testing.T) {
			c := startAgentless(t, "a")
			c.lag.Store(lag)
			time.Sleep(3 * time.Minute)
			check := func(usable bool, at time.Time) {
				t.Helper()
				for _, query := range queries {
					w := httptest.NewRecorder()
					path := fmt.Sprintf("/strict/api/v1/query?time=%d&query=%s", at.Unix(), query)
					c.api.ServeHTTP(w, httptest.NewRequestWithContext(t.Context(), http.MethodGet, path, nil))
					hasValue := w.Code == http.StatusOK && strings.Contains(w.Body.String(), `"value"`)
					isNamed := strings.Contains(w.Body.String(), "(a")
					isDown := query == "min(up)" && strings.Contains(w.Body.String(), `"0"]`)
					if usable && !hasValue || !usable && !isNamed && !isDown {
						t.Errorf("lag %d s, %s: %d %s", lag, path, w.Code, w.Body)
					}
				}
			}
			for range 5 {
				time.Sleep(4 * time.Second)
				check(usable, time.Now())
			}
			if lag > -120 && lag < 120 { // These protocols date a sample by its slot.
				c.expect("/api/v1/node?window=2m", `"complete":true`, "4294967296")
				if _, err := c.resource("nodes", "a"); err != nil {
					t.Errorf("lag %d s: %v", lag, err)
				}
			}

			past := time.Now().Add(-time.Minute)
			c.lag.Store(0)
			time.Sleep(5 * time.Minute)
			check(usable, past)
			check(true, time.Now())
		})
	}
}

// A kubelet whose measurements are 25 s old repeats one of them.
func TestAgentlessLateSlot(t *testing.T) {
	const slot = 15 * time.Second
	queries := []string{"node_memory_working_set_bytes", "sum(node_memory_working_set_bytes)", "sum(rate(node_cpu_usage_seconds_total[1m]))"}
	for name, test := range map[string]struct {
		lagAfter int64
		hasGap   bool
	}{
		"the next measurement is 30 s later": {lagAfter: 25},
		"the next measurement is 55 s later": {lagAfter: 0, hasGap: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := startAgentless(t, "a")
				check := func(at time.Time, mayRefuse bool) {
					t.Helper()
					for _, query := range queries {
						w := httptest.NewRecorder()
						path := fmt.Sprintf("/strict/api/v1/query?time=%d&query=%s", at.Unix(), query)
						c.api.ServeHTTP(w, httptest.NewRequestWithContext(t.Context(), http.MethodGet, path, nil))
						hasValue := strings.Contains(w.Body.String(), `"value"`)
						isExcused := mayRefuse && strings.Contains(w.Body.String(), "wrong_clock")
						if !hasValue && !isExcused {
							t.Fatalf("%s, %v later: %d %s", path, time.Since(at), w.Code, w.Body)
						}
					}
				}
				c.lag.Store(25)
				late := time.Now().Add(3 * time.Minute).Truncate(slot)
				time.Sleep(time.Until(late))
				for _, lag := range []int64{40, test.lagAfter, test.lagAfter, test.lagAfter} {
					c.lag.Store(lag)
					for range slot / time.Second {
						check(time.Now(), true)
						check(late.Add(-slot), false)
						time.Sleep(time.Second)
					}
				}
				for at := late; at.Before(time.Now()); at = at.Add(time.Second) {
					check(at, test.hasGap)
				}
			})
		})
	}
}

func TestAgentlessFirstValues(t *testing.T) {
	for offset := time.Duration(0); offset < 15*time.Second; offset += 1400 * time.Millisecond {
		synctest.Test(t, func(t *testing.T) {
			time.Sleep(offset)
			began := time.Now()
			c := startAgentless(t, "a", "hanging")
			c.expect("/api/v1/node?latest=true", "4294967296", "first request")
			if took := time.Since(began); took > 2*time.Second {
				t.Errorf("offset %v: the first values took %v", offset, took)
			}
			for range 20 {
				time.Sleep(time.Second)
				c.expect("/api/v1/node/a?latest=true", `"complete":true`)
			}
		})
	}
}

func TestAgentlessFaults(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startAgentless(t, "a", "failing", "hanging", "slow", "windows", "x")
		time.Sleep(2 * time.Minute)
		for range 100 {
			time.Sleep(7 * time.Second)
			began := time.Now()
			got := c.expect("/api/v1/node?latest=true")
			if len(got.Missing) != 2 || got.Missing[0].Error != "connection refused" || got.Missing[1].Node != "hanging" || time.Since(began) > 0 {
				t.Fatalf("after %v: %+v", time.Since(began), got)
			}
			if len(got.Unsupported) != 1 || got.Unsupported[0].Node != "x" || !strings.Contains(got.Unsupported[0].Reason, "5 nodes") {
				t.Fatalf("unsupported: %+v", got.Unsupported)
			}
		}
		c.expect("/api/v1/node/failing?window=5m", "connection refused")
	})
}

// The second aggregator starts later, gets older measurements, and at times none.
func TestAgentlessTimeNeverGoesBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		first := startAgentless(t, "a")
		time.Sleep(41 * time.Second)
		second := startAgentless(t, "a")
		second.lag.Store(9)
		if _, err := second.resource("nodes", "a"); err != nil {
			t.Fatalf("a new aggregator: %v", err)
		}
		var newest time.Time
		refused := 0
		for i := range 200 {
			second.down.Store(i >= 100 && i < 130)
			for _, c := range []*agentless{first, second} {
				node, err := c.resource("nodes", "a")
				pod, podErr := c.resource("pods", "on-a")
				if err != nil && podErr != nil && c == second && strings.Contains(podErr.Error(), "connection refused") {
					refused++
					continue
				}
				if err != nil || podErr != nil {
					t.Fatal(err, podErr)
				}
				for _, at := range []time.Time{node.(*v1beta1.NodeMetrics).Timestamp.Time, pod.(*v1beta1.PodMetrics).Timestamp.Time} {
					if at.Before(newest) || time.Since(at) > 25*time.Second {
						t.Fatalf("at %v: got %v after %v", time.Now(), at, newest)
					}
					newest = at
				}
			}
			time.Sleep(time.Second)
		}
		if refused != 30 {
			t.Errorf("the node was missing for %d s, want 30", refused)
		}
	})
}
