package simulated

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/internalversion"

	viewer "github.com/rollcall-metrics/rollcall/e2e/harness/dashboard"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/process/sleep"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/testing/memnet"
)

// slowDown makes every agent take d to respond.
func (f *fleet) slowDown(d time.Duration) {
	for _, n := range f.nodes {
		n.delay.Store(int64(d))
	}
}

// checkIdle checks that the aggregator works on no query and holds no response.
func (a *aggregator) checkIdle() {
	a.fleet.t.Helper()
	synctest.Wait()
	if s := a.fanout.Status(); s.InFlight != 0 || s.Full != 0 || s.Waiting != 0 || s.HeldBytes != 0 {
		a.fleet.t.Errorf("the aggregator is not idle: %+v", s)
	}
}

// Two hundred clients query all pods at once. Four queries run at a time, and those that wait
// too long are refused. Small queries and the Dashboard are served meanwhile.
func TestOverload(t *testing.T) {
	t.Parallel()
	const nodes, clients = 65, 200 // queries to at most 64 nodes never wait
	judged(t, nodes, func(j *judge) {
		a, w := j.all[0], j.history()
		j.slowDown(300 * time.Millisecond)
		responses := make([]response, clients)
		var all sync.WaitGroup
		defer all.Wait()
		for i := range responses {
			all.Go(func() { responses[i] = a.get("/api/v1/pod?timeout=4s&" + w.String()) })
		}
		synctest.Wait()
		if s := a.fanout.Status(); s.Full != 4 || s.Waiting != clients-4 {
			j.t.Errorf("%d queries run and %d wait, want 4 and %d", s.Full, s.Waiting, clients-4)
		}

		var small sync.WaitGroup
		small.Go(func() { j.checkBoard(a) })
		j.checkNode(a, "node-7", nil)
		if a.fanout.Status().Waiting == 0 {
			j.t.Error("small queries have waited for the large ones")
		}
		small.Wait()
		all.Wait()

		served, refused := 0, 0
		for _, r := range responses {
			if r.Code != http.StatusTooManyRequests {
				served++
				j.report("/api/v1/pod", j.compare(r, j.names, w, nil))
				continue
			}
			refused++
			if after, _ := strconv.Atoi(r.Header().Get("Retry-After")); after < 1 || r.Error.Code != "too_many_requests" || r.Error.Message == "" {
				j.t.Fatalf("refused with %v %s", r.Header(), r.Body)
			}
		}
		if served < 4 || refused == 0 {
			j.t.Errorf("%d queries were served and %d refused", served, refused)
		}
		j.slowDown(0)
		a.checkIdle()
		j.checkPagesQueryFewNodes()
		j.checkPageWithSilentNode()
		j.checkNewestValuesUnderLoad(a)
	}, func(f *fleet) {
		f.apis = f.apis[:1]                  // one aggregator
		f.flags = []string{"--in-flight=32"} // a query takes several rounds, as in a large fleet
	})
}

// checkNewestValuesUnderLoad sends queries that fill the aggregator's queues and every connection, and on which all agents
// stall. Meanwhile, metrics.k8s.io and the Dashboard must have the newest slot of every node.
func (j *judge) checkNewestValuesUnderLoad(a *aggregator) {
	for _, n := range j.nodes {
		n.answering(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Query().Has("step") {
				<-r.Context().Done()
				return
			}
			n.handler.ServeHTTP(w, r)
		})
	}
	ctx, stop := context.WithCancel(j.t.Context())
	var clients sync.WaitGroup
	defer clients.Wait()
	defer stop()
	load := func(path string) {
		clients.Go(func() {
			for sleep.For(ctx, 100*time.Millisecond) {
				a.ServeHTTP(httptest.NewRecorder(), httptest.NewRequestWithContext(ctx, http.MethodGet, path, nil))
			}
		})
	}
	for range 5 {
		load("/api/v1/pod?step=1m&timeout=90s")
		load("/api/v1/node?step=1m")
		load("/api/v1/pod?step=1m&limit=10")
	}
	for _, latency := range []time.Duration{0, 0, 2 * time.Second, 2 * time.Second} {
		j.slowDown(latency) // Without free processors, any request takes longer than a round waits.
		j.until((time.Now().Unix()-j.epoch)/slotSeconds*slotSeconds + slotSeconds + 14)
		newest := j.history().to
		if a.fanout.Status().Failing == 0 && a.fanout.Status().Waiting == 0 {
			j.t.Error("the queries are no load")
		}
		listed := a.list("nodes", "", &internalversion.ListOptions{})
		current := slices.DeleteFunc(listed, func(s string) bool { return !strings.Contains(s, fmt.Sprintf("@%d ", newest-j.epoch)) })
		if len(current) != len(j.names) {
			j.t.Errorf("metrics.k8s.io has the newest slot of %d nodes, want %d", len(current), len(j.names))
		}
		board, err := viewer.Within(a)
		if err != nil {
			j.t.Fatal(err)
		}
		var pods []string
		for i := range j.names {
			pods = append(pods, fmt.Sprint("cart-", i+1))
		}
		graphs, err := board.Pods(ctx, "shop", pods, viewer.Memory)
		for _, pod := range pods {
			if slots := (newest - j.epoch) / slotSeconds; err != nil || graphs[pod].Last() != newest || int64(len(graphs[pod])) < slots {
				j.t.Fatalf("the Dashboard has %v for %s, want %d slots up to %d: %v", graphs[pod], pod, slots, newest, err)
			}
		}
	}
}

// checkBoard checks that the Dashboard gets the history of all nodes within two seconds.
func (j *judge) checkBoard(a *aggregator) {
	type graph struct{ MetricPoints []any }
	path := viewer.NodePath(strings.Join(j.names, ","), viewer.Memory)
	get := func() []graph {
		w := httptest.NewRecorder()
		a.ServeHTTP(w, httptest.NewRequestWithContext(j.t.Context(), http.MethodGet, path, nil))
		var list struct{ Items []graph }
		if err := json.Unmarshal(w.Body.Bytes(), &list); err != nil {
			j.t.Errorf("%v: %s", err, w.Body)
		}
		return list.Items
	}
	later := time.After(2 * time.Second)
	get() // starts loading the history
	<-later
	complete := 0
	for _, item := range get() {
		if len(item.MetricPoints) == 4 { // slots 0 to 45
			complete++
		}
	}
	if complete != len(j.names) {
		j.t.Errorf("the Dashboard has the history of %d nodes, want %d", complete, len(j.names))
	}
}

// A stalledWriter is the connection to a client that does not read, until it disconnects.
type stalledWriter struct {
	http.ResponseWriter
	gone <-chan struct{}
}

func (w stalledWriter) Write([]byte) (int, error) {
	<-w.gone
	return 0, syscall.EPIPE
}

// When a client disconnects, the aggregator and the agents stop working for it at once.
func TestClientsDisconnect(t *testing.T) {
	t.Parallel()
	judged(t, 3, func(j *judge) {
		a := j.all[0]
		query := func() (disconnect func()) {
			ctx, cancel := context.WithCancel(j.t.Context())
			go a.ServeHTTP(stalledWriter{httptest.NewRecorder(), ctx.Done()}, httptest.NewRequestWithContext(ctx, http.MethodGet, "/api/v1/pod", nil))
			synctest.Wait()
			return cancel
		}

		var working atomic.Int32
		for _, n := range j.nodes {
			n.answering(func(w http.ResponseWriter, r *http.Request) {
				working.Add(1)
				defer working.Add(-1)
				hang(w, r)
			})
		}
		disconnect := query()
		if working.Load() != 3 {
			j.t.Errorf("%d agents are queried, want 3", working.Load())
		}
		disconnect()
		a.checkIdle()
		if canceled := a.fanout.Status().Answers[coverage.Canceled]; working.Load() != 0 || canceled != 3 {
			j.t.Errorf("%d agents still work, %d requests count as canceled", working.Load(), canceled)
		}
		for _, n := range j.nodes {
			n.answering(nil)
		}
		j.check(nil) // the nodes are not blamed

		j.wait(time.Hour) // for a response that is larger than the buffer it is written to
		disconnect = query()
		if a.fanout.Status().HeldBytes == 0 {
			j.t.Error("the response was finished although the client does not read")
		}
		disconnect()
		a.checkIdle()
	})
}

// Two aggregators return the same newest values byte for byte, and accept each other's ETag.
func TestAggregatorsAgree(t *testing.T) {
	t.Parallel()
	judged(t, 3, func(j *judge) {
		j.all[1].restart()
		for _, path := range []string{"/api/v1/node?latest=true", "/api/v1/pod/shop?latest=true"} {
			one, other := j.all[0].get(path), j.all[1].get(path)
			tag := one.Header().Get("ETag")
			if tag == "" || tag != other.Header().Get("ETag") || one.Body.String() != other.Body.String() || !one.Coverage.Complete {
				j.t.Errorf("%s:\n%v %s\n%v %s", path, one.Header(), one.Body, other.Header(), other.Body)
			}
			if r := j.all[1].get(path, "If-None-Match", tag); r.Code != http.StatusNotModified {
				j.t.Errorf("%s with the other aggregator's ETag: status %d", path, r.Code)
			}
		}
	})
}

// An aggregator that is stopping finishes its queries and refuses new connections.
func TestAggregatorStops(t *testing.T) {
	t.Parallel()
	judged(t, 3, func(j *judge) {
		listener := memnet.Listen(netip.MustParseAddrPort("10.1.0.1:8000"))
		ctx, stop := context.WithCancel(j.t.Context())
		stopped := make(chan error, 1)
		go func() {
			stopped <- obs.Serve(ctx, silent, obs.Server{Name: "api", Listener: listener, Handler: j.all[0]})
		}()
		client := &http.Client{Transport: &http.Transport{DialContext: listener.Dial, DisableKeepAlives: true}}
		w := j.history()
		url := "http://aggregator/api/v1/node?" + w.String()

		j.slowDown(time.Second)
		time.AfterFunc(500*time.Millisecond, func() {
			stop()
			time.Sleep(time.Millisecond)
			if _, err := client.Get(url); !errors.Is(err, syscall.ECONNREFUSED) {
				j.t.Errorf("a new query: %v, want a refused connection", err)
			}
		})
		resp, err := client.Get(url)
		if err != nil {
			j.t.Fatal(err)
		}
		defer resp.Body.Close()
		r := response{ResponseRecorder: &httptest.ResponseRecorder{Code: resp.StatusCode}}
		body, err := io.ReadAll(resp.Body)
		if err := errors.Join(err, json.Unmarshal(body, &r), <-stopped); err != nil {
			j.t.Fatal(err)
		}
		j.report(url, j.compare(r, j.names, w, nil))
	})
}
