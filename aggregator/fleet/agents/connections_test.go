package agents

import (
	"net"
	"net/http"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/rollcall-metrics/rollcall/pkg/member/roster"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/wire"
)

// longPlan is the read plan of an operation on a week.
var (
	longPlan   = ReadPlan{Pieces: []Piece{{node, period.Period{To: 7 * 86400}}}}
	mediumPlan = ReadPlan{Pieces: []Piece{{node, period.Period{To: 86400}}}}
	rulePlan   = ReadPlan{Pieces: []Piece{{node, period.Period{To: 60}}}, Urgent: true}
)

func TestConnectionsPerNodeAreBounded(t *testing.T) {
	f := newFleet(t)
	answer := frames(node, "x")
	busy := make(chan struct{}, 8)
	free := make(chan struct{})
	f.serve(f.agentTLS(node), func(w http.ResponseWriter, r *http.Request) {
		busy <- struct{}{}
		<-free
		answer(w, r)
	})
	c := f.client(Config{}).Via(longPlan)
	errs := make(chan error)
	const questions = 4 * perNode
	for range questions {
		go func() {
			_, err := c.Select(t.Context(), node, model.Query{}, nil)
			errs <- err
		}()
	}
	for range perNode {
		<-busy
	}
	// Debug pages do not wait for questions, nor questions for them.
	page := make(chan error)
	go func() {
		resp, err := c.Debug(t.Context(), node, "ring", "")
		if err == nil {
			err = resp.Body.Close()
		}
		page <- err
	}()
	<-busy
	close(free)
	for range questions {
		if err := <-errs; err != nil {
			t.Error(err)
		}
	}
	if err := <-page; err != nil {
		t.Error(err)
	}
	if n := f.dials.Load(); n != perNode+1 {
		t.Errorf("%d connections, want %d and one for the page", n, perNode)
	}
}

// No query waits for those of a longer period, and the newest values wait for none.
func TestLanes(t *testing.T) {
	f := newFleet(t)
	busy, free := make(chan struct{}), make(chan struct{})
	f.serve(f.agentTLS(node), func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == wire.ChunksPath {
			busy <- struct{}{}
			<-free
		}
		_ = begin(w, node).End(false, nil)
	})
	c := f.client(Config{})
	var queries sync.WaitGroup
	defer queries.Wait()
	defer close(free)
	for _, client := range []*Client{c.Via(longPlan), c.Via(mediumPlan), c, c.Via(rulePlan)} {
		for range perNode {
			queries.Go(func() { _, _ = client.Select(t.Context(), node, model.Query{}, nil) })
			<-busy
		}
	}
	if _, err := c.Latest(t.Context(), node, wire.Latest{}, nil); err != nil {
		t.Error(err)
	}
}

func TestConnectionsOfAllLanesAreBounded(t *testing.T) {
	f := newFleet(t)
	const limit = int(lanes) * perNode
	const perLane = 3 * perNode
	busy, free := make(chan struct{}, int(lanes)*perLane), make(chan struct{})
	f.serve(f.agentTLS(node), func(w http.ResponseWriter, _ *http.Request) {
		busy <- struct{}{}
		<-free
		_ = begin(w, node).End(false, nil)
	})
	c := f.client(Config{})
	var requests sync.WaitGroup
	for range perLane {
		requests.Go(func() { _, _ = c.Via(longPlan).Select(t.Context(), node, model.Query{}, nil) })
		requests.Go(func() { _, _ = c.Via(mediumPlan).Select(t.Context(), node, model.Query{}, nil) })
		requests.Go(func() { _, _ = c.Select(t.Context(), node, model.Query{}, nil) })
		requests.Go(func() { _, _ = c.Via(rulePlan).Select(t.Context(), node, model.Query{}, nil) })
		requests.Go(func() { _, _ = c.Latest(t.Context(), node, wire.Latest{}, nil) })
	}
	for range limit {
		<-busy
	}
	close(free)
	requests.Wait()
	if got := int(f.dials.Load()); got != limit {
		t.Errorf("%d connections, want %d", got, limit)
	}
}

func TestConnectionOfACollisionIsKept(t *testing.T) {
	f := newFleet(t)
	busy, free := make(chan struct{}), make(chan struct{})
	f.serve(f.agentTLS(node), func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == wire.ChunksPath {
			busy <- struct{}{}
			<-free
		}
		_ = begin(w, node).End(false, nil)
	})
	c := f.client(Config{})
	fetchLatest := func() {
		if _, err := c.Latest(t.Context(), node, wire.Latest{}, nil); err != nil {
			t.Error(err)
		}
	}
	for range 2 {
		var round sync.WaitGroup
		round.Go(func() { _, _ = c.Via(rulePlan).Select(t.Context(), node, model.Query{}, nil) })
		<-busy
		fetchLatest()
		free <- struct{}{}
		round.Wait()

		collided := time.Now()
		for range perNode {
			fetchLatest()
		}
		c.dialer.sweep(c.inRoster, collided)
	}
	if got := f.dials.Load(); got != perNode {
		t.Errorf("%d connections were opened, want %d", got, perNode)
	}
}

func TestAgentMoves(t *testing.T) {
	f := newFleet(t)
	config := f.agentTLS(node)
	old := f.serve(config, frames(node, "old")).Listener.Addr()
	now := f.serve(config, frames(node, "new")).Listener.Addr()
	c := f.client(Config{})
	for _, step := range []struct {
		want  string
		at    net.Addr
		dials int32
	}{
		{"old", old, 1},
		{"old", old, 1},
		{"new", now, 2},
		{"new", now, 2},
	} {
		f.put(node, step.at, roster.Alive)
		got, err := c.Select(t.Context(), node, model.Query{}, nil)
		if err != nil || string(got.Chunks[0]) != step.want {
			t.Fatalf("got %q, %v; want %q", got.Chunks, err, step.want)
		}
		if n := f.dials.Load(); n != step.dials {
			t.Errorf("%d connections, want %d", n, step.dials)
		}
	}
}

func gauge(t *testing.T, g prometheus.Gauge) float64 {
	t.Helper()
	reg := prometheus.NewRegistry()
	reg.MustRegister(g)
	families, err := reg.Gather()
	if err != nil {
		t.Fatal(err)
	}
	return families[0].GetMetric()[0].GetGauge().GetValue()
}
