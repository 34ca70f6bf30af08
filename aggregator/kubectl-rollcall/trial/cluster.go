package trial

import (
	"context"
	"fmt"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/spf13/pflag"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"

	"github.com/rollcall-metrics/rollcall/aggregator/app"
	"github.com/rollcall-metrics/rollcall/aggregator/direct"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet/expected"
	"github.com/rollcall-metrics/rollcall/aggregator/hardware"
	"github.com/rollcall-metrics/rollcall/aggregator/kube/nodes"
	"github.com/rollcall-metrics/rollcall/aggregator/kube/objects"
	"github.com/rollcall-metrics/rollcall/aggregator/kube/pods"
	"github.com/rollcall-metrics/rollcall/aggregator/kube/watcher"
	"github.com/rollcall-metrics/rollcall/pkg/kubelet"
)

// A cluster implements [app.Cluster] with the user's credentials.
type cluster struct {
	kube      kubernetes.Interface
	transport http.RoundTripper // for kubelets
	selector  labels.Selector

	// Connect sets these.
	nodes   *nodes.Store
	pods    *pods.Store
	timeout time.Duration // of a request to a kubelet, including its wait for the rate limit

	open atomic.Int64 // the number of kubelets that are read
}

// AddFlags implements [app.Cluster].
func (*cluster) AddFlags(*pflag.FlagSet) {}

// Validate implements [app.Cluster].
func (*cluster) Validate(*app.Config) error { return nil }

// Connect implements [app.Cluster].
func (c *cluster) Connect(env app.Env) (app.Connection, error) {
	metrics, core := watcher.NewMetrics(env.Registry), c.kube.CoreV1()
	others := objects.New(objects.Config{Client: c.kube, Recorder: env.Recorder, Refusal: refusal}, metrics, env.Log)
	c.pods = pods.New(pods.Config{Pods: core.Pods(""), Feed: others.Pods}, metrics, env.Log, env.Registry)
	c.nodes = nodes.New(nodes.Config{Nodes: core.Nodes(), Feed: others.Nodes}, expected.FromRoster(env.Roster), metrics, env.Log, env.Registry)
	c.timeout = env.Config.Resolution * 2 / 3
	return app.Connection{
		Direct: &direct.Config{
			Nodes: c.nodes.Nodes, Kubelet: c.kubelet, Retention: retention, MaxNodes: maxClusterNodes, MaxBytes: maxHistory,
			Concurrency: maxInFlight / 2, MaxSlow: maxInFlight / 2,
		},
		NodesChanged: c.nodes.Changed,
		Objects:      hardware.SourceFunc(c.nodes.States), Allocatable: c.nodes.Allocatable, PodLocations: c.pods,
		Services: func(_ context.Context, b app.Backend) (app.Services, error) {
			b.Ready.Add("pods", c.pods.Synced)
			return app.Services{Work: []func(context.Context){c.nodes.Run, c.pods.Run, others.Run}}, nil
		},
	}, nil
}

// refusal explains why an optional kind is not watched.
func refusal(verb, resource string) string {
	return fmt.Sprintf("you may not %s %s: see kubectl auth can-i %[1]s %[2]s -A", verb, resource)
}

// kubelet returns the client of a node. A node that is not selected gets an error instead of being
// left out, so that no total claims to cover the cluster.
func (c *cluster) kubelet(node string) (direct.Kubelet, error) {
	if has, _ := c.nodes.Labels(node); !c.selector.Matches(has) {
		return nil, fmt.Errorf("not read, because the node does not match --selector %s", c.selector)
	}
	if c.open.Add(1) > MaxKubelets {
		c.open.Add(-1)
		return nil, fmt.Errorf("not read, because a trial reads at most %d nodes", MaxKubelets)
	}
	return counted{kubelet.NewProxied(c.transport, summary(c.kube, node).URL().String(), c.timeout), &c.open}, nil
}

// summary returns the request for a node's Summary API.
func summary(kube kubernetes.Interface, node string) *rest.Request {
	return kube.CoreV1().RESTClient().Get().Resource("nodes").Name(node).SubResource("proxy").Suffix("stats", "summary")
}

// A counted client counts towards MaxKubelets until it is closed.
type counted struct {
	direct.Kubelet
	open *atomic.Int64
}

func (c counted) Close() {
	c.Kubelet.Close()
	c.open.Add(-1)
}
