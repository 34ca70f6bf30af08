package main

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/copies/register"
	"github.com/rollcall-metrics/rollcall/aggregator/sink/sqlsink"
	"github.com/rollcall-metrics/rollcall/aggregator/sink/sqlsink/sqltest"
	"github.com/rollcall-metrics/rollcall/e2e/fleet/standin"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/remotewrite"
	"github.com/rollcall-metrics/rollcall/pkg/testing/promtest"
	"github.com/rollcall-metrics/rollcall/pkg/testing/testenv"
)

// TestOutages_Slow has a real MariaDB and a real Prometheus away. Meanwhile an aggregator is killed
// each minute, when the other one is back, and once an agent. Clients are answered all the
// while. In the end both have every sample from before and after that, as the stand-ins
// served it, and none twice.
//
// With ROLLCALL_SOAK, the database is down for 10 minutes and the store for 30, and the programs
// that are killed run as separate processes. Without it, the outages last 4 and 12 slots of one
// second. The tests of sqlsink and remotewrite cover long outages in simulated time.
func TestOutages_Slow(t *testing.T) {
	testenv.Slow(t, "runs in real time")
	const minute = 4 // slots
	soak := os.Getenv("ROLLCALL_SOAK") != ""
	slot, outage, history, network := fastSlots, minute*fastSlots, int64(120), 53 // history is in slots
	if soak {
		slot, outage, history, network = defaultSlots, 10*time.Minute, 480, 55 // both variants may run at once
	}
	database, db := startDatabase(t)
	store := promtest.Run(t, fmt.Sprintf("127.%d.255.2:19090", network), "storage: {tsdb: {out_of_order_time_window: 1d}}", "--web.enable-remote-write-receiver")
	receiver, storeAway := stopAfter(t, store, 6) // of one slot each
	sink := sqlsink.Config{
		Server: sqlsink.Server{Host: sqltest.Host, Port: strconv.Itoa(database.Port), User: "root", Database: "nodes"},
		Pods:   true, Retention: 24 * time.Hour,
	}
	r := startFleet(t, network, Config{
		Nodes: 3, Aggregators: 2, Pods: 10, Resolution: slot, Backfill: time.Duration(history) * slot,
		Store: remotewrite.Config{URL: receiver + "/api/v1/write", Backfill: remotewrite.Backfill{Initial: "1d", Rate: "100000"}}, Database: sink,
	}, func(f *Fleet) {
		if !soak {
			// Without a seed, aggregators that start in different seconds may differ in knownSince for a minute.
			if err := register.Seed(t.Context(), &f.register, f.began.Unix(), nil); err != nil {
				t.Fatal(err)
			}
			return
		}
		binary := build(t, "aggregator")
		for _, a := range f.aggregators {
			a.begin = func(context.Context) (func(context.Context) error, error) {
				_, run, err := apart(a.name, binary, append(a.arguments(), "--node-timeout", a.cfg.Fanout.NodeTimeout.String(),
					"--sql-host", sink.Server.Host, "--sql-port", sink.Server.Port, "--sql-user", sink.Server.User, "--sql-pods", "--sql-retention", sink.Retention.String()))
				return run, err
			}
		}
	})
	awaitRows := func(n *node) {
		t.Helper()
		since := time.Now().Unix()
		r.eventually("new rows of "+n.name, func() bool {
			var rows int
			err := db.QueryRow("SELECT COUNT(*) FROM node_metrics WHERE node_name = ? AND collected_at >= FROM_UNIXTIME(?)", n.name, since).Scan(&rows)
			return err == nil && rows >= 2
		})
	}
	awaitRows(r.nodes[0])
	for _, table := range []string{"node_metrics", "pod_metrics"} { // so that only aggregators keep rows from being there twice
		if _, err := db.Exec("ALTER TABLE " + table + " DROP PRIMARY KEY, ADD KEY (collected_at)"); err != nil {
			t.Fatal(err)
		}
	}
	<-storeAway
	if soak {
		binary, n := build(t, "agent"), r.nodes[1]
		r.order("/nodes/" + n.name + "/agent?action=stop")
		n.begin = func(context.Context) (func(context.Context) error, error) {
			_, run, err := apart(n.name, binary, n.arguments())
			return run, err
		}
		r.order("/nodes/" + n.name + "/agent?action=start")
	}

	to := model.SlotOf(time.Now(), slot)
	past := func(slots int64) string {
		return fmt.Sprintf("partial=deny&start=%d&end=%d", to-slots*int64(slot/time.Second), to-20*int64(slot/time.Second))
	}
	normalize := func(response string) string { return response }
	if soak {
		normalize = withoutKnownSince // Separate processes share no register.
	}
	answered := r.askAlways(normalize,
		"/api/v1/node?"+past(history),
		"/api/v1/pod?"+past(100),
		"/api/v1/query_range?step=60&query="+url.QueryEscape(`sum by (node, namespace) (rate(container_cpu_usage_seconds_total{container!=""}[2m]))`)+"&"+past(history/2),
	)
	away, there := r.aggregators[0], r.aggregators[1]
	r.order("/aggregators/" + away.name + "?action=kill")
	pass := func(until time.Time) {
		t.Helper()
		for time.Now().Before(until) {
			answered()
			r.awaitSlots(r.nodes[0], minute)
			r.order("/aggregators/" + away.name + "?action=start")
			r.eventually(away.name+" answers in full", func() bool { return complete(t.Context(), away.url()) == nil })
			r.order("/aggregators/" + there.name + "?action=kill")
			away, there = there, away
		}
	}

	t.Log("the database is away, and the store since its first samples")
	database.Kill()
	killed := time.Now()
	pass(killed.Add(outage))
	r.order("/nodes/node-2/agent?action=kill")
	if err := database.Start(); err != nil {
		t.Fatal(err)
	}
	awaitRows(r.nodes[0])
	r.order("/nodes/node-2/agent?action=start")
	t.Log("the database is back, and a node")
	pass(killed.Add(3 * outage))
	if err := store.Start(); err != nil {
		t.Fatal(err)
	}
	answered()
	t.Log("the store is back")

	end := time.Now().Unix()
	for _, n := range r.nodes {
		r.awaitSlots(n, 1)
		truth := r.stored(n, end)
		r.judgeRows(db, n, truth)
		r.judgeStore(&promServer{r, store.URL}, n, truth)
	}
}

// startDatabase starts a MariaDB with a database called nodes.
func startDatabase(t *testing.T) (*sqltest.Server, *sql.DB) {
	t.Helper()
	server, err := sqltest.MariaDB()
	if errors.Is(err, sqltest.ErrMissing) {
		testenv.Missing(t, err)
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := server.Close(); err != nil {
			t.Error(err)
		}
	})
	db := server.Open("")
	defer db.Close()
	if _, err := db.Exec("CREATE DATABASE nodes"); err != nil {
		t.Fatal(err)
	}
	nodes := server.Open("nodes")
	t.Cleanup(func() { _ = nodes.Close() })
	return server, nodes
}

// stopAfter returns the address of a proxy that stops a store after so many requests, and then
// closes a channel.
func stopAfter(t *testing.T, store *promtest.Server, requests int) (string, <-chan struct{}) {
	backend, err := url.Parse(store.URL)
	if err != nil {
		t.Fatal(err)
	}
	proxy := httputil.NewSingleHostReverseProxy(backend)
	proxy.Transport = &http.Transport{DisableKeepAlives: true}
	proxy.ErrorHandler = func(w http.ResponseWriter, _ *http.Request, _ error) { w.WriteHeader(http.StatusBadGateway) }
	var one sync.Mutex // request at a time
	stopped := make(chan struct{})
	front := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		one.Lock()
		defer one.Unlock()
		proxy.ServeHTTP(w, req)
		if requests--; requests == 0 {
			if err := store.Stop(); err != nil {
				t.Error(err)
			}
			close(stopped)
		}
	}))
	t.Cleanup(front.Close)
	return front.URL, stopped
}

// askAlways has a client for each question ask all aggregators again and again until the test
// ends. After normalization, each response must equal the first, unless its status is 503 or 429. The returned
// function waits until each client has been answered anew.
func (r *running) askAlways(normalize func(string) string, questions ...string) (answered func()) {
	r.t.Helper()
	ctx, cancel := context.WithCancel(r.t.Context())
	answers := make([]atomic.Int64, len(questions))
	var clients sync.WaitGroup
	for i, question := range questions {
		want := ""
		r.eventually("an answer to "+question, func() bool {
			status, got, err := get(ctx, r.url()+question)
			want = normalize(got)
			return err == nil && status == http.StatusOK
		})
		clients.Go(func() {
			for ctx.Err() == nil {
				for _, a := range r.aggregators {
					status, got, err := get(ctx, a.url()+question)
					got = normalize(got)
					switch {
					case err != nil: // it was killed
					case status == http.StatusOK && got == want:
						answers[i].Add(1)
					case status != http.StatusServiceUnavailable && status != http.StatusTooManyRequests:
						r.t.Errorf("%s: the response to %s has status %d, and %s", a.name, question, status, difference(got, want))
						return
					}
				}
				select {
				case <-ctx.Done():
				case <-time.After(r.cfg.Resolution / 10):
				}
			}
		})
	}
	r.t.Cleanup(func() { cancel(); clients.Wait() })
	return func() {
		r.t.Helper()
		for i, question := range questions {
			enough := answers[i].Load() + 2 // one may have been under way
			r.eventually("new answers to "+question, func() bool { return answers[i].Load() >= enough })
		}
	}
}

func get(ctx context.Context, url string) (status int, body string, err error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return 0, "", err
	}
	resp, err := client().Do(req)
	if err != nil {
		return 0, "", err
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	return resp.StatusCode, string(b), err
}

// stored returns what a node's agent has of what was served to it until then, in the slots for
// which it asked: on a busy machine, the stand-in may get a request in the slot after.
func (r *running) stored(n *node, to int64) standin.Truth {
	r.t.Helper()
	from := to - int64(24*time.Hour/time.Second)
	_, a := ask(r.t, fmt.Sprintf("http://%s/api/v1/node?metrics=measured&start=%d&end=%d", n.cfg.LocalListen, from, to))
	if len(a.Nodes) != 1 {
		r.t.Fatalf("%s answers %+v", n.name, a)
	}
	truth := n.kubelet.Truth(from, to)
	served := truth.Slots
	truth.Slots = nil
	for _, point := range a.Nodes[0].Metrics {
		slot, found := int64(point["timestamp"]), -1
		for i, s := range served {
			if s.Entities[0].Values["measured"] == point["measured"] && (found < 0 || s.Slot <= slot) {
				found = i
			}
		}
		if found < 0 {
			r.t.Fatalf("%s has %v, which nobody served", n.name, point)
		}
		s := served[found]
		s.Slot = slot
		truth.Slots = append(truth.Slots, s)
	}
	return truth
}

// judgeRows waits until a database has a row for each sample, and compares them with the truth.
func (r *running) judgeRows(db *sql.DB, n *node, truth standin.Truth) {
	r.t.Helper()
	node, want := expected(truth)
	want[""] = node
	count := 0 // rows that are missing
	for _, s := range want {
		for slot, point := range s {
			_, hasCPU := point["cpu"]
			_, hasMemory := point["memory"]
			if !hasCPU && !hasMemory { // there is nothing to write
				delete(s, slot)
			}
		}
		count += len(s)
	}
	to := truth.Slots[len(truth.Slots)-1].Slot
	r.eventually(fmt.Sprintf("%d rows of %s", count, n.name), func() bool {
		var rows int
		err := db.QueryRow("SELECT (SELECT COUNT(*) FROM node_metrics WHERE node_name = ? AND collected_at <= FROM_UNIXTIME(?)) + "+
			"(SELECT COUNT(*) FROM pod_metrics WHERE node_name = ? AND collected_at <= FROM_UNIXTIME(?))", n.name, to, n.name, to).Scan(&rows)
		return err == nil && rows >= count
	})
	rows, err := db.Query("SELECT '', UNIX_TIMESTAMP(collected_at), cpu_millicores, memory_mb * 1048576 FROM node_metrics WHERE node_name = ? AND collected_at <= FROM_UNIXTIME(?) "+
		"UNION ALL SELECT CONCAT(namespace, '/', pod_name, '/', container_name), UNIX_TIMESTAMP(collected_at), cpu_nanocores / 1000000, memory_bytes FROM pod_metrics WHERE node_name = ? AND collected_at <= FROM_UNIXTIME(?)",
		n.name, to, n.name, to)
	if err != nil {
		r.t.Fatal(err)
	}
	defer rows.Close()
	type place struct {
		name string
		slot int64
	}
	seen := map[place]bool{}
	for rows.Next() {
		var name string
		var slot int64
		var cpu, memory *float64
		if err := rows.Scan(&name, &slot, &cpu, &memory); err != nil {
			r.t.Fatal(err)
		}
		point, ok := want[name][slot]
		at := place{name, slot}
		if !ok || seen[at] {
			r.t.Fatalf("%s %s has a row in slot %d that nobody served, or two: %t", n.name, name, slot, seen[at])
		}
		seen[at] = true
		for column, x := range map[string]*float64{"cpu": cpu, "memory": memory} {
			truth, ok := point[column]
			// Millicores are whole in the truth, and MiB have two decimals here.
			if ok != (x != nil) || (ok && math.Abs(*x-float64(truth)) > map[string]float64{"cpu": 0.51, "memory": 5300}[column]) {
				_, own := ask(r.t, fmt.Sprintf("http://%s/api/v1/node?start=%d&end=%d", n.cfg.LocalListen, slot, slot))
				row, _ := json.Marshal(x)
				r.t.Fatalf("%s of %s %s in slot %d: %s, the kubelet said %d, its agent %+v", column, n.name, name, slot, row, truth, own.Nodes)
			}
		}
		count--
	}
	if err := rows.Err(); err != nil || count != 0 {
		r.t.Errorf("%d rows are missing: %v", count, err)
	}
}

// judgeStore waits until a store has every sample of some families, as they were served.
func (r *running) judgeStore(store *promServer, n *node, truth standin.Truth) {
	r.t.Helper()
	type place struct {
		namespace, pod, container string
		at                        int64
	}
	first, last := truth.Slots[0].Slot, truth.Slots[len(truth.Slots)-1].Slot
	const oldest = 120 // seconds: what was measured before that is dropped
	for name, of := range map[string]func(standin.TruthEntity) bool{
		"container_cpu_usage_seconds_total":  func(e standin.TruthEntity) bool { return e.Container != "" },
		"container_memory_working_set_bytes": func(e standin.TruthEntity) bool { return e.Container != "" },
		"pod_memory_working_set_bytes":       func(e standin.TruthEntity) bool { return e.Pod != "" && e.Container == "" },
		"node_cpu_usage_seconds_total":       func(e standin.TruthEntity) bool { return e.Pod == "" },
	} {
		family := prometheusFamilies[name]
		want := map[place]float64{}
		for _, s := range truth.Slots {
			for _, e := range s.Entities {
				x, ok := e.Values[family.column]
				at := int64(e.Values["measured"])
				if p := (place{e.Namespace, e.Pod, e.Container, at}); ok && of(e) && s.Slot-at <= oldest {
					want[p] = float64(x) / family.per
				}
			}
		}
		r.eventually(fmt.Sprintf("%d samples of %s of %s", len(want), name, n.name), func() bool {
			missing := len(want)
			for _, s := range store.ask(fmt.Sprintf("%s{node=%q}[%ds] @ %d", name, n.name, last-first+2*oldest, last+oldest)) {
				for _, v := range s.Values {
					x, ok := want[place{s.Metric["namespace"], s.Metric["pod"], s.Metric["container"], int64(v.at)}]
					if ok && x != v.x {
						r.t.Fatalf("%v is %v at %v, the kubelet said %v", s.Metric, v.x, v.at, x)
					}
					if ok {
						missing--
					}
				}
			}
			return len(want) > 0 && missing == 0
		})
	}
}
