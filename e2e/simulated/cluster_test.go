package simulated

import (
	"context"
	"errors"
	"net/http"
	"net/netip"

	"github.com/spf13/pflag"
	core "k8s.io/api/core/v1"
	"k8s.io/client-go/kubernetes"

	"github.com/rollcall-metrics/rollcall/aggregator/api/custommetrics"
	"github.com/rollcall-metrics/rollcall/aggregator/api/metricsapi"
	"github.com/rollcall-metrics/rollcall/aggregator/app"
	"github.com/rollcall-metrics/rollcall/aggregator/changelog"
	"github.com/rollcall-metrics/rollcall/aggregator/kube/apiserver"
	"github.com/rollcall-metrics/rollcall/aggregator/kube/autoscalers"
	kubeobjects "github.com/rollcall-metrics/rollcall/aggregator/kube/objects"
	"github.com/rollcall-metrics/rollcall/aggregator/kube/pods"
	"github.com/rollcall-metrics/rollcall/aggregator/kube/watcher"
	"github.com/rollcall-metrics/rollcall/aggregator/scrape/discovery"
	"github.com/rollcall-metrics/rollcall/aggregator/serving"
	"github.com/rollcall-metrics/rollcall/aggregator/sharedstate"
	"github.com/rollcall-metrics/rollcall/pkg/member/identity"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
)

// A cluster implements [app.Cluster] for one process of an aggregator. Its watches are real, and read a
// fake API server. The fleet provides the expected nodes, the ConfigMaps and the certificate.
type cluster struct {
	aggregator *aggregator
	// handoverAt stands in for the enrolment port.
	handoverAt netip.AddrPort
}

func (cluster) AddFlags(*pflag.FlagSet) {}

func (c cluster) Validate(cfg *app.Config) error {
	cfg.Authority, cfg.Roster.PeerPort = true, c.handoverAt.Port()
	return nil
}

func (c cluster) Connect(env app.Env) (app.Connection, error) {
	a, f := c.aggregator, c.aggregator.fleet
	f.certify(env.Identity)
	a.silences = env.Silences
	client, err := kubernetes.NewForConfig(a.api.Config())
	if err != nil {
		return app.Connection{}, err
	}
	watches := watcher.NewMetrics(env.Registry)
	var podsConfig pods.Config
	var found *discovery.Discovery
	var index *serving.Index
	discover := func(context.Context) {}
	if f.scraping != nil {
		found, podsConfig.Targets, discover = f.scraping.discover(env)
		index = serving.NewIndex(found.TargetsOf)
		index.ReplaceServices(f.scraping.services)
	}
	watched := kubeobjects.New(kubeobjects.Config{Client: client, Recorder: env.Recorder, Silences: env.Silences, Home: "rollcall", Serving: index}, watches, env.Log)
	podsConfig.Pods = client.CoreV1().Pods("")
	podsConfig.Feed = watched.Pods
	if env.Config.Alerts.Rules.Objects {
		a.rules = env.Rules
		env.Rules.ReplaceObjects(f.ruleObjects)
	}
	running := pods.New(podsConfig, watches, env.Log, env.Registry)
	watchNodes := func(ctx context.Context) {
		nodes := watcher.New("nodes", func() string { return "" }, env.Log, watches)
		watcher.Run(ctx, nodes, watcher.Source[*core.NodeList]{Client: client.CoreV1().Nodes(), PageSize: 500}, watched.Nodes)
	}

	services := func(ctx context.Context, b app.Backend) (app.Services, error) {
		a.storage = metricsapi.Storage(&metricsapi.Fleet{Snapshot: b.Snapshot, Nodes: &f.expected, Pods: running, Joined: b.InFleet}, env.Registry)
		work := []func(context.Context){running.Run, watched.Run, watchNodes, discover}
		if f.scraping != nil {
			scalers := autoscalers.New(client.AutoscalingV2().HorizontalPodAutoscalers(""), env.Recorder, watches, env.Log)
			cfg := custommetrics.Config{
				Window: custommetrics.DefaultWindow, Evaluator: b.Evaluator, Router: b.Router, Targets: b.Targets, Discovery: found, Pods: running,
				Objects: env.Recorder, Autoscalers: scalers, Log: env.Log,
			}
			a.custom = custommetrics.New(cfg)
			a.polled = custommetrics.New(cfg)
			work = append(work, scalers.Run, a.polled.Run)
		}
		b.Ready.Add("pods", running.Synced)
		listener, err := b.Listen(ctx, "handover", c.handoverAt.String())
		if err != nil {
			return app.Services{}, err
		}
		mux := http.NewServeMux()
		mux.Handle("GET "+changelog.HandoverPath, b.Handover)
		mux.Handle("GET "+apiserver.Path, b.APIServer)
		handover := obs.Server{Name: "handover", Listener: listener, TLS: env.Identity.ServerConfig(identity.Aggregator), Handler: mux}
		return app.Services{Servers: []obs.Server{handover}, Work: work}, nil
	}
	return app.Connection{
		Expected: &f.expected, Objects: objects{f}, NodesChanged: f.expected.changes.Changed, Nodes: &f.listed, PodLocations: running, Authority: readyAuthority{},
		CheckAPIServer: func(ctx context.Context) error { return watcher.CheckServer(ctx, client.CoreV1()) }, FailingWatches: watches.Failing,
		CheckWrite: func(context.Context) error { return f.writeError() },
		Register:   configMap{&f.register, f}, Services: services, Discovery: found, Serving: index,
		AlertStates:   mortalStore{configMap{&f.alertStates, f}, a.killed},
		Notifications: mortalStore{configMap{&f.notifications, f}, a.killed},
		Export:        mortalStore{configMap{&f.exported, f}, a.killed},
	}, nil
}

// A configMap is a store that fails while the API server does.
type configMap struct {
	sharedstate.Store
	fleet *fleet
}

var (
	errAPIDown  = errors.New("the API server is down")
	errEtcdFull = errors.New("etcdserver: mvcc: database space exceeded")
)

// writeError returns the error of any write to the API server.
func (f *fleet) writeError() error {
	switch {
	case f.apiDown.Load():
		return errAPIDown
	case f.etcdFull.Load():
		return errEtcdFull
	}
	return nil
}

func (c configMap) Load(ctx context.Context) ([]byte, string, error) {
	if c.fleet.apiDown.Load() {
		return nil, "", errAPIDown
	}
	return c.Store.Load(ctx)
}

func (c configMap) Save(ctx context.Context, content []byte, version string) error {
	if err := c.fleet.writeError(); err != nil {
		return err
	}
	return c.Store.Save(ctx, content, version)
}

// readyAuthority implements [app.Authority] for an aggregator whose certificate is installed.
type readyAuthority struct{}

func (readyAuthority) Ready() <-chan struct{} {
	ready := make(chan struct{})
	close(ready)
	return ready
}

func (readyAuthority) Err() error                    { return nil }
func (readyAuthority) GossipKeys() ([][]byte, error) { return nil, nil }
