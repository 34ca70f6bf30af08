package remotewrite

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"math"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/remotewrite"
	"github.com/rollcall-metrics/rollcall/pkg/testing/promtest"
	"github.com/rollcall-metrics/rollcall/pkg/testing/remotewritetest"
	"github.com/rollcall-metrics/rollcall/pkg/testing/testenv"
)

// promAddress is where Prometheus listens in this test.
const promAddress = "127.98.21.1:19090"

// TestPrometheus sends two hours of history to a real Prometheus, which is away for half an
// hour of them, while the agent restarts.
func TestPrometheus(t *testing.T) {
	store := promtest.Run(t, promAddress, "", "--web.enable-remote-write-receiver")
	dir, n, now := t.TempDir(), newNode(t, 2*time.Hour), time.Now()
	agent := func() *Sender {
		cfg := testConfig
		cfg.URL = store.URL + "/api/v1/write"
		return New(cfg, Agent{Node: "node-1", Resolution: slotSeconds * time.Second, Dir: dir}, n.ring, slog.New(slog.DiscardHandler), prometheus.NewRegistry())
	}
	n.sampleUntil(now.Add(-40 * time.Minute))
	s := agent()
	sendAll(t, s.summary)
	n.slot += 120 // the newest sample was old, so all series have ended
	if err := store.Stop(); err != nil {
		t.Fatal(err)
	}
	for ago := 35 * time.Minute; ago >= 5*time.Minute; ago -= 5 * time.Minute {
		n.sampleUntil(now.Add(-ago))
		if ago == 20*time.Minute {
			s = agent()
		}
		ctx, cancel := context.WithCancel(t.Context()) // or it would wait for the store
		if err := s.summary.CatchUp(httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{GetConn: func(string) { cancel() }})); err == nil {
			t.Fatal("no error without a store")
		}
	}
	if err := store.Start(); err != nil {
		t.Fatal(err)
	}
	n.sampleUntil(now)
	sendAll(t, s.summary)

	got := &remotewritetest.Store{Got: askPrometheus(t, `{cluster!=""}[3h]`)}
	got.Check(t, n.want)
	if s.progress().Refused > 0 {
		t.Errorf("%d samples were refused", s.progress().Refused)
	}
	if want := newestVersion(t, store); s.progress().Protocol != want {
		t.Errorf("the sender uses version %v of the protocol, want %v", s.progress().Protocol, want)
	}
}

// newestVersion returns the newest version of the protocol that a Prometheus accepts. Releases that accept
// version 2 list its message in a flag.
func newestVersion(t *testing.T, store *promtest.Server) string {
	t.Helper()
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: time.Minute}
	resp, err := client.Get(store.URL + "/api/v1/status/flags")
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	var flags struct{ Data map[string]string }
	if err := json.NewDecoder(resp.Body).Decode(&flags); err != nil {
		t.Fatal(err)
	}
	if strings.Contains(flags.Data["web.remote-write-receiver.accepted-protobuf-messages"], "io.prometheus.write.v2.Request") {
		return "2.0"
	}
	return "1.0"
}

// A Prometheus without an out-of-order window rejects old history in words that the sender
// recognizes. The sender skips most of it, and delivers most of the last hour.
func TestPrometheusRejectsOldHistory(t *testing.T) {
	store := promtest.Run(t, promAddress, "", "--web.enable-remote-write-receiver")
	n := newNode(t, 6*time.Hour)
	n.sample()
	send := func(node, history string) remotewrite.Progress {
		cfg := remotewrite.Config{URL: store.URL + "/api/v1/write", Backfill: remotewrite.Backfill{Initial: history}, Labels: remotewrite.Pairs{Values: map[string]string{"cluster": node}}}
		s := New(cfg, Agent{Node: node, Resolution: slotSeconds * time.Second, Dir: t.TempDir()}, n.ring, slog.New(slog.DiscardHandler), prometheus.NewRegistry())
		sendAll(t, s.summary)
		return s.progress()
	}
	current := send("current", "45m")
	late := send("late", "1d")
	if current.Refused > 0 || late.Skipped["too_old"] < 3*3600 || late.Written < current.Written {
		t.Errorf("with 45 minutes of history: %+v; with 6 hours: %+v", current, late)
	}
}

// only1 is a network that refuses version 2.0 of the protocol.
type only1 struct{ http.Transport }

func (o *only1) RoundTrip(r *http.Request) (*http.Response, error) {
	if strings.Contains(r.Header.Get("Content-Type"), "write.v2") {
		return remotewritetest.Response(http.StatusUnsupportedMediaType, ""), nil
	}
	return o.Transport.RoundTrip(r)
}

// A sender that has lost its mark repeats samples, which Prometheus rejects. That does not block the sender, with or
// without an out-of-order window.
func TestPrometheusRejectsRepeats(t *testing.T) {
	for _, window := range []string{"0s", "5m"} {
		t.Run("window "+window, func(t *testing.T) {
			store := promtest.Run(t, promAddress, "storage: {tsdb: {out_of_order_time_window: "+window+"}}", "--web.enable-remote-write-receiver")
			for cluster, transport := range map[string]http.RoundTripper{"newest": nil, "first": &only1{http.Transport{DisableKeepAlives: true}}} {
				n := newNode(t, 20*time.Minute)
				send := func() remotewrite.Progress {
					cfg := testConfig
					cfg.URL = store.URL + "/api/v1/write"
					cfg.Labels.Values = map[string]string{"cluster": cluster}
					agent := Agent{Node: "node-1", Resolution: slotSeconds * time.Second, Dir: t.TempDir()}
					agent.adjust = func(o *remotewrite.Options) { o.Transport = transport }
					s := New(cfg, agent, n.ring, slog.New(slog.DiscardHandler), prometheus.NewRegistry())
					sendAll(t, s.summary)
					return s.progress()
				}
				n.sample()
				send()
				p := send()
				got := askPrometheus(t, `{cluster="`+cluster+`"}[1h]`).Count()
				if p.Refused == 0 || !p.SentUntil.Equal(*p.Newest) || got != n.want.Count() {
					t.Errorf("the store has %d of %d samples: %+v", got, n.want.Count(), p)
				}
			}
		})
	}
}

// Prometheus accepts the series of all sources, and ends those with a stale marker.
func TestPrometheusAcceptsSources_Slow(t *testing.T) {
	testenv.Slow(t, "starts Prometheus")
	store := promtest.Run(t, promAddress, "", "--web.enable-remote-write-receiver")
	cfg, dir, n, now := testConfig, t.TempDir(), newCollectingNode(t, 40*time.Minute), time.Now()
	cfg.URL = store.URL + "/api/v1/write"
	last := now.Add(-time.Second)                                         // A reading of this second may be dated after the query.
	for _, until := range []time.Time{now.Add(-20 * time.Minute), last} { // the agent restarts in between
		n.collectUntil(until)
		s := n.senderWith(cfg, dir, nil, func(o *remotewrite.Options) {
			if feed, ok := o.Feed.(*sourceFeed); ok {
				feed.since = 0 // the readings are from before the sender's start
				o.MaxRequest = 100
			}
		})
		for _, f := range s.followers {
			sendAll(t, f.Sender)
			if p := f.Report("", new(obs.Problems)); p.Refused > 0 {
				t.Errorf("%+v", p)
			}
		}
	}
	n.want = remotewritetest.Points{} // the summary was not sent
	want := n.expected(labelled.Sources()...)
	for _, series := range want { // range selectors omit stale markers
		maps.DeleteFunc(series, func(_ int64, x float64) bool { return math.IsNaN(x) })
	}
	(&remotewritetest.Store{Got: askPrometheus(t, `{cluster!=""}[3h]`)}).Check(t, want)
	// Without the markers, the lookback would find two of these pods at most times.
	for _, series := range askPrometheus(t, `count(container_cpu_cfs_throttled_periods_total{pod=~"job-.*"})[30m:10s]`) {
		if counts := slices.Compact(slices.Sorted(maps.Values(series))); !slices.Equal(counts, []float64{1}) {
			t.Errorf("the numbers of current pods are %v, want only 1", counts)
		}
	}
}

// sendAll sends without waiting for turns.
func sendAll(t *testing.T, s *remotewrite.Sender) {
	t.Helper()
	if err := s.CatchUp(t.Context()); err != nil {
		t.Fatal(err)
	}
}

// askPrometheus returns the result of a query for a range vector.
func askPrometheus(t *testing.T, query string) remotewritetest.Points {
	t.Helper()
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: time.Minute}
	resp, err := client.PostForm("http://"+promAddress+"/api/v1/query", url.Values{"query": {query}})
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	var answer struct {
		Data struct {
			Result []struct {
				Metric map[string]string
				Values [][2]any
			}
		}
	}
	if body, err := io.ReadAll(resp.Body); err != nil || json.Unmarshal(body, &answer) != nil {
		t.Fatalf("%v: %s", err, body)
	}
	got := remotewritetest.Points{}
	for _, s := range answer.Data.Result {
		var labels []string
		for name, value := range s.Metric {
			labels = append(labels, fmt.Sprintf("%s=%q", name, value))
		}
		slices.Sort(labels)
		for _, v := range s.Values {
			x, err := strconv.ParseFloat(v[1].(string), 64)
			if err != nil {
				t.Fatal(err)
			}
			got.Set(strings.Join(labels, ","), int64(math.Round(v[0].(float64)*1000)), x)
		}
	}
	return got
}
