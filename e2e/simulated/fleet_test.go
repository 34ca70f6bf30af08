package simulated

import (
	"cmp"
	"crypto/x509"
	"fmt"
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
	core "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/rollcall-metrics/rollcall/agent/holder"
	"github.com/rollcall-metrics/rollcall/aggregator/alert/rule"
	"github.com/rollcall-metrics/rollcall/aggregator/api/metricsapi"
	"github.com/rollcall-metrics/rollcall/aggregator/copies/placement"
	expectednodes "github.com/rollcall-metrics/rollcall/aggregator/fleet/expected"
	"github.com/rollcall-metrics/rollcall/aggregator/kube/watcher/watchertest"
	"github.com/rollcall-metrics/rollcall/aggregator/sharedstate"
	"github.com/rollcall-metrics/rollcall/pkg/member/identity"
	"github.com/rollcall-metrics/rollcall/pkg/member/identity/identitytest"
	"github.com/rollcall-metrics/rollcall/pkg/process/broadcast"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

// A fleet is nodes, an API server and two aggregators, in a bubble whose clock begins
// with a slot. A test calls it from one goroutine.
type fleet struct {
	// machines has the same contents as nodes, for other goroutines.
	machines sync.Map
	// cores is the capacity of the nodes that join next. Zero means nodeCores.
	cores     int64
	t         *testing.T
	epoch     int64 // when it began, in Unix seconds
	authority *identitytest.Authority
	apis      []*watchertest.Server // the API server, as each aggregator knows it
	pods      map[string]*core.Pod  // at the API server, by "namespace/name"
	nodes     map[string]*node
	expected  expected
	addresses uint16 // of members so far
	network   network
	all       []*aggregator
	flags     []string           // of the aggregators, from their next start on
	listed    placement.Nodes    // the Node objects, as far as placement reads them
	register  sharedstate.Memory // the ConfigMap
	budget    int64              // of the agents for copies, in bytes; 0 means the default
	released  []string           // the nodes that join with an agent that has no capabilities
	// retention and stopTimeout are those of the agents; 0 means the default.
	retention, stopTimeout time.Duration
	// large is nil unless the fleet acts as a large one.
	large *largeness
	// scraping is nil unless agents and aggregators scrape.
	scraping *scraping
	// ruleObjects are the PrometheusRules that aggregators find when they start.
	ruleObjects []rule.Object
	// bandwidth, if not 0, limits each transfer between agents, in bytes per second.
	bandwidth atomic.Int64
	// alertStates and notifications are the ConfigMaps with the states of alerts and of direct messages.
	alertStates, notifications sharedstate.Memory
	// exported is the ConfigMap with the position of the export. store is nil unless the fleet sends by remote write.
	exported sharedstate.Memory
	store    *remoteStore
	// apiDown is set while the API server is down, and etcdFull while it refuses writes.
	apiDown, etcdFull atomic.Bool
}

// inFleet runs a test with a fleet of these nodes, of which nothing runs yet.
func inFleet(t *testing.T, nodes []string, test func(f *fleet)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		authority, err := identitytest.New(t.TempDir())
		if err != nil {
			t.Fatal(err)
		}
		f := &fleet{
			t: t, epoch: time.Now().Unix(), authority: authority,
			apis: []*watchertest.Server{watchertest.New(t), watchertest.New(t)}, pods: map[string]*core.Pod{}, nodes: map[string]*node{}, network: newNetwork(),
		}
		f.expected.changed = f.setNode
		for _, name := range nodes {
			f.join(name)
		}
		test(f)
	})
}

// join adds a node, whose kubelet measures it, and on which no agent runs yet.
func (f *fleet) join(name string) *node {
	n := &node{standIn: &standIn{}, fleet: f, name: name, disk: vfs.NewMem(), every: resolution}
	n.asks = n.standIn
	n.at = f.newAddress()
	n.uid, n.created, n.cores = types.UID(name), time.Now().Unix(), cmp.Or(f.cores, nodeCores)
	if f.nodes[name] != nil {
		n.uid = types.UID(fmt.Sprint(name, "-", f.addresses))
	}
	if slices.Contains(f.released, name) {
		n.lacks = holder.Capabilities
	}
	n.add("", "", schedule{10, 0}).usage = usage{1500 * milli, 4096 * mebi}
	f.nodes[name] = n
	f.machines.Store(name, n)
	f.expected.set(name, true)
	f.t.Cleanup(n.kill)
	return n
}

// setNode creates or deletes a Node at the API server.
func (f *fleet) setNode(name string, exists bool) {
	n := &core.Node{
		ObjectMeta: metav1.ObjectMeta{Name: name, UID: f.nodes[name].uid, CreationTimestamp: metav1.Now()},
		Status: core.NodeStatus{
			Capacity: core.ResourceList{
				core.ResourceCPU: *resource.NewQuantity(f.nodes[name].cores, resource.DecimalSI), core.ResourceMemory: *resource.NewQuantity(nodeMemory, resource.BinarySI),
			},
			Conditions: []core.NodeCondition{{Type: core.NodeReady, Status: core.ConditionTrue, LastTransitionTime: metav1.Now()}},
		},
	}
	for _, api := range f.apis {
		if exists {
			api.Set(n.DeepCopy())
		} else {
			api.Remove(n)
		}
	}
}

// setAPIDown begins or ends an outage of the API server, in which the watches and the ConfigMaps fail.
func (f *fleet) setAPIDown(down bool) {
	f.apiDown.Store(down)
	for _, api := range f.apis {
		api.SetDown(down)
	}
}

// newAddress returns an address that no member has had.
func (f *fleet) newAddress() netip.AddrPort {
	f.addresses++
	return netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 0, byte(f.addresses >> 8), byte(f.addresses)}), 9810)
}

// begin starts all agents and two aggregators.
func (f *fleet) begin() {
	for _, name := range f.expected.Nodes() {
		f.nodes[name].start()
	}
	for _, api := range f.apis {
		f.addAggregator(api)
	}
	synctest.Wait()
}

// until sleeps until so many seconds after the beginning.
func (f *fleet) until(second int64) {
	time.Sleep(time.Until(time.Unix(f.epoch+second, 0)))
	synctest.Wait()
}

// node is the first node.
func (f *fleet) node() *node { return f.nodes[f.expected.Nodes()[0]] }

// run has a pod "namespace/name/UID" run on a node, with these containers, which use
// what is usual and are measured every 10 s.
func (f *fleet) run(n *node, pod string, containers ...string) (all []*entity) {
	for _, name := range containers {
		all = append(all, n.add(pod, name, schedule{10, 0}))
	}
	f.tell(n, pod, containers...)
	return all
}

// tell has the API server say that a pod runs, with these containers.
func (f *fleet) tell(n *node, pod string, containers ...string) {
	ref := refOf(pod)
	p := &core.Pod{
		ObjectMeta: metav1.ObjectMeta{Namespace: ref.Namespace, Name: ref.Name, UID: types.UID(ref.UID)},
		Spec:       core.PodSpec{NodeName: n.name},
		Status:     core.PodStatus{Phase: core.PodRunning},
	}
	for _, name := range containers {
		p.Spec.Containers = append(p.Spec.Containers, core.Container{Name: name})
		p.Status.ContainerStatuses = append(p.Status.ContainerStatuses, core.ContainerStatus{
			Name: name, State: core.ContainerState{Running: &core.ContainerStateRunning{StartedAt: metav1.Now()}},
		})
	}
	f.set(p)
}

func (f *fleet) set(p *core.Pod) {
	f.pods[p.Namespace+"/"+p.Name] = p
	for _, api := range f.apis {
		api.Set(p.DeepCopy()) // encoding an object changes it, for a while
	}
	synctest.Wait()
}

// edit changes a pod "namespace/name" at the API server.
func (f *fleet) edit(pod string, do func(*core.Pod)) {
	p := f.pods[pod].DeepCopy()
	do(p)
	f.set(p)
}

// forget deletes a pod at the API server.
func (f *fleet) forget(pod string) {
	for _, api := range f.apis {
		api.Remove(f.pods[pod])
	}
	delete(f.pods, pod)
	synctest.Wait()
}

// expect asks all aggregators for a pod "namespace/name" or a node, and compares.
func (f *fleet) expect(name, want string) {
	f.t.Helper()
	for i := range f.all {
		f.says(i, name, want)
	}
}

// says asks one.
func (f *fleet) says(aggregator int, name, want string) {
	f.t.Helper()
	if got := f.all[aggregator].show(name); !like(got, want) {
		f.t.Errorf("after %d s aggregator %d says of %s\n\t%s\nwant\n\t%s", time.Now().Unix()-f.epoch, aggregator, name, got, want)
	}
}

// like compares with a text in which … stands for anything.
func like(got, want string) bool {
	parts := strings.Split(want, "…")
	last := len(parts) - 1
	if last == 0 {
		return got == want
	}
	for i, part := range parts {
		at := strings.Index(got, part)
		if at < 0 || i == 0 && at > 0 {
			return false
		}
		got = got[at+len(part):]
	}
	return got == "" || parts[last] == ""
}

// identity returns an identity with a certificate of the fleet's authority.
func (f *fleet) identity(role identity.Role, name string) *identity.Source {
	f.t.Helper()
	id := identity.New(identity.Peer{Role: role, Name: name}, silent, prometheus.NewRegistry())
	f.certify(id)
	return id
}

// certify installs a certificate of the fleet's authority.
func (f *fleet) certify(id *identity.Source) {
	f.t.Helper()
	cert, err := f.authority.IssueInMemory(id.Self())
	if err != nil {
		f.t.Fatal(err)
	}
	roots := x509.NewCertPool()
	roots.AddCert(f.authority.Cert)
	if err := id.Install(cert, roots); err != nil {
		f.t.Fatal(err)
	}
}

// expected is who should answer, by the API server.
type expected struct {
	changes broadcast.Signal
	names   atomic.Pointer[[]string] // sorted, nil: none; aggregators look whenever they like
	labels  map[string]nodeLabels
	reasons map[string]string // why others cannot run the agent
	changed func(name string, there bool)
	// unsupported must not change once aggregators run.
	unsupported []coverage.Unsupported
}

// set adds or removes a node.
func (e *expected) set(name string, there bool) {
	names := slices.DeleteFunc(slices.Clone(e.Nodes()), func(n string) bool { return n == name })
	if there {
		names = append(names, name)
	}
	slices.Sort(names)
	e.names.Store(&names)
	e.changed(name, there)
	e.changes.Notify()
}

// Unsupported and Status implement [app.Connection.Expected].
func (e *expected) Unsupported() []coverage.Unsupported { return e.unsupported }
func (e *expected) Status() expectednodes.Status        { return expectednodes.Status{} }

// Nodes implements [metricsapi.Nodes], as the methods that follow do.
func (e *expected) Nodes() []string {
	if names := e.names.Load(); names != nil {
		return *names
	}
	return nil
}

func (e *expected) Reason(name string) string { return e.reasons[name] }

func (e *expected) Labels(name string) (metricsapi.NodeLabels, bool) {
	return e.labels[name], slices.Contains(e.Nodes(), name)
}

type nodeLabels map[string]string

func (l nodeLabels) Has(label string) bool              { _, ok := l[label]; return ok }
func (l nodeLabels) Get(label string) string            { return l[label] }
func (l nodeLabels) Lookup(label string) (string, bool) { v, ok := l[label]; return v, ok }
func (l nodeLabels) Map() map[string]string             { return l }
