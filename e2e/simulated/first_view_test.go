package simulated

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	core "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/rollcall-metrics/rollcall/aggregator/copies/placement"
	aggregatorfleet "github.com/rollcall-metrics/rollcall/aggregator/fleet"
	"github.com/rollcall-metrics/rollcall/aggregator/kube/watcher/watchertest"
	"github.com/rollcall-metrics/rollcall/pkg/copies"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/testing/testenv"
	"github.com/rollcall-metrics/rollcall/pkg/wire"
)

// cachedPaths are the requests of the page's first view that the cache serves. The second ranking of nodes has the step for 5000 nodes.
var cachedPaths = []string{
	"/api/v1/top/namespaces?step=30&window=3585&sort=memory&by=peak&limit=1000&p95=means",
	"/api/v1/top/nodes?window=3600&step=30&limit=0",
	"/api/v1/top/nodes?window=3600&step=300&limit=0",
	"/api/v1/event?window=3600&limit=1000",
	"/api/v1/node?step=60&window=120&metrics=measured,psiCpuSome,psiMemorySome,psiIoSome",
}

// firstView returns all requests of the page's first view.
func firstView() []string {
	now := time.Now().Unix()
	history := fmt.Sprintf("/api/v1/alerts/history?start=%d&end=%d&only_fired=true", now-3600, now)
	return append([]string{"/api/v1/retention", "/api/v1/problem", "/api/v1/node?latest=true", history}, cachedPaths...)
}

// viewers returns the contexts of an administrator and a team. Each serves one request.
func (f *fleet) viewers() map[string]func() context.Context {
	return map[string]func() context.Context{
		"an administrator": f.t.Context,
		"a team":           func() context.Context { return query.WithCaller(f.t.Context(), query.NewCaller(shopOnly{})) },
	}
}

func (a *aggregator) respondWithin(ctx context.Context, path string) *httptest.ResponseRecorder {
	w := httptest.NewRecorder()
	a.ServeHTTP(w, httptest.NewRequestWithContext(ctx, http.MethodGet, path, nil))
	return w
}

// compareCached fails the test if a response from the cache differs from the agents' response. It returns the number of
// comparisons. It omits the comparisons in which a request has waited for an agent, because their periods differ.
func (f *fleet) compareCached() (compared int) {
	f.t.Helper()
	duration := regexp.MustCompile(`"elapsed\w*":[^,}]*`)
	lines := func(w *httptest.ResponseRecorder) string {
		text := duration.ReplaceAllString(w.Body.String(), "")
		return fmt.Sprint(w.Code, "\n", strings.ReplaceAll(text, `,"`, "\n\""))
	}
	for i, a := range f.all {
		for viewer, newContext := range f.viewers() {
			for _, path := range cachedPaths {
				began := time.Now()
				cached := a.respondWithin(newContext(), path)
				fetched := a.respondWithin(aggregatorfleet.Uncached(newContext()), path)
				if time.Since(began) > 0 {
					continue
				}
				compared++
				if got, want := lines(cached), lines(fetched); got != want {
					f.t.Fatalf("at %d s, aggregator %d returns to %s for %s\n%s\ninstead of\n%s\n\n%s",
						began.Unix()-f.epoch, i, viewer, path, linesNotIn(got, want), linesNotIn(want, got), fetched.Body)
				}
			}
		}
	}
	return compared
}

// compareCachedAfter is like [fleet.compareCached] for a fleet that was disturbed at some time. It compares nothing until the snapshot shows that.
func (f *fleet) compareCachedAfter(disturbed time.Time) int {
	f.t.Helper()
	if !model.Due(model.NewestSampledSlot(time.Now(), resolution), resolution).After(disturbed) {
		return 0
	}
	return f.compareCached()
}

// awaitQuietSecond waits for a second in which no other work is due.
func (c *churn) awaitQuietSecond() {
	for c.second()%slotSeconds != 11 {
		c.wait(time.Second)
	}
}

// startCache reads the first aggregator's cache, which lets it run for half an hour.
func (c *churn) startCache() {
	c.t.Helper()
	c.wantResponse(http.StatusOK, `"items"`, "/api/v1/top/nodes")
}

// openFirstView sends the first view's requests to the first aggregator. It returns the node of each request that
// has then reached an agent, and the problems.
func (c *churn) openFirstView(newContext func() context.Context) (queried []string, problems string) {
	c.t.Helper()
	c.awaitQuietSecond()
	var mu sync.Mutex
	for name, n := range c.nodes {
		n.answering(func(w http.ResponseWriter, r *http.Request) {
			node := name
			if copied := r.URL.Query().Get(copies.NodeParam); copied != "" {
				node = copied
			}
			mu.Lock()
			queried = append(queried, node)
			mu.Unlock()
			n.handler.ServeHTTP(w, r)
		})
		defer n.answering(nil)
	}
	for _, path := range firstView() {
		w := c.all[0].respondWithin(newContext(), path)
		if w.Code != http.StatusOK {
			c.t.Fatalf("%s: status %d: %s", path, w.Code, w.Body)
		}
		if path == "/api/v1/problem" {
			problems = typesOfProblems(c.t, w.Body.Bytes())
		}
	}
	mu.Lock()
	defer mu.Unlock()
	return slices.Clone(queried), problems
}

func typesOfProblems(t *testing.T, body []byte) string {
	var list struct{ Problems []struct{ Type string } }
	if err := json.Unmarshal(body, &list); err != nil {
		t.Fatal(err)
	}
	var types []string
	for _, p := range list.Problems {
		types = append(types, p.Type)
	}
	slices.Sort(types)
	return strings.Join(slices.Compact(types), " ")
}

// wantFirstView checks that the first view equals the agents' and has some types of problems, and that it queries agents only
// about some nodes.
func (c *churn) wantFirstView(problems string, troubled ...string) {
	c.t.Helper()
	for viewer, newContext := range c.viewers() {
		queried, got := c.openFirstView(newContext)
		if !like(got, problems) {
			c.t.Errorf("at %d s, %s sees the problems %q, want %q", c.second(), viewer, got, problems)
		}
		if others := slices.DeleteFunc(queried, func(node string) bool { return slices.Contains(troubled, node) }); len(others) > 0 {
			c.t.Errorf("at %d s, the first view of %s has queried %v", c.second(), viewer, others)
		}
	}
	if c.compareCached() == 0 {
		c.t.Error("no result was compared")
	}
}

// withFirstView runs a test at second 71 of a fleet with alerts, which acts as a large one. Each of its four nodes has a pod with a limit and a volume.
func withFirstView(t *testing.T, test func(c *churn), flags ...string) {
	names := []string{"node-1", "node-2", "node-3", "node-4"}
	withChurn(t, 0, 1, test, func(c *churn) {
		c.apis = c.apis[:1] // one aggregator
		c.large = new(largeness)
		c.flags = slices.Concat(c.flags, []string{"--alerts"}, flags)
		for _, name := range names {
			n := c.join(name)
			claim := metav1.ObjectMeta{Namespace: "shop", Name: "data-" + name, Annotations: map[string]string{"volume": "no inode limit"}}
			n.asks = withVolumes{n.standIn, []watchertest.Object{&core.PersistentVolumeClaim{ObjectMeta: claim}}}
			n.entities[0].saying(func(s *model.Sample) { s.Set(model.PSICPUSome, uint64(time.Now().Unix()-c.epoch)*1000) })
			n.enableSources()
			c.listed.Set(placement.Node{Name: name, Created: time.Now()})
			c.launch(name, ownedBy("web-"+name, "ReplicaSet", "web-1"), "1Gi")
			c.run(n, "vault/safe-"+name+"/"+name, "app")
			n.start()
		}
	})
}

func TestFirstViewSendsNoRequests(t *testing.T) {
	t.Parallel()
	withFirstView(t, func(c *churn) {
		c.startCache()
		c.edit("shop/web-node-1", killForMemory)
		gone := c.launch("node-2", ownedBy("gone", "ReplicaSet", "web-1"), "1Gi")
		c.advance(100)
		c.edit("shop/gone", killForMemory)
		gone.end()
		c.forget("shop/gone")
		c.advance(300) // The recorder has dropped those changes.
		c.wantFirstView("…oom_kill…")
		c.wantPanelsToShareRequests()

		c.restartAggregators()
		c.advance(c.second() + 30)
		c.startCache()
		c.advance(420)
		c.wantFirstView("…oom_kill…")

		c.update("node-3")
		c.advance(540)
		c.wantFirstView("…oom_kill…")

		// The start of a problem is read from its node.
		c.edit("shop/web-node-1", func(p *core.Pod) {
			p.Status.ContainerStatuses[0].State = core.ContainerState{Waiting: &core.ContainerStateWaiting{Reason: "CrashLoopBackOff"}}
		})
		c.edit("shop/web-node-2", func(p *core.Pod) {
			p.Spec.Containers[0].Resources.Limits[core.ResourceCPU] = resource.MustParse("100m")
		})
		c.powerOff("node-4")
		c.advance(660)
		c.wantFirstView("…crash_loop…throttled…", "node-1", "node-2", "node-4")
		c.wantFirstView("…crash_loop…throttled…", "node-4")

		c.remove("node-4")
		c.advance(800)
		c.wantFirstView("…crash_loop…throttled…")
	})
}

func TestCacheRunsOnlyWhileItIsRead(t *testing.T) {
	t.Parallel()
	withChurn(t, 3, 1, func(c *churn) {
		n := c.nodes["node-1"]
		m := n.meter(n.handler)
		wantSnapshots := func(want int) { // in five minutes
			t.Helper()
			m.take()
			c.wait(5 * time.Minute)
			if got := m.take()[wire.LatestPath].requests; got != want {
				t.Errorf("at %d s, five minutes have had %d requests for the newest values, want %d", c.second(), got, want)
			}
		}
		for range 2 {
			wantSnapshots(4)
			c.compareCached()
			c.wait(30 * time.Second)
			wantSnapshots(20)
			m.take()
			for _, path := range cachedPaths {
				c.all[0].respondWithin(c.t.Context(), path)
			}
			if routes := m.take(); requestsIn(routes) > 0 {
				t.Errorf("at %d s, the first view has sent %+v", c.second(), routes)
			}
			if c.compareCached() == 0 {
				t.Error("no result was compared")
			}
			c.wait(31 * time.Minute)
		}
	}, func(c *churn) {
		c.apis = c.apis[:1]
		c.large = new(largeness)
	})
}

// Rules, searches and the views of a part of the cluster run on an idle cache, and leave it idle.
func TestOnlyRankingsOfTheClusterStartTheCache(t *testing.T) {
	t.Parallel()
	withFirstView(t, func(c *churn) {
		isRunning := c.all[0].app.Fleet().Scoped(query.Policy{}).CachesEvents
		c.edit("shop/web-node-1", killForMemory)
		c.advance(400)
		for _, path := range []string{
			"/api/v1/problem", "/api/v1/health", "/api/v1/event?window=3600", "/api/v1/top/nodes?node=node-1",
			"/api/v1/top/namespaces?namespace=shop", "/api/v1/top/namespaces?window=24h",
		} {
			if w := c.all[0].respond(path); w.Code != http.StatusOK {
				t.Errorf("%s: status %d: %s", path, w.Code, w.Body)
			}
			c.wait(2 * resolution)
			if isRunning() {
				t.Fatalf("the cache runs after %s", path)
			}
		}
		if _, problems := c.openFirstView(c.t.Context); !like(problems, "…oom_kill…") {
			t.Errorf("the first load has the problems %q", problems)
		}
		c.wait(time.Minute)
		c.wantFirstView("…oom_kill…")
	})
}

func TestLossesRarelyRefillTheCache(t *testing.T) {
	t.Parallel()
	withFirstView(t, func(c *churn) {
		c.startCache()
		// The cache takes the samples of a young node out of its sums.
		c.named = len(c.nodes)
		young := c.grow(1)
		c.advance(130)
		c.destroy(young...)
		c.advance(240)
		c.wantFirstView("…")

		c.destroy("node-4")
		c.advance(330)
		c.compareCached() // It empties the cache.
		c.advance(390)
		c.wantFirstView("…")

		c.destroy("node-3")
		c.advance(480)
		c.compareCached()
		c.advance(540)
		if queried, _ := c.openFirstView(c.t.Context); !slices.Contains(queried, "node-1") {
			t.Error("the second loss has emptied the cache too")
		}
	}, "--copies=0")
}

// The search for inodes reads a day, in which nodes have come and gone.
func TestSearchesRecoverFromLostNodes(t *testing.T) {
	t.Parallel()
	withFirstView(t, func(c *churn) {
		const path = "/api/v1/problem"
		c.nodes["node-3"].failing(errors.New("the kubelet is down"))
		c.advance(220)
		c.wantResponse(http.StatusOK, "the volumes on 1 of ", path)

		// The kubelet returns between the time of a search and its round.
		c.advance(243)
		c.nodes["node-3"].failing(nil)
		c.advance(285)
		c.wantResponse(http.StatusOK, "the volumes on 1 of ", path)
		c.advance(345)
		c.wantAbsent(path, `"volume_full"`)

		c.destroy("node-3")
		c.advance(820)
		c.wantAbsent(path, `"volume_full"`, `"throttled"`)
	})
}

func TestFirstViewMovesOn_Slow(t *testing.T) {
	testenv.Slow(t, "simulates more than an hour")
	t.Parallel()
	withFirstView(t, func(c *churn) {
		c.edit("shop/web-node-1", killForMemory)
		c.startCache()
		c.advance(400)
		c.edit("shop/web-node-1", killForMemory)
		for _, second := range []int64{1500, 3000, 3900} {
			c.advance(second)
			c.startCache()
		}
		for range 12 {
			c.wait(45 * time.Second)
			c.wantFirstView("…")
		}
	})
}
