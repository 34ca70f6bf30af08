package simulated

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	core "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/internalversion"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/endpoints/request"
	"k8s.io/apiserver/pkg/registry/rest"
	"k8s.io/client-go/kubernetes"
	"k8s.io/metrics/pkg/apis/metrics/v1beta1"

	"github.com/rollcall-metrics/rollcall/aggregator/api/alerts"
	"github.com/rollcall-metrics/rollcall/aggregator/api/dashboard"
	"github.com/rollcall-metrics/rollcall/aggregator/api/metricsapi"
	"github.com/rollcall-metrics/rollcall/aggregator/api/namespaces"
	promapi "github.com/rollcall-metrics/rollcall/aggregator/api/prometheus"
	"github.com/rollcall-metrics/rollcall/aggregator/api/workloads"
	"github.com/rollcall-metrics/rollcall/aggregator/changelog"
	allnodes "github.com/rollcall-metrics/rollcall/aggregator/fleet"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet/agents"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet/fanout"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet/inventory"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet/placement"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet/snapshot"
	kubeobjects "github.com/rollcall-metrics/rollcall/aggregator/kube/objects"
	"github.com/rollcall-metrics/rollcall/aggregator/kube/pods"
	"github.com/rollcall-metrics/rollcall/aggregator/kube/watcher"
	"github.com/rollcall-metrics/rollcall/aggregator/kube/watcher/watchertest"
	"github.com/rollcall-metrics/rollcall/aggregator/promql"
	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/member/identity"
	"github.com/rollcall-metrics/rollcall/pkg/query"
)

// An aggregator is one run of an aggregator: a real one, but for gossip and for what
// k8s.io/apiserver does.
type aggregator struct {
	*link
	fleet   *fleet
	api     *watchertest.Server
	every   time.Duration // its resolution, from its next start on
	storage map[string]rest.Storage
	v1      http.Handler   // /api/v1
	prom    *http.ServeMux // Prometheus' routes
	board   *dashboard.Handler
	fanout  *fanout.Fanout
	stock   *inventory.Inventory
	source  *allnodes.Scoped
	// evaluator is that of prom.
	evaluator *promql.Evaluator
	// handover is nil while the aggregator does not run.
	handover atomic.Pointer[changelog.Handover]
	close    func()
}

func newAggregator(f *fleet, api *watchertest.Server) *aggregator {
	a := &aggregator{link: f.network.link(netip.Addr{}), fleet: f, api: api, every: resolution}
	a.start()
	f.t.Cleanup(func() { a.close() })
	return a
}

// restart ends the aggregator and begins another one, which knows nothing.
func (a *aggregator) restart() {
	a.close()
	a.start()
	synctest.Wait()
}

func (a *aggregator) start() {
	f, reg := a.fleet, prometheus.NewRegistry()
	id := f.identity(identity.Aggregator, "aggregator")
	client := agents.New(agents.Config{Dial: a.dial}, agents.RosterFunc(a.lookup), id, silent, reg)
	questions := fanout.New(fanout.Config{InFlight: f.inFlight}, client, reg)
	a.fanout = questions
	newest := snapshot.New(a.every, client, questions, &f.expected, reg)
	server, err := kubernetes.NewForConfig(a.api.Config())
	if err != nil {
		f.t.Fatal(err)
	}
	recorder, watches := changelog.New(changelog.Config{}), watcher.NewMetrics(reg)
	watched := kubeobjects.New(kubeobjects.Config{Client: server, Recorder: recorder}, watches, silent)
	running := pods.New(pods.Config{Pods: server.CoreV1().Pods(""), Feed: watched.Pods}, watches, silent, reg)
	stock := inventory.New(inventory.Config{
		Agents: client, Identity: id, Members: a.watch, Expected: &f.expected, Store: &f.register, Objects: objects{f},
	}, silent, reg)
	a.stock = stock
	keeper, err := placement.New(f.placement, placement.Sources{Inventory: stock, Identity: id, Expected: f.expected.Nodes, Nodes: &f.listed}, silent, reg)
	if err != nil {
		f.t.Fatal(err)
	}
	a.storage = metricsapi.Storage(&metricsapi.Fleet{Snapshot: newest, Nodes: &f.expected, Pods: running, Joined: func() error { return nil }}, reg)
	all := (&allnodes.Fleet{
		Expected: &f.expected, Joined: func() bool { return true }, Fanout: questions, Agents: client, Snapshot: newest,
		Placements: running, Recorder: recorder, Resolution: a.every, Inventory: stock, Bundles: client, Via: func(r agents.Route) allnodes.Agents { return client.Via(r) },
	}).Scoped(query.Policy{Anonymous: true})
	a.source = all
	a.board = dashboard.New(dashboard.Config{Resolution: a.every}, newest, all.Reserve(), reg)
	a.prom = http.NewServeMux()
	a.evaluator = promql.New(promql.Config{
		Resolution: a.every, Timeout: 5 * time.Second, Memory: questions.Memory(), Objects: stock.Objects(objects{f}),
		Recordings: f.alerts.recordings(),
	}, all, silent)
	promapi.New(a.evaluator, new(alerts.Source), reg).AddTo(a.prom)
	byWorkload := &workloads.Source{Policy: all.Policy(), Fleet: all, Memory: questions.Memory()}
	a.v1 = apiv1.New(apiv1.Config{
		Resolution: a.every, Timeout: 5 * time.Second, States: byWorkload, Workloads: byWorkload, Rankings: byWorkload, Sums: &namespaces.Source{Fleet: all, Memory: questions.Memory()},
	}, all)
	ctx, stop := context.WithCancel(f.t.Context())
	var following sync.WaitGroup
	following.Go(func() { running.Run(ctx) })
	following.Go(func() { watched.Run(ctx) })
	following.Go(func() {
		nodes := watcher.New("nodes", func() string { return "" }, silent, watches)
		watcher.Run(ctx, nodes, watcher.Source[*core.NodeList]{Client: server.CoreV1().Nodes()}, watched.Nodes)
	})
	following.Go(func() { stock.Run(ctx) })
	following.Go(func() { keeper.Run(ctx) })
	a.moveChanges(ctx, &following, recorder, client, reg)
	a.runAlerts(ctx, &following, reg)
	a.close = func() {
		a.handover.Store(nil)
		stop()
		following.Wait()
		a.board.Close()
		newest.Close()
		questions.Close()
		client.Close()
	}
}

// show is what the aggregator says of a pod "namespace/name" or of a node, by Get and
// by List: its usage, or why there is none.
func (a *aggregator) show(name string) string {
	a.fleet.t.Helper()
	namespace, pod, isPod := strings.Cut(name, "/")
	kind, id := "nodes", name
	if isPod {
		kind, id = "pods", pod
	}
	ctx := request.WithNamespace(a.fleet.t.Context(), namespace)
	if !isPod {
		ctx = request.WithNamespace(ctx, "")
	}
	got, err := a.storage[kind].(rest.Getter).Get(ctx, id, &metav1.GetOptions{})
	var one string
	switch m := got.(type) {
	case *v1beta1.PodMetrics:
		one = a.fleet.pod(m)
	case *v1beta1.NodeMetrics:
		one = a.fleet.metrics(m.Usage) + a.fleet.when(m.Timestamp, m.Window)
	default:
		one = why(err, name)
	}
	listed := a.list(kind, namespace, &internalversion.ListOptions{FieldSelector: fields.OneTermEqualSelector("metadata.name", id)})
	if want := []string{name + ": " + one}; err == nil && !slices.Equal(listed, want) || err != nil && len(listed) > 0 {
		a.fleet.t.Errorf("got %s, listed %q", one, listed)
	}
	return one
}

// why is the reason of a 404.
func why(err error, name string) string {
	status, ok := errors.AsType[*apierrors.StatusError](err)
	if !ok || status.ErrStatus.Code != 404 {
		return fmt.Sprintf("error: %v", err)
	}
	_, says, ok := strings.Cut(status.Error(), fmt.Sprintf("%q not found: ", name))
	if !ok {
		return "404 without a reason: " + status.Error()
	}
	return "none: " + says
}

// list is a list as "name: usage" each.
func (a *aggregator) list(kind, namespace string, options *internalversion.ListOptions) []string {
	a.fleet.t.Helper()
	all, _ := a.page(kind, namespace, options)
	return all
}

// page is a list, and the token for the next one.
func (a *aggregator) page(kind, namespace string, options *internalversion.ListOptions) (all []string, token string) {
	a.fleet.t.Helper()
	if kind == "nodes" {
		namespace = ""
	}
	list, err := a.storage[kind].(rest.Lister).List(request.WithNamespace(a.fleet.t.Context(), namespace), options)
	if whole, ok := list.(runtime.CacheableObject); ok {
		list = whole.GetObject()
	}
	switch l := list.(type) {
	case *v1beta1.PodMetricsList:
		token = l.Continue
		for i := range l.Items {
			m := &l.Items[i]
			all = append(all, m.Namespace+"/"+m.Name+": "+a.fleet.pod(m))
		}
	case *v1beta1.NodeMetricsList:
		token = l.Continue
		for i := range l.Items {
			m := &l.Items[i]
			all = append(all, m.Name+": "+a.fleet.metrics(m.Usage)+a.fleet.when(m.Timestamp, m.Window))
		}
	default:
		a.fleet.t.Errorf("list of %s: %v", kind, err)
	}
	return all, token
}

// pod is usage as "container cpu memory, … @timestamp window", the timestamp in
// seconds since the fleet began.
func (f *fleet) pod(m *v1beta1.PodMetrics) string {
	all := make([]string, len(m.Containers))
	for i, c := range m.Containers {
		all[i] = c.Name + " " + f.metrics(c.Usage)
	}
	return strings.Join(all, ", ") + f.when(m.Timestamp, m.Window)
}

func (f *fleet) metrics(l core.ResourceList) string {
	s := fmt.Sprint(l.Cpu(), " ", l.Memory())
	if swap, ok := l[metricsapi.Swap]; ok {
		s += fmt.Sprint(" swap ", swap.String())
	}
	return s
}

func (f *fleet) when(at metav1.Time, window metav1.Duration) string {
	return fmt.Sprintf(" @%d %v", at.Unix()-f.epoch, window.Duration)
}
