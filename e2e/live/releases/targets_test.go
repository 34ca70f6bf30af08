package releases

import (
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"time"

	apps "k8s.io/api/apps/v1"
	core "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/rollcall-metrics/rollcall/aggregator/kube/watcher/watchertest"
)

const (
	// scrapedNamespace has the pod web-NODE on each node; see [newScenario].
	scrapedNamespace = "shop"
	exporterPort     = "9100"
)

// serveKubernetes serves the Nodes, and their pods that are scraped, until the test ends. It returns the path of a kubeconfig.
func (f *fleet) serveKubernetes() string {
	api := watchertest.New(f.t)
	api.Set(&apps.DaemonSet{ObjectMeta: metav1.ObjectMeta{Namespace: "rollcall", Name: "rollcall-agent"}})
	api.Set(&core.Service{ObjectMeta: metav1.ObjectMeta{Namespace: scrapedNamespace, Name: "web"}}) // Discovery waits for a list of Services.
	created := metav1.Unix(f.begin-600, 0)
	for _, n := range f.nodes {
		api.Set(&core.Node{
			ObjectMeta: metav1.ObjectMeta{Name: n.name, UID: types.UID(n.name), CreationTimestamp: created},
			Status: core.NodeStatus{
				Addresses:  []core.NodeAddress{{Type: core.NodeInternalIP, Address: n.host}},
				Conditions: []core.NodeCondition{{Type: core.NodeReady, Status: core.ConditionTrue, LastTransitionTime: created}},
			},
		})
		pod := "web-" + n.name
		api.Set(&core.Pod{
			ObjectMeta: metav1.ObjectMeta{
				Namespace: scrapedNamespace, Name: pod, UID: types.UID("uid-" + pod), CreationTimestamp: created,
				Annotations: map[string]string{"prometheus.io/scrape": "true", "prometheus.io/port": exporterPort},
			},
			Spec:   core.PodSpec{NodeName: n.name, Containers: []core.Container{{Name: "app"}}},
			Status: core.PodStatus{Phase: core.PodRunning, PodIP: n.host},
		})
	}
	f.write("kubeconfig", fmt.Sprintf(`
clusters: [{name: test, cluster: {server: %q}}]
contexts: [{name: test, context: {cluster: test}}]
current-context: test
`, f.serve(f.aggregatorHost()+":6443", api)))
	return f.path("kubeconfig")
}

// serveExporter serves the metrics of a node's pod until the test ends. Most values are multiples of factor. The counter
// has a timestamp, so that its rate does not depend on when a request arrives.
func (f *fleet) serveExporter(n *node, factor int) {
	const text = `queue_length{queue="fast"} %[1]d
queue_length{queue="slow"} %[1]d0
wait_bucket{le="1"} %[1]d
wait_bucket{le="+Inf"} 3
requests_total %[2]d %[3]d
`
	f.serve(net.JoinHostPort(n.host, exporterPort), http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		nowMillis := time.Now().UnixMilli()
		requests := int64(factor) * (nowMillis - f.begin*1000)
		_, _ = fmt.Fprintf(w, text, factor, requests, nowMillis)
	}))
}

// serve serves HTTP until the test ends, and returns the server's URL.
func (f *fleet) serve(address string, handler http.Handler) string {
	listener, err := new(net.ListenConfig).Listen(f.t.Context(), "tcp", address)
	f.must(err)
	server := &httptest.Server{Listener: listener, Config: &http.Server{Handler: handler}}
	server.Start()
	f.t.Cleanup(server.Close)
	return server.URL
}
