package remotewrite

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"maps"
	"math"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/remotewrite"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
	"github.com/rollcall-metrics/rollcall/pkg/testing/labelledtest"
	"github.com/rollcall-metrics/rollcall/pkg/testing/remotewritetest"
)

// A collectingNode also has labelled series: of proc every 30 s, and of the kubelet's two sources
// every minute.
type collectingNode struct {
	*node
	series *labelledtest.Memory
	next   int64 // the first slot in which the sources were not read yet
}

func newCollectingNode(t *testing.T, ago time.Duration) *collectingNode {
	t.Helper()
	n := newNode(t, ago)
	return &collectingNode{n, &labelledtest.Memory{}, n.slot}
}

// collectUntil samples the node and reads its sources, up to a time.
func (n *collectingNode) collectUntil(end time.Time) {
	n.sampleUntil(end)
	sample := func(job, name string, at int64, pairs ...string) labelled.Sample {
		s := labelledtest.Sample(name, float64(at%100000)/4, append(pairs, "node", "node-1", "instance", "node-1", "job", job)...)
		s.T = at*1000 + 250
		return s
	}
	for ; n.next <= end.Unix(); n.next += slotSeconds {
		at := n.next
		if at%30 == 0 {
			n.series.Append(labelledtest.Batch(labelled.Proc, at, 30*time.Second, sample("node-exporter", "node_load1", at, "kubernetes_node", "node-1")))
		}
		if at%60 != 15 {
			continue
		}
		// One measurement is from the previous interval, and one pod is replaced every five minutes.
		const throttled = "container_cpu_cfs_throttled_periods_total"
		n.series.Append(labelledtest.Batch(labelled.Cadvisor, at, time.Minute,
			sample("kubelet", throttled, at-50, "namespace", "shop", "pod", "pay", "container", "app", "image", "unknown", "metrics_path", "/metrics/cadvisor"),
			sample("kubelet", throttled, at-2, "namespace", "shop", "pod", fmt.Sprint("job-", at/300), "container", "app", "image", "unknown", "metrics_path", "/metrics/cadvisor")))
		const relist = "kubelet_pleg_relist_duration_seconds"
		n.series.Append(labelledtest.Batch(labelled.Kubelet, at, time.Minute,
			sample("kubelet", relist+"_bucket", at, "le", "+Inf", "metrics_path", "/metrics"), sample("kubelet", relist+"_count", at, "metrics_path", "/metrics")))
	}
}

func (n *collectingNode) live(d time.Duration) {
	for end := time.Now().Add(d); time.Now().Before(end); {
		n.collectUntil(time.Now())
		time.Sleep(slotSeconds * time.Second)
	}
	synctest.Wait()
}

// sender returns a Sender of all sources that the configuration selects. A nil transport is the network.
func (n *collectingNode) sender(cfg remotewrite.Config, dir string, to http.RoundTripper, relieved func() bool) *Sender {
	return n.senderWith(cfg, dir, relieved, func(o *remotewrite.Options) {
		o.Transport = to
		if isFollower(o) {
			o.MaxRequest = 100 // so that a histogram needs several requests
		}
	})
}

func isFollower(o *remotewrite.Options) bool {
	_, isSummary := o.Feed.(*seriesBuilder)
	return !isSummary
}

func (n *collectingNode) senderWith(cfg remotewrite.Config, dir string, relieved func() bool, adjust func(*remotewrite.Options)) *Sender {
	return New(cfg, Agent{
		Node: "node-1", Resolution: slotSeconds * time.Second, Dir: dir, Relieved: relieved, adjust: adjust,
		Sources: []labelled.Source{labelled.Proc, labelled.Cadvisor, labelled.Kubelet}, Series: n.series,
	}, n.ring, slog.New(slog.DiscardHandler), prometheus.NewRegistry())
}

func runSender(t *testing.T, s *Sender) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan struct{})
	go func() { defer close(done); s.Run(ctx) }()
	return func() { cancel(); <-done }
}

// expected returns the samples of the summary and of some sources.
func (n *collectingNode) expected(sources ...labelled.Source) remotewritetest.Points {
	want := maps.Clone(n.want)
	for _, s := range n.series.Series {
		if !slices.Contains(sources, s.Source) {
			continue
		}
		all := []string{`cluster="test"`}
		s.Labels.Range(func(l labels.Label) {
			if !slices.Contains([]string{"job", "instance", "metrics_path", "image", "kubernetes_node"}, l.Name) {
				all = append(all, fmt.Sprintf("%s=%q", l.Name, l.Value))
			}
		})
		slices.Sort(all)
		for _, p := range s.Points {
			want.Set(strings.Join(all, ","), p.T, p.V)
		}
	}
	return want
}

// staleMarkers counts the stale markers.
func staleMarkers(p remotewritetest.Points) (n int) {
	for _, series := range p {
		for x := range maps.Values(series) {
			if math.Float64bits(x) == staleMarker {
				n++
			}
		}
	}
	return n
}

func TestSourcesAreBackfilled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, store, dir := newCollectingNode(t, 20*time.Minute), remotewritetest.NewStore(), t.TempDir()
		n.collectUntil(time.Now())
		stop := runSender(t, n.sender(testConfig, dir, store, nil))
		n.live(5 * time.Minute)
		store.Check(t, n.expected(labelled.Sources()...))

		store.SetFault(func(*http.Request) (*http.Response, error) { return nil, remotewritetest.ErrDown })
		n.live(5 * time.Minute)
		stop()
		n.live(5 * time.Minute)
		s := n.sender(testConfig, dir, store, nil)
		defer runSender(t, s)()
		n.live(time.Minute)
		store.SetFault(nil)
		n.live(6 * time.Minute)
		store.Check(t, n.expected(labelled.Sources()...))
		if got := staleMarkers(store.Got); got < 7 {
			t.Errorf("%d stale markers for the pods that ended", got)
		}
		if p := s.data().(status); len(p.Problems) > 0 || len(p.Sources) != 3 || p.Sources["proc"].Written == 0 {
			t.Errorf("status %+v", p)
		}
	})
}

func TestSourcesContinueAtTheNextAgent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, store := newCollectingNode(t, 10*time.Minute), remotewritetest.NewStore()
		n.collectUntil(time.Now())
		var relieved atomic.Bool
		old := n.sender(testConfig, t.TempDir(), store, relieved.Load)
		defer runSender(t, old)()
		n.live(5 * time.Minute)

		relieved.Store(true)
		next := n.sender(testConfig, t.TempDir(), store, nil)
		if err := next.Resume(old.Mark()); err != nil {
			t.Fatal(err)
		}
		var released remotewrite.Mark
		if err := json.Unmarshal([]byte(old.Mark()), &released); err != nil || released.Sent == 0 || released.Store != old.id {
			t.Errorf("a released agent reads the mark %+v: %v", released, err)
		}
		defer runSender(t, next)()
		n.live(5 * time.Minute)
		store.Check(t, n.expected(labelled.Sources()...))
	})
}

// A crash loses the newest labelled samples, which the store already has.
func TestSourcesAfterCrash(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, store, dir := newCollectingNode(t, 10*time.Minute), remotewritetest.NewStore(), t.TempDir()
		n.collectUntil(time.Now())
		stop := runSender(t, n.sender(testConfig, dir, store, nil))
		n.live(3 * time.Minute)
		saved := slices.Clone(n.series.Collected)
		n.live(2 * time.Minute)
		stop()
		n.series.Collected = saved
		defer runSender(t, n.sender(testConfig, dir, store, nil))()
		n.live(5 * time.Minute)
		store.Check(t, n.expected(labelled.Sources()...))
	})
}

func TestSourcesDoNotDelayTheSummary(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, store, hanging := newCollectingNode(t, time.Minute), remotewritetest.NewStore(), remotewritetest.NewStore()
		hanging.SetFault(func(r *http.Request) (*http.Response, error) {
			<-r.Context().Done()
			return nil, r.Context().Err()
		})
		s := n.senderWith(testConfig, t.TempDir(), nil, func(o *remotewrite.Options) {
			o.Transport = store
			if isFollower(o) {
				o.Transport = hanging
			}
		})
		defer runSender(t, s)()
		n.live(2 * time.Minute)
		for range 8 {
			n.live(slotSeconds * time.Second)
			store.Check(t, n.want)
		}
		if p := s.data().(status).Problems; len(p) != 1 || !strings.HasPrefix(p[0], "Sending the series of ") {
			t.Errorf("problems %q", p)
		}
	})
}

func TestSelectedSources(t *testing.T) {
	for text, want := range map[string][]labelled.Source{
		"":              {labelled.Cadvisor, labelled.Kubelet},
		"proc, kubelet": {labelled.Proc, labelled.Kubelet},
		"host":          nil, // is not collected
		"none":          nil,
	} {
		t.Run(text, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n, store, cfg := newCollectingNode(t, time.Minute), remotewritetest.NewStore(), testConfig
				cfg.Sources = text
				defer runSender(t, n.sender(cfg, t.TempDir(), store, nil))()
				n.live(4 * time.Minute)
				store.Check(t, n.expected(want...))
			})
		})
	}
	for _, text := range []string{"cpu", "none,proc"} {
		cfg := remotewrite.Config{URL: testConfig.URL, Sources: text}
		if err := cfg.Validate(); err == nil || !strings.Contains(err.Error(), "REMOTE_WRITE_SOURCES") {
			t.Errorf("%s: %v", text, err)
		}
	}
}

func TestUnsentSourcesAreLogged(t *testing.T) {
	for text, want := range map[string]int{"": 1, "proc,kubelet": 0} {
		var log strings.Builder
		agent := Agent{Node: "node-1", Resolution: slotSeconds * time.Second, Dir: t.TempDir(), Sources: []labelled.Source{labelled.Proc, labelled.Kubelet}}
		New(remotewrite.Config{URL: testConfig.URL, Sources: text}, agent, nil, slog.New(slog.NewTextHandler(&log, nil)), prometheus.NewRegistry())
		if got := strings.Count(log.String(), `variable=REMOTE_WRITE_SOURCES sources=[proc]`); got != want || strings.Count(log.String(), "\n") != want {
			t.Errorf("sources %q: the log is %q", text, &log)
		}
	}
}

func TestScrapedSeriesAreSent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, store := newCollectingNode(t, 0), remotewritetest.NewStore()
		cfg := testConfig
		cfg.Sources = "" // The default includes them.
		s := New(cfg, Agent{
			Node: "node-1", Resolution: slotSeconds * time.Second, Dir: t.TempDir(), Sources: []labelled.Source{labelled.Scrape}, Series: n.series,
			adjust: func(o *remotewrite.Options) { o.Transport = store },
		}, n.ring, slog.New(slog.DiscardHandler), prometheus.NewRegistry())
		defer runSender(t, s)()

		want := remotewritetest.Points{}
		for i := range 40 {
			at := time.Now().Unix()
			var samples []labelled.Sample
			if i < 20 {
				samples = append(samples, labelled.Sample{Labels: labels.FromStrings("__name__", "go_goroutines", "instance", "10.0.0.1:80", "job", "web"), T: at * 1000, V: float64(i)})
				want.Set(goroutines, at*1000, float64(i))
			}
			if i == 10 { // A target begins to set timestamps.
				late := (at - 100) * 1000
				samples = append(samples, labelled.Sample{Labels: labels.FromStrings("__name__", "late", "job", "web"), T: late, V: 1})
				want.Set(`__name__="late",cluster="test",job="web"`, late, 1)
			}
			if i == 5 { // A marker is not sent.
				samples = append(samples, labelled.Sample{Labels: targets.OutlineOfPod("shop", "web").Marker("why"), T: at * 1000, V: 15})
			}
			if i == 11 {
				want.Set(`__name__="late",cluster="test",job="web"`, at*1000, math.Float64frombits(staleMarker))
			}
			if i == 20 {
				want.Set(goroutines, at*1000, math.Float64frombits(staleMarker))
			}
			n.series.Append(labelledtest.Batch(labelled.Scrape, at, labelled.ScrapeSlot, samples...))
			n.live(labelled.ScrapeSlot)
		}
		maps.Copy(want, n.want)
		store.Check(t, want)
	})
}

const goroutines = `__name__="go_goroutines",cluster="test",instance="10.0.0.1:80",job="web"`
