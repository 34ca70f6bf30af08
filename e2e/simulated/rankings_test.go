package simulated

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"reflect"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/rollcall-metrics/rollcall/agent/ring"
	"github.com/rollcall-metrics/rollcall/aggregator/copies/placement"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/peer/states"
	"github.com/rollcall-metrics/rollcall/pkg/report/top"
)

// onRankings calls edit with each operation of a ranking that the node's agent receives. If edit returns false, the request fails.
func (n *node) onRankings(edit func(*top.Operation) bool) {
	agent := n.handler
	n.answering(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		var request states.Request
		isRanking := r.URL.Path == states.QueryPath && json.Unmarshal(body, &request) == nil && request.Query.Top != nil
		if isRanking {
			if !edit(request.Query.Top) {
				http.Error(w, "the agent has failed", http.StatusInternalServerError)
				return
			}
			body, _ = json.Marshal(request)
		}
		r.Body = io.NopCloser(bytes.NewReader(body))
		r.ContentLength = int64(len(body))
		agent.ServeHTTP(w, r)
	})
}

// ignoreShortlists lets the agent run rankings as an earlier release does. It returns the number of requests for synopses.
func (n *node) ignoreShortlists() *atomic.Int64 {
	var ignored atomic.Int64
	n.onRankings(func(o *top.Operation) bool {
		if o.Synopses {
			ignored.Add(1)
		}
		o.Synopses = false
		o.MaximaOf = nil
		o.Groups = nil
		return true
	})
	return &ignored
}

// A rankingResponse is a response of /api/v1/top.
type rankingResponse struct {
	top.Result
	Coverage struct {
		Complete bool
		Missing  []struct{ Node string }
	}
}

func (a *aggregator) rank(path string) (r rankingResponse) {
	a.fleet.t.Helper()
	w := a.respond(path)
	if err := json.Unmarshal(w.Body.Bytes(), &r); err != nil || w.Code != http.StatusOK {
		a.fleet.t.Fatalf("%s: status %d: %s", path, w.Code, w.Body)
	}
	return r
}

func TestNodeFailsBetweenTheRunsOfARanking(t *testing.T) {
	t.Parallel()
	for _, copies := range []int{0, 2} {
		withChurn(t, 3, 1, func(c *churn) {
			c.advance(326)
			path := fmt.Sprintf("/api/v1/top/namespaces?start=%d&end=%d&step=30&by=peak&limit=10", c.epoch+60, c.epoch+180)
			want := c.all[0].rank(path)
			var failed atomic.Bool
			c.nodes["node-2"].onRankings(func(o *top.Operation) bool {
				if !o.Synopses {
					failed.Store(true)
				}
				return o.Synopses
			})
			got := c.all[0].rank(path)
			isReported := !got.Coverage.Complete && len(got.Coverage.Missing) == 1 && got.Coverage.Missing[0].Node == "node-2"
			switch {
			case !want.Coverage.Complete || !failed.Load():
				t.Errorf("%d copies: the test has not reached a second run: %+v", copies, want)
			case copies == 0 && !isReported:
				t.Errorf("the coverage is %+v", got.Coverage)
			case copies > 0 && !reflect.DeepEqual(got, want):
				t.Errorf("with copies: got %+v, want %+v", got, want)
			}
		}, func(c *churn) {
			c.apis = c.apis[:1]
			c.flags = []string{fmt.Sprint("--copies=", copies)}
		})
	}
}

// bootWithADay starts a node that has a day of noisy samples of one pod in each of some namespaces. The first pod uses
// size times as much as a small one, and each further pod a tenth more.
func (c *churn) bootWithADay(name, prefix string, namespaces int, size uint64) {
	n := c.join(name)
	n.enableSources()
	c.listed.Set(placement.Node{Name: name, Created: time.Now()})
	scrape := model.Scrape{Groups: []model.PodSamples{{Samples: []model.Sample{{}}}}}
	for i := range namespaces {
		pod := model.PodRef{Namespace: fmt.Sprintf("%s-%02d", prefix, i), Name: "service-7c6b8d9f5-" + name, UID: fmt.Sprint(name, "-", i)}
		scrape.Groups = append(scrape.Groups, model.PodSamples{Pod: pod, Samples: []model.Sample{{Name: "app", Start: 1}}})
		c.run(n, pod.Namespace+"/"+pod.Name+"/"+pod.UID, "app")
	}
	stored := ring.Open(ring.Config{Dir: "ring", FS: n.disk, Resolution: resolution, Retention: retention, Boot: "0"}, silent, prometheus.NewRegistry())
	random := rand.New(rand.NewPCG(size, uint64(len(c.nodes))))
	for slot := c.epoch - int64(retention/time.Second); slot < c.epoch; slot += slotSeconds {
		for i, group := range scrape.Groups {
			tenths := size * uint64(10+i)
			group.Samples[0].Set(model.CPU, tenths*(milli+random.Uint64N(milli)))
			group.Samples[0].Set(model.WorkingSet, tenths*(10*mebi+4096*random.Uint64N(200)))
		}
		if err := stored.Append(slot, &scrape); err != nil {
			c.t.Fatal(err)
		}
		if slot == model.BlockOf(slot) {
			synctest.Wait() // The ring writes the last block.
		}
	}
	if err := stored.Close(); err != nil {
		c.t.Fatal(err)
	}
	n.start()
}

// dayOfNamespaces is the ranking for the table and both charts in a day of the view Cluster. e2e/live/web checks that the page sends it.
const dayOfNamespaces = "/api/v1/top/namespaces?step=600&window=86400&sort=memory&by=peak&limit=10&p95=means&also=cpu:mean,memory:peak"

// dayOfCluster returns all requests of that view.
func dayOfCluster() []string {
	now := time.Now().Unix()
	return []string{
		"/api/v1/retention", "/api/v1/problem", "/api/v1/node?latest=true", "/api/v1/namespace?latest=true",
		fmt.Sprintf("/api/v1/alerts/history?start=%d&end=%d&only_fired=true", now-86400, now),
		dayOfNamespaces,
		"/api/v1/top/nodes?window=86400&step=900&limit=0",
		"/api/v1/event?window=86400&limit=1000",
		"/api/v1/node?step=60&window=120&metrics=measured,psiCpuSome,psiMemorySome,psiIoSome",
	}
}

func TestDayOfClusterCostsLittleOnOtherNodes(t *testing.T) {
	t.Parallel()
	const maxBytes = 25_000
	withChurn(t, 0, 1, func(c *churn) {
		t := c.t
		small := c.nodes["node-1"]
		wantRequests := func(requests int) {
			t.Helper()
			c.awaitQuietSecond()
			c.all[0].respond("/api/v1/node?latest=true") // The snapshot is shared with all other clients.
			m := small.meter(small.handler)
			for _, path := range dayOfCluster() {
				if w := c.all[0].respond(path); w.Code != http.StatusOK {
					t.Fatalf("%s: status %d: %s", path, w.Code, w.Body)
				}
			}
			routes := m.take()
			sent := 0
			for _, used := range routes {
				sent += used.sent
			}
			t.Logf("the node has sent %d bytes for %d requests: %+v", sent, requestsIn(routes), routes)
			if requestsIn(routes) != requests || sent > maxBytes {
				t.Errorf("want %d requests, and at most %d bytes", requests, maxBytes)
			}
		}
		c.advance(420)
		// An idle cache lacks the pressure, and the OOM kills of the last hour.
		wantRequests(5)

		// The page opens with the last hour, which starts the cache.
		c.openFirstView(c.t.Context)
		c.wait(2 * time.Minute)
		wantRequests(3)

		got := c.all[0].rank(dayOfNamespaces)
		hasDay := func(item top.Item) bool { return item.Last-item.First > 86000 && item.Pods == 2 }
		if got.Total != 42 || len(got.Items) != 10 || !slices.ContainsFunc(got.Items, hasDay) {
			t.Errorf("the ranking has %d of %d items: %+v", len(got.Items), got.Total, got.Items)
		}
	}, func(c *churn) {
		c.apis = c.apis[:1]
		c.flags = []string{"--copies=0", "--alerts"}
		c.bootWithADay("node-1", "small", 30, 1)
		c.bootWithADay("node-2", "large", 12, 10)
		c.bootWithADay("node-3", "large", 12, 10)
	})
}
