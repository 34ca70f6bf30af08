package simulated

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	core "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/rollcall-metrics/rollcall/agent/holder"
	"github.com/rollcall-metrics/rollcall/agent/scraper"
	"github.com/rollcall-metrics/rollcall/aggregator/app"
	"github.com/rollcall-metrics/rollcall/aggregator/copies/placement"
	"github.com/rollcall-metrics/rollcall/aggregator/kube/monitors"
	"github.com/rollcall-metrics/rollcall/aggregator/kube/watcher/watchertest"
	"github.com/rollcall-metrics/rollcall/aggregator/scrape/discovery"
	"github.com/rollcall-metrics/rollcall/aggregator/scrape/monitor"
	"github.com/rollcall-metrics/rollcall/aggregator/serving"
	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/member/roster"
	"github.com/rollcall-metrics/rollcall/pkg/testing/memnet"
)

// trustedNamespace is trusted by the aggregators of [withScraping].
const trustedNamespace = "monitoring"

// A scraping has the monitors and the applications of a fleet. Pods reach the discoveries through the real watch.
type scraping struct {
	monitors    []*monitor.Object
	discoveries []*discovery.Discovery
	services    []serving.Service
	apps        sync.Map // *application by address
	// maxNamespaceSeries is the limit of the agents, from their next start on. 0 means none.
	maxNamespaceSeries int
	// deployed has the pods of all applications, including the deleted ones.
	deployed []*core.Pod
	// podMonitorsFail makes their list fail in the aggregators that start from now on.
	podMonitorsFail bool
}

// An application is a pod that serves metrics at the port http.
type application struct {
	*entity
	pod      string // with its namespace
	address  netip.AddrPort
	listener *memnet.Listener
	server   *http.Server
	// metrics returns the response, given the pod's age.
	metrics atomic.Pointer[func(age time.Duration) string]
}

// withScraping is like [withChurn] for three nodes that scrape. The namespace shop has a PodMonitor for all its pods.
func withScraping(t *testing.T, test func(c *churn), prepare ...func(*churn)) {
	t.Helper()
	scrapes := func(c *churn) {
		c.enableScraping()
		c.monitor("shop", "web", `{"selector": {}, "podMetricsEndpoints": [{"port": "http"}]}`)
		for _, name := range []string{"node-1", "node-2", "node-3"} {
			c.joinListed(name).start()
		}
	}
	withChurn(t, 0, 1, test, append([]func(*churn){scrapes}, prepare...)...)
}

// enableScraping lets the agents and aggregators scrape that start from now on.
func (f *fleet) enableScraping() {
	f.scraping = &scraping{}
	f.flags = append(f.flags, "--scrape", "--alert-trusted-namespaces="+trustedNamespace)
}

// joinListed is like [fleet.join] for a node that takes part in the placement of copies.
func (f *fleet) joinListed(name string) *node {
	n := f.join(name)
	f.listed.Set(placement.Node{Name: name, Created: time.Now()})
	return n
}

// monitor adds a PodMonitor.
func (f *fleet) monitor(namespace, name, spec string) {
	f.setMonitor(&monitor.Object{Kind: monitor.PodMonitor, Namespace: namespace, Name: name, Spec: spec})
}

func (f *fleet) setMonitor(o *monitor.Object) {
	f.scraping.monitors = append(f.scraping.monitors, o)
	for _, d := range f.scraping.discoveries {
		d.SetMonitor(o)
	}
}

// discover returns the discovery of a new aggregator, its store of Pods, and its work.
func (s *scraping) discover(env app.Env) (*discovery.Discovery, *monitors.PodStore, func(context.Context)) {
	d := discovery.New(env.Config.Discovery(""), env.Log)
	s.discoveries = append(s.discoveries, d)
	d.ReplaceServices(nil)
	d.ReplaceMonitors(discovery.ServiceMonitors, nil)
	if s.podMonitorsFail {
		d.SetWatchError(discovery.PodMonitors, errors.New("conversion failed"))
	} else {
		d.ReplaceMonitors(discovery.PodMonitors, s.monitors)
	}
	noKeys := func(context.Context, monitor.KeyRef) (string, error) { return "", errors.New("no such Secret") }
	return d, monitors.New(monitors.Config{Discovery: d}, nil, env.Log).Pods(), func(ctx context.Context) { d.Run(ctx, noKeys) }
}

// newScraper returns the scraper of an agent, or nil if the fleet does not scrape.
func (n *node) newScraper(a *agent, env scraper.Env, reg prometheus.Registerer) *scraper.Scraper {
	s := n.fleet.scraping
	if s == nil {
		return nil
	}
	dial := func(ctx context.Context, network, address string) (net.Conn, error) {
		found, ok := s.apps.Load(address)
		if !ok {
			return nil, errors.New("connection refused")
		}
		return found.(*application).listener.Dial(ctx, network, address)
	}
	env.Store, env.Latest = a.holder.Series(), a.ring.Latest
	env.Series = a.holder.Series().Reader(n.name)
	env.DiskIsShort = a.holder.Series().DiskIsShort
	created := scraper.New(scraper.Config{Dial: dial, MaxNamespaceSeries: s.maxNamespaceSeries}, env, silent, reg)
	a.holder.SetScraper(created)
	return created
}

// capabilities returns those that the node's agent announces.
func (n *node) capabilities() roster.Capabilities {
	all := holder.Capabilities &^ n.lacks
	if n.fleet.scraping != nil && n.lacks == 0 {
		all |= roster.CanScrapeRemote
	}
	if n.writes() && !n.isOldWriter {
		all |= roster.CanReportRemoteWrite
	}
	return all
}

func (n *node) sourceNames() (names []labelled.Source) {
	for _, source := range n.sources {
		names = append(names, source.Spec().Name)
	}
	if n.fleet.scraping != nil {
		names = append(names, labelled.Scrape)
	}
	return names
}

// requests returns a counter that grows by 2 a second, and a histogram in which each request takes between 0.1 and 1 s.
func requests(age time.Duration) string {
	const text = `# HELP http_requests_total Requests that were served.
# TYPE http_requests_total counter
http_requests_total{code="200"} %[1]v
# TYPE http_request_duration_seconds histogram
http_request_duration_seconds_bucket{le="0.1"} 0
http_request_duration_seconds_bucket{le="1"} %[1]v
http_request_duration_seconds_bucket{le="+Inf"} %[1]v
http_request_duration_seconds_count %[1]v
`
	return fmt.Sprintf(text, 2*float64(age.Milliseconds())/1000)
}

// startExporter starts an application without a pod, which returns [requests].
func (f *fleet) startExporter() *application {
	address := netip.AddrPortFrom(f.newAddress().Addr(), 8080)
	a := &application{address: address, listener: memnet.Listen(address)}
	a.serves(requests)
	began := time.Now()
	a.server = &http.Server{ErrorLog: nothing, Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = fmt.Fprint(w, (*a.metrics.Load())(time.Since(began)))
	})}
	go func() { _ = a.server.Serve(a.listener) }()
	f.t.Cleanup(func() { _ = a.server.Close() })
	f.scraping.apps.Store(address.String(), a)
	return a
}

// deploy starts an application that returns [requests].
func (f *fleet) deploy(node, namespace, name string) *application {
	a := f.startExporter()
	a.pod = namespace + "/" + name
	uid := name + "-" + a.address.Addr().String()
	f.set(&core.Pod{
		ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: name, UID: types.UID(uid), CreationTimestamp: metav1.Now()},
		Spec:       core.PodSpec{NodeName: node, Containers: []core.Container{{Name: "app", Ports: []core.ContainerPort{{Name: "http", ContainerPort: 8080}}}}},
		Status:     core.PodStatus{Phase: core.PodRunning, PodIP: a.address.Addr().String()},
	})
	f.scraping.deployed = append(f.scraping.deployed, f.pods[a.pod])
	a.entity = f.nodes[node].add(a.pod+"/"+uid, "app", schedule{10, 0})
	return a
}

func (a *application) serves(metrics func(age time.Duration) string) { a.metrics.Store(&metrics) }

// undeploy deletes the pod of an application.
func (f *fleet) undeploy(a *application) {
	_ = a.server.Close()
	a.end()
	f.forget(a.pod)
}

// stall keeps the additions and deletions of applications from an aggregator, without an error. resume delivers them at once.
func (f *fleet) stall(a *aggregator) (resume func()) {
	all, before, earlier := f.apis, maps.Clone(f.pods), len(f.scraping.deployed)
	f.apis = slices.DeleteFunc(slices.Clone(all), func(api *watchertest.Server) bool { return api == a.api })
	return func() {
		f.apis = all
		for _, p := range f.scraping.deployed[earlier:] {
			a.api.Set(p.DeepCopy())
			before[p.Namespace+"/"+p.Name] = p
		}
		for name, p := range before {
			if f.pods[name] == nil {
				a.api.Remove(p)
			}
		}
		synctest.Wait()
	}
}

// withoutAggregators stops all aggregators, and starts them again after calling during.
func (c *churn) withoutAggregators(during func()) {
	c.log("stop all aggregators")
	for _, a := range c.all {
		a.close()
	}
	during()
	c.log("start all aggregators")
	for _, a := range c.all {
		a.start()
	}
	synctest.Wait()
}
