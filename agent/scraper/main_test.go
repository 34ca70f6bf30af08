package scraper

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"log/slog"
	"maps"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/model/value"
	"go.uber.org/goleak"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
	"github.com/rollcall-metrics/rollcall/pkg/testing/memnet"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const interval = 30 * time.Second

// A node runs a scraper in simulated time, with pods on a network in memory. It is the scraper's store.
type node struct {
	*Scraper
	t    *testing.T
	cfg  Config
	disk vfs.FS
	stop func()
	// namespaces is [Env.Namespaces], from the next start on.
	namespaces []string
	list       targets.List
	// credentials and token are sent with each update.
	credentials map[string]targets.Credentials
	token       targets.Token
	// storeDelay is how long AddScraped takes, in nanoseconds.
	storeDelay atomic.Int64
	// noSummary hides the kubelet's summary.
	noSummary, diskIsShort atomic.Bool
	// hanging, if not nil, blocks Select until it is closed.
	hanging chan struct{}

	mu        sync.Mutex
	listeners map[string]*memnet.Listener // by address
	dialed    []string
	running   map[string]bool             // the UIDs in the kubelet's summary
	pods      map[string]model.PodSamples // by UID
	// samples has those since the last call of after, and history all.
	samples, history []labelled.Sample
	batches          []labelled.Batch
}

// A pod is a target with its server.
type pod struct {
	*targets.Target
	pool    *targets.Pool
	handler atomic.Pointer[http.HandlerFunc]
}

func onNode(t *testing.T, cfg Config, test func(n *node)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		n := &node{t: t, cfg: cfg, disk: vfs.NewMem(), listeners: map[string]*memnet.Listener{}, running: map[string]bool{}}
		n.list = targets.List{Pools: map[string]*targets.Pool{}, Reserved: []string{"machine_cpu_cores"}}
		n.pods = map[string]model.PodSamples{}
		n.cfg.Dial = n.dial
		n.start()
		t.Cleanup(func() { n.stop() })
		test(n)
	})
}

func (n *node) start() {
	env := Env{FS: n.disk, Store: n, Latest: n.latest, Series: n, DiskIsShort: n.diskIsShort.Load, Namespaces: n.namespaces}
	n.Scraper = New(n.cfg, env, slog.New(slog.DiscardHandler), prometheus.NewRegistry())
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { n.Run(ctx) })
	n.stop = func() {
		cancel()
		running.Wait()
	}
}

func (n *node) dial(ctx context.Context, network, address string) (net.Conn, error) {
	n.mu.Lock()
	l := n.listeners[address]
	n.dialed = append(n.dialed, address)
	n.mu.Unlock()
	if l == nil {
		return nil, errors.New("connection refused")
	}
	return l.Dial(ctx, network, address)
}

func (n *node) latest() (slot int64, summary model.Scrape, ok bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for uid := range n.running {
		summary.Groups = append(summary.Groups, n.pods[uid])
	}
	return time.Now().Unix() / 15 * 15, summary, !n.noSummary.Load()
}

func (n *node) Append(b labelled.Batch) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.batches = append(n.batches, b)
}

func (n *node) AddScraped(_ time.Time, samples []labelled.Sample) {
	time.Sleep(time.Duration(n.storeDelay.Load()))
	n.mu.Lock()
	defer n.mu.Unlock()
	n.samples = append(n.samples, samples...)
	n.history = append(n.history, samples...)
}

// Select returns each sample as a series of its own.
func (n *node) Select(_ context.Context, start, end int64, matchers []*labels.Matcher) iter.Seq2[labelled.Series, error] {
	return func(yield func(labelled.Series, error) bool) {
		if n.hanging != nil {
			<-n.hanging
		}
		for _, s := range n.stored(matchers...) {
			if s.T >= start && s.T <= end && !yield(labelled.Series{Labels: s.Labels, Points: []aggregate.Point{{T: s.T, V: s.V}}}, nil) {
				return
			}
		}
	}
}

// stored returns the samples that match, in the order in which they were added.
func (n *node) stored(matchers ...*labels.Matcher) []labelled.Sample {
	n.mu.Lock()
	defer n.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(n.history), func(s labelled.Sample) bool { return !model.Matchers(matchers).MatchSeries(s.Labels) })
}

// ups returns the samples of a pod's series up.
func (n *node) ups(p *pod) []labelled.Sample {
	return n.stored(model.Equal(model.NameLabel, targets.Up), model.Equal(targets.JobLabel, p.Pod.Name))
}

// wantNeverDown checks that a pod has been scraped, and always with success.
func (n *node) wantNeverDown(p *pod) {
	n.t.Helper()
	ups := n.ups(p)
	if len(ups) == 0 || slices.ContainsFunc(ups, func(s labelled.Sample) bool { return s.V == 0 }) {
		n.t.Errorf("%s has not always been up: %v", p.Pod.Name, ups)
	}
}

// scrapes calls scrape several times.
func (n *node) scrapes(count int) {
	for range count {
		n.scrape()
	}
}

// pass lets some time pass without an update.
func pass(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

// run puts a pod without a target into the summary. Its container starts now.
func (n *node) run(namespace, name string) {
	now := time.Now().Unix()
	n.mu.Lock()
	defer n.mu.Unlock()
	n.running[name] = true
	n.pods[name] = model.PodSamples{
		Pod: model.PodRef{Namespace: namespace, Name: name, UID: name}, Samples: []model.Sample{{Start: now}, {Name: "app", Start: now}},
	}
}

// add adds a confined pod that returns a text. It is scraped after the next update.
func (n *node) add(namespace, name, text string) *pod {
	ip := netip.AddrFrom4([4]byte{10, 0, 0, byte(len(n.list.Pools) + 1)})
	p := &pod{pool: &targets.Pool{Untrusted: true, HonorTimestamps: true, FollowRedirects: true}}
	p.Target = &targets.Target{
		Pool: name, URL: fmt.Sprintf("http://%s:80/metrics", ip), Labels: labels.FromStrings("job", name, "namespace", namespace),
		Interval: interval, Timeout: 10 * time.Second, Pod: model.PodRef{Namespace: namespace, Name: name, UID: name}, IP: ip, Confined: true,
	}
	p.returns(text)
	n.list.Pools[name], n.list.Targets = p.pool, append(n.list.Targets, p.Target)
	n.run(namespace, name)
	n.serve(netip.AddrPortFrom(ip, 80), p, func(l net.Listener) net.Listener { return l })
	return p
}

// serve serves a pod at an address.
func (n *node) serve(at netip.AddrPort, p *pod, wrap func(net.Listener) net.Listener) {
	l := memnet.Listen(at)
	server := &http.Server{
		ErrorLog: slog.NewLogLogger(slog.DiscardHandler, slog.LevelError),
		Handler:  http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { (*p.handler.Load())(w, r) }),
	}
	go func() { _ = server.Serve(wrap(l)) }()
	n.t.Cleanup(func() { _ = server.Close() })
	n.mu.Lock()
	defer n.mu.Unlock()
	n.listeners[at.String()] = l
}

func (n *node) setRunning(uid string, running bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	delete(n.running, uid)
	if running {
		n.running[uid] = true
	}
}

func (p *pod) handles(h http.HandlerFunc) { p.handler.Store(&h) }

func (p *pod) returns(text string) {
	p.handles(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "text/plain; version=0.0.4")
		_, _ = w.Write([]byte(text))
	})
}

// update sends a copy of the list, as an aggregator does.
func (n *node) update() {
	list := targets.List{Pools: map[string]*targets.Pool{}, Reserved: n.list.Reserved}
	var hash strings.Builder
	for _, t := range n.list.Targets {
		list.Targets = append(list.Targets, new(*t))
		list.Pools[t.Pool] = new(*n.list.Pools[t.Pool])
		fmt.Fprint(&hash, *t, *list.Pools[t.Pool])
	}
	n.Apply(targets.Update{Hash: hash.String(), List: &list, Credentials: n.credentials, Token: n.token})
}

// scrape sends an update, and waits until each target has been scraped at least once. It returns the last value of each
// series that was stored meanwhile, except markers. A stale marker is "stale".
func (n *node) scrape() map[string]string { return n.after(n.update) }

// wait is like scrape, without the update.
func (n *node) wait() map[string]string { return n.after(func() {}) }

// after is like scrape, with another action than the update. The result includes the stale markers that the action
// causes, which may be stored before it returns.
func (n *node) after(action func()) map[string]string {
	synctest.Wait()
	n.mu.Lock()
	n.samples = nil
	n.mu.Unlock()
	action()
	time.Sleep(interval + 12*time.Second)
	synctest.Wait()
	n.mu.Lock()
	defer n.mu.Unlock()
	values := map[string]string{}
	for _, s := range n.samples {
		if s.Labels.Get(model.NameLabel) == targets.MarkerMetric {
			continue
		}
		name := s.Labels.Get(model.NameLabel) + s.Labels.MatchLabels(false, "namespace").String()
		if s.Labels.Get(model.NamespaceLabel) != "shop" {
			name = s.Labels.Get(model.NamespaceLabel) + "/" + name
		}
		values[name] = fmt.Sprint(s.V)
		if value.IsStaleNaN(s.V) {
			values[name] = "stale"
		}
	}
	return values
}

// want checks some values. An empty one means that the series has no sample.
func (n *node) want(got, want map[string]string) {
	n.t.Helper()
	for _, series := range slices.Sorted(maps.Keys(want)) {
		if got[series] != want[series] {
			n.t.Errorf("%s is %q, want %q; got %.1000s", series, got[series], want[series], fmt.Sprint(got))
		}
	}
}

func (n *node) status(p *pod) targets.Status {
	all := n.Statuses()
	if i := slices.IndexFunc(all, func(s targets.Status) bool { return s.ID == p.ID() }); i >= 0 {
		return all[i]
	}
	return targets.Status{}
}

// wantStatus checks the health of a pod, and a part of its error.
func (n *node) wantStatus(p *pod, health, why string) {
	n.t.Helper()
	if s := n.status(p); s.Health != health || !strings.Contains(s.Error, why) || why == "" && s.Error != "" {
		n.t.Errorf("%s is %s with %q, want %s with %q", p.Pod.Name, s.Health, s.Error, health, why)
	}
}

// lastBatch returns the error of the newest record that the node was scraped.
func (n *node) lastBatch() error {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.batches[len(n.batches)-1].Err
}

// manySeries returns the lines of some series of a metric, whose values begin at a number.
func manySeries(metric string, first, count int) string {
	var text strings.Builder
	for i := range count {
		fmt.Fprintf(&text, "%s{id=\"%d\"} 1\n", metric, first+i)
	}
	return text.String()
}

// wantNote checks that a pod is up, and a part of its notes.
func (n *node) wantNote(p *pod, part string) {
	n.t.Helper()
	n.wantStatus(p, targets.HealthUp, "")
	if got := strings.Join(n.status(p).Notes, "; "); !strings.Contains(got, part) || part == "" && got != "" {
		n.t.Errorf("%s has the notes %q, want %q", p.Pod.Name, got, part)
	}
}
