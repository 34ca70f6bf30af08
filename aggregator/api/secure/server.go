package secure

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/runtime/serializer"
	"k8s.io/apiserver/pkg/server"
	"k8s.io/apiserver/pkg/util/compatibility"
	"k8s.io/client-go/kubernetes"
	clientrest "k8s.io/client-go/rest"
	"sigs.k8s.io/custom-metrics-apiserver/pkg/provider"

	"github.com/rollcall-metrics/rollcall/aggregator/api/nopush"
	"github.com/rollcall-metrics/rollcall/aggregator/kube/watcher"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/query"
)

const (
	// requestTimeout limits a request, including a slow client's read of a list of 150,000 pods, or of the
	// result of a long query.
	requestTimeout = query.LongTimeout + time.Minute
	// goawayChance is the probability that an HTTP/2 response makes the client reconnect. An API
	// server sends all requests over one connection, which would otherwise stay with one aggregator
	// forever.
	goawayChance = 0.001
	// retryEvery is the interval between attempts to start.
	retryEvery = time.Second
)

// A Config holds the settings and the collaborators of a [Server].
type Config struct {
	// Name identifies the server in the log.
	Name string
	// Listener is closed by Run.
	Listener net.Listener
	// Ready is closed once Certificate can succeed.
	Ready <-chan struct{}
	// Certificate returns the certificate for the name that a client requests, which may be empty.
	Certificate func(serverName string) (tls.Certificate, error)
	// Client reads the cluster's client CAs, and sends token and access reviews.
	Client kubernetes.Interface
	// Watches counts the requests of the watch of those CAs.
	Watches *watcher.Metrics
	// API is the Kubernetes API group to serve. It may be nil.
	API API
	// Custom provides custom.metrics.k8s.io. It may be nil.
	Custom provider.CustomMetricsProvider
	// External provides external.metrics.k8s.io. It may be nil.
	External provider.ExternalMetricsProvider
	// History is Rollcall's own routes. It may be nil.
	History *History
	// Audit selects the requests to log. If it is nil, none are logged.
	Audit *Audit
}

// An API is a Kubernetes API group that a [Server] serves, such as metrics.k8s.io.
type API interface {
	// Configure adds the group's codecs and OpenAPI documents to cfg, and returns the group.
	// It is called once for each attempt to start.
	Configure(cfg *server.Config) *server.APIGroupInfo
}

// A Server serves the authenticated port.
type Server struct {
	cfg Config
	log *slog.Logger
	err atomic.Pointer[error]
}

// New returns a server that is not running yet.
func New(cfg Config, log *slog.Logger) *Server {
	s := &Server{cfg: cfg, log: log}
	s.err.Store(new(errors.New("not started yet")))
	return s
}

// errStopped is the result of Err after a clean shutdown.
var errStopped = errors.New("stopped")

// Err returns the reason why the port is not served, or nil.
func (s *Server) Err() error { return *s.err.Load() }

// Run serves until ctx ends, and then waits for requests in flight. It starts once it has a
// certificate and has read the cluster's client CAs. Until then it retries, and logs an error
// whenever it differs from the previous one. Run returns only errors of serving.
func (s *Server) Run(ctx context.Context) error {
	defer s.cfg.Listener.Close() // also if serving never started
	select {
	case <-s.cfg.Ready:
	case <-ctx.Done():
		return nil
	}
	for {
		prepared, cas, err := s.prepare(ctx)
		if err == nil {
			s.err.Store(new(error))
			s.log.Info("serving", "server", s.cfg.Name, "address", s.cfg.Listener.Addr().String())
			err := s.serve(ctx, prepared, cas)
			s.err.Store(new(cmp.Or(err, errStopped)))
			return err
		}
		if was := s.Err(); was == nil || was.Error() != err.Error() {
			s.log.Warn("authenticated port is not served yet, retrying", "server", s.cfg.Name, "err", err)
		}
		s.err.Store(&err)
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(retryEvery):
		}
	}
}

// serve runs the Kubernetes API server, and watches its CAs meanwhile.
func (s *Server) serve(ctx context.Context, api *server.GenericAPIServer, cas *trusted) error {
	var watching sync.WaitGroup
	defer watching.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	watching.Go(func() { cas.watch(ctx, s.cfg.Client, s.cfg.Watches, s.log) })
	return s.listen(ctx, api, cas)
}

// prepare reads the cluster's CAs, and builds a server that trusts them.
func (s *Server) prepare(ctx context.Context) (*server.GenericAPIServer, *trusted, error) {
	cas, err := readTrusted(ctx, s.cfg.Client)
	if err != nil {
		return nil, nil, err
	}
	api, err := s.build(cas)
	return api, cas, err
}

func (s *Server) build(cas *trusted) (*server.GenericAPIServer, error) {
	cfg := s.baseConfig()
	var groups []*server.APIGroupInfo
	if s.cfg.API != nil {
		groups = append(groups, s.cfg.API.Configure(cfg))
	}
	if err := s.cfg.History.addTo(cfg, s.cfg.Client); err != nil {
		return nil, err
	}
	if err := trust(cfg, cas, s.cfg.Client); err != nil {
		return nil, err
	}
	s.cfg.Audit.apply(cfg)
	chain := cfg.BuildHandlerChainFunc
	cfg.BuildHandlerChainFunc = func(h http.Handler, c *server.Config) http.Handler {
		return obs.GuardHandler(nopush.Before(chain(h, c)), s.log)
	}
	api, err := newWithProviders(cfg, s.cfg.Custom, s.cfg.External)
	if err != nil || len(groups) == 0 {
		return api, err
	}
	return api, api.InstallAPIGroups(groups...)
}

// baseConfig returns the configuration of a server without routes and without authentication.
func (s *Server) baseConfig() *server.Config {
	scheme := runtime.NewScheme()
	metav1.AddToGroupVersion(scheme, schema.GroupVersion{Version: "v1"}) // Status, for errors
	cfg := server.NewConfig(serializer.NewCodecFactory(scheme))
	cfg.SecureServing = &server.SecureServingInfo{Listener: s.cfg.Listener} // GoawayChance needs it.
	cfg.ExternalAddress = s.cfg.Listener.Addr().String()
	cfg.LoopbackClientConfig = &clientrest.Config{} // required, but unused
	cfg.EffectiveVersion = compatibility.DefaultBuildEffectiveVersion()
	cfg.EnableIndex, cfg.EnableProfiling, cfg.EnableMetrics = false, false, false
	cfg.DisabledPostStartHooks.Insert("max-in-flight-filter") // It only updates a metric each second. The filter stays.
	cfg.RequestTimeout, cfg.GoawayChance = requestTimeout, goawayChance
	return cfg
}
