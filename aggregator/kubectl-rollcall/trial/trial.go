// Package trial runs a standalone aggregator outside the cluster, for kubectl rollcall try. It watches
// objects, and reads the kubelets through the API server's node proxy. It sends only GET requests.
package trial

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"time"

	"github.com/spf13/pflag"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"

	"github.com/rollcall-metrics/rollcall/aggregator/app"
)

// A Config holds the settings of a [Trial].
type Config struct {
	// Cluster is the user's connection to the API server. It is not modified.
	Cluster *rest.Config
	// Selector selects the nodes whose kubelets are read. All other nodes are reported as missing.
	Selector labels.Selector
	Version  string
}

// A Trial is an aggregator that is ready to run.
type Trial struct {
	// Nodes and Selected count the nodes at the start.
	Nodes, Selected int
	// Interval is the sampling interval, which depends on Selected.
	Interval time.Duration

	cluster    *cluster
	aggregator *app.Aggregator
}

// New checks the user's rights and the number of nodes, and wires an aggregator. If rights are
// missing, it returns a [*RightsError]. The caller must call Run.
func New(ctx context.Context, cfg Config) (*Trial, error) {
	config := rest.CopyConfig(cfg.Cluster)
	config.UserAgent = "kubectl-rollcall/" + cfg.Version
	config.AcceptContentTypes = runtime.ContentTypeProtobuf + "," + runtime.ContentTypeJSON
	config.QPS = -1 // Each watch has one request in flight, and kubelets have a limit of their own.
	config.WarningHandler = rest.NoWarnings{}
	shared, err := rest.HTTPClientFor(config)
	if err != nil {
		return nil, err
	}
	kube, err := kubernetes.NewForConfigAndClient(config, shared)
	if err != nil {
		return nil, err
	}
	t := &Trial{cluster: &cluster{kube: kube, selector: cfg.Selector, transport: throttle(shared.Transport)}}
	if t.Nodes, t.Selected, err = inspect(ctx, config, shared, cfg.Selector); err != nil {
		return nil, err
	}
	switch {
	case t.Nodes > maxClusterNodes:
		return nil, fmt.Errorf("the cluster has %d nodes, and a trial supports at most %d", t.Nodes, maxClusterNodes)
	case t.Selected > MaxKubelets:
		return nil, fmt.Errorf("a trial reads at most %d nodes, not %d: select fewer with --selector; kubectl get nodes --show-labels lists their labels", MaxKubelets, t.Selected)
	}
	t.Interval = interval(t.Selected)

	settings := app.Config{Cluster: t.cluster}
	settings.AddFlags(pflag.NewFlagSet("", pflag.ContinueOnError)) // sets the defaults
	settings.Name, settings.Standalone, settings.Listen, settings.Resolution = "trial", true, "", t.Interval
	// The coverage of each result reports what the log would.
	t.aggregator, err = app.New(ctx, settings, cfg.Version, slog.New(slog.DiscardHandler))
	if err != nil {
		return nil, err
	}
	return t, nil
}

// Run watches the cluster and samples its kubelets until ctx ends.
func (t *Trial) Run(ctx context.Context) error { return t.aggregator.Run(ctx) }

// Handler serves the page, /api/v1 and PromQL, without authentication.
func (t *Trial) Handler() http.Handler {
	api := t.aggregator.Handler()
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if len(t.cluster.nodes.Nodes()) == 0 { // A result without nodes would look complete.
			http.Error(w, "the API server has not listed the nodes yet", http.StatusServiceUnavailable)
			return
		}
		api.ServeHTTP(w, r)
	})
}

// PodsListed reports whether the first list of Pods is complete.
func (t *Trial) PodsListed() bool { return t.cluster.pods.Synced() == nil }
