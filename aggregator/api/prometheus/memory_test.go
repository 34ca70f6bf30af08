package prometheus

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/prometheus/prompb"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet/budget"
	"github.com/rollcall-metrics/rollcall/aggregator/promql"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/state"
	"github.com/rollcall-metrics/rollcall/pkg/testing/testenv"
)

// clusterOf returns a cluster with 30 pods per node and 1500 per namespace.
func clusterOf(n int) many {
	both := amounts(.1, 1<<28)
	spec := &state.PodSpec{Containers: []state.Container{
		{Name: "app", Resources: state.Resources{Requests: both, Limits: both}}, {Name: "proxy", Resources: state.Resources{Requests: both}},
	}}
	all := logs{}
	for i := range n {
		pod := &state.Pod{Node: fmt.Sprintf("node-%d", i/30), Phase: "Running", Spec: spec, Containers: []state.ContainerStatus{{Name: "app"}, {Name: "proxy"}}}
		all.add(pod.Node, podRef(fmt.Sprintf("team-%d", i/1500), fmt.Sprintf("pod-%d", i)), state.Version{At: 1, Object: &state.Object{Pod: pod}})
	}
	return many(all)
}

// lastHour sends a range query with 721 steps.
func lastHour(h http.Handler, text string) *httptest.ResponseRecorder {
	end := time.Now().Unix()
	return get(h, "/api/v1/query_range", "query", text, "start", fmt.Sprint(end-3600), "end", fmt.Sprint(end), "step", "5")
}

func isTooLarge(w *httptest.ResponseRecorder) bool {
	return w.Code == http.StatusUnprocessableEntity && strings.Contains(w.Body.String(), "the budget of one query")
}

func TestOneBudgetPerQuery(t *testing.T) { still(t, testOneBudgetPerQuery) }

func testOneBudgetPerQuery(t *testing.T) {
	memory := budget.NewMemory(1<<30, 4<<20)
	h := handlerOf(newFleet(t, 4), func(c *promql.Config) { c.Objects, c.Memory = clusterOf(30), memory })
	const bytes = `container_memory_working_set_bytes{container!=""}`
	for name, tc := range map[string]struct{ fits, tooLarge string }{
		"sums of nodes":   {"sum by (pod) (" + bytes + ")", chain("sum by (pod) ("+bytes+")", " + ", 40)},
		"raw selectors":   {bytes, chain(bytes, " + ", 40)},
		"sums of objects": {"sum by (pod) (kube_pod_info)", chain("sum by (pod) (kube_pod_info)", " + ", 40)},
		"objects":         {chain("kube_pod_info", " + ", 20), nested("kube_pod_info + (", "kube_pod_info", ")", 20)},
		"subquery":        {"max_over_time(vector(1)[1m:1s])", "max_over_time(vector(1)[1s:5ms])"},
		"count_values":    {`count_values("v", kube_pod_info)`, `count_values("v", ` + bytes + ")"},
		"label_join": {
			nested("label_join(", "up", `, "node", "", "node", "node")`, 3), nested("label_join(", "up", `, "node", "", "node", "node")`, 40),
		},
		"label_replace": {
			nested("label_replace(", "up", `, "node", "$0$0", "node", ".*")`, 3), nested("label_replace(", "up", `, "node", "$0$0", "node", ".*")`, 20),
		},
		"changing partners": {
			"kube_pod_info * on (pod) group_left (container) topk by (pod) (1, " + bytes + ")",
			"kube_pod_info * on (none) group_left (instance, container) topk(1, " + bytes + ")",
		},
	} {
		if w := lastHour(h, tc.fits); w.Code != http.StatusOK {
			t.Errorf("%s, small: %d %.300s", name, w.Code, w.Body)
		}
		if w := lastHour(h, tc.tooLarge); !isTooLarge(w) {
			t.Errorf("%s, large: %d %.300s", name, w.Code, w.Body)
		}
	}
	if n := memory.Reserved(); n != 0 {
		t.Errorf("%d bytes are still reserved", n)
	}
}

func TestBudgetOfOtherEndpoints(t *testing.T) {
	h := handlerOf(newFleet(t, 1), func(c *promql.Config) { c.Objects, c.Memory = clusterOf(10_000), budget.NewMemory(1<<30, 1<<20) })
	for selector, fits := range map[string]bool{`kube_pod_info{node="node-1"}`: true, "kube_pod_info": false} {
		for _, path := range []string{"/api/v1/series", "/api/v1/label/pod/values", "/federate"} {
			if w := get(h, path, "match[]", selector); (w.Code == http.StatusOK) != fits || isTooLarge(w) == fits {
				t.Errorf("%s of %s: %d %.300s", path, selector, w.Code, w.Body)
			}
		}
	}
	end := time.Now().UnixMilli()
	asked := &prompb.ReadRequest{Queries: []*prompb.Query{{StartTimestampMs: end - 6*3600_000, EndTimestampMs: end, Matchers: []*prompb.LabelMatcher{
		{Name: "__name__", Value: "kube_pod_info"}, {Name: "node", Value: "node-1"},
	}}}}
	if w := remoteRead(t, h, "/api/v1/read", asked); !isTooLarge(w) {
		t.Errorf("remote read as one message: %d %.300s", w.Code, w.Body)
	}
	asked.AcceptedResponseTypes = []prompb.ReadRequest_ResponseType{prompb.ReadRequest_STREAMED_XOR_CHUNKS}
	if w := remoteRead(t, h, "/api/v1/read", asked); w.Code != http.StatusOK {
		t.Errorf("remote read as a stream: %d %.300s", w.Code, w.Body)
	}
}

func TestQueryWaitsForMemory(t *testing.T) {
	still(t, func(t *testing.T) {
		memory := budget.NewMemory(8<<20, 8<<20)
		h := handlerOf(newFleet(t, 4), func(c *promql.Config) { c.Memory = memory })
		const text = "container_memory_working_set_bytes offset 5m"
		other, err := memory.Open(t.Context(), 6<<20, 0)
		if err != nil {
			t.Fatal(err)
		}
		if w := lastHour(h, text); w.Code != http.StatusTooManyRequests || w.Header().Get("Retry-After") == "" {
			t.Errorf("while the memory is in use: %d %.300s", w.Code, w.Body)
		}
		waited := make(chan *httptest.ResponseRecorder)
		go func() { waited <- lastHour(h, text) }()
		synctest.Wait()
		other.Close()
		if got, want := <-waited, lastHour(h, text); got.Code != http.StatusOK || got.Body.String() != want.Body.String() {
			t.Errorf("after waiting: %d %.300s, want %.300s", got.Code, got.Body, want.Body)
		}
	})
}

// A crowdingWriter calls crowd when the response begins.
type crowdingWriter struct {
	http.ResponseWriter
	crowd func()
}

func (w crowdingWriter) Write(b []byte) (int, error) {
	w.crowd()
	return w.ResponseWriter.Write(b)
}

func TestFederationWaitsForMemoryAfterItHasBegun(t *testing.T) {
	still(t, func(t *testing.T) {
		memory := budget.NewMemory(64<<20, 64<<20)
		h := handlerOf(newFleet(t, 1), func(c *promql.Config) { c.Objects, c.Memory = clusterOf(2000), memory })
		// The second metric has more series than the first.
		const path = "/federate?match[]=kube_pod_info&match[]=kube_pod_status_phase"
		want := httptest.NewRecorder()
		h.ServeHTTP(want, httptest.NewRequest(http.MethodGet, path, nil))

		const crowded = time.Second
		crowd := sync.OnceFunc(func() {
			total, _ := memory.Limits()
			other, err := memory.Open(t.Context(), total-memory.Reserved(), 0)
			if err != nil {
				t.Fatal(err)
			}
			time.AfterFunc(crowded, other.Close)
		})
		got, began := httptest.NewRecorder(), time.Now()
		h.ServeHTTP(crowdingWriter{got, crowd}, httptest.NewRequest(http.MethodGet, path, nil))
		if waited := time.Since(began); waited != crowded {
			t.Errorf("the request waited %v, want %v", waited, crowded)
		}
		if lines, wantLines := strings.Count(got.Body.String(), "\n"), strings.Count(want.Body.String(), "\n"); lines != wantLines {
			t.Errorf("%d lines, want %d", lines, wantLines)
		}
	})
}

// A failingFleet fails queries about nodes, and answers those about pods.
type failingFleet struct{ promql.Fleet }

func (f failingFleet) Select(ctx context.Context, q query.Request) (*query.Result, error) {
	if !q.Pods {
		return busy{}.Select(ctx, q)
	}
	return f.Fleet.Select(ctx, q)
}

func TestFederationBreaksOff(t *testing.T) {
	s := httptest.NewServer(handlerOf(failingFleet{newFleet(t, 1)}, func(c *promql.Config) { c.Objects = clusterOf(5000) }))
	defer s.Close()
	resp, err := s.Client().Get(s.URL + "/federate?match[]=kube_pod_info&match[]=up")
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	if _, err := io.Copy(io.Discard, resp.Body); err == nil {
		t.Errorf("a response without the metric up ends normally, with status %d", resp.StatusCode)
	}
}

// The dashboards' queries about objects grow with the pods of the whole cluster.
func TestDashboardsOfLargestCluster_Slow(t *testing.T) {
	testenv.Slow(t, "reads 150,000 pods for each query")
	h := handlerOf(newFleet(t, 1), func(c *promql.Config) {
		c.Objects, c.MaxSamples, c.Memory = clusterOf(150_000), promql.DefaultMaxSamples, budget.NewMemory(1<<30, 151<<20)
	})
	files, err := filepath.Glob("../../../manifests/chart/files/grafana/*.json")
	if err != nil || len(files) == 0 {
		t.Fatal(files, err)
	}
	variables := strings.NewReplacer("$namespace", "team-1", "$pod", "pod-1500", "$node", "node-50", "$__rate_interval", "2m", "$__range", "1h")
	for _, file := range files {
		var dashboard struct {
			Panels []struct {
				Targets []struct {
					Expr    string
					Instant bool
				}
			}
		}
		text, err := os.ReadFile(file)
		if err = cmp.Or(err, json.Unmarshal(text, &dashboard)); err != nil {
			t.Fatal(err)
		}
		for _, panel := range dashboard.Panels {
			for _, target := range panel.Targets {
				var w *httptest.ResponseRecorder
				if text := variables.Replace(target.Expr); target.Instant {
					w = get(h, "/api/v1/query", "query", text)
				} else {
					w = lastHour(h, text)
				}
				if w.Code != http.StatusOK {
					t.Errorf("%s: %d %.300s", target.Expr, w.Code, w.Body)
				}
			}
		}
	}
}
