// Package relay passes the requests of an aggregator that is not ready to one that is.
//
// An aggregator that restarts while the API server is down can read neither its keys nor any object. Kubernetes cannot
// remove it from its Service either, so it keeps getting a share of the requests.
package relay

import (
	"context"
	"log/slog"
	"net"
	"net/http"
	"net/http/httputil"
	"net/netip"
	"net/url"
	"sync"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
)

const (
	// header marks a relayed request, which is never relayed again.
	header = "X-Rollcall-Relayed"
	// chooseEvery is how long the result of a search for a ready aggregator is used.
	chooseEvery = 5 * time.Second
	// probeTimeout limits a connection attempt, and the check of one aggregator's readiness.
	probeTimeout = time.Second
)

// A Config holds the collaborators of a [Relay]. All are required.
type Config struct {
	// Needed reports whether this aggregator is unready because of an outage.
	Needed func() bool
	// Aggregators returns the addresses of the aggregators, which may include this one. It may return some with an error.
	Aggregators func(context.Context) ([]netip.Addr, error)
	// Port is the port on which all aggregators serve the handler, in plain HTTP.
	Port uint16
}

// A Relay is an [http.Handler]. It is safe for concurrent use.
type Relay struct {
	cfg       Config
	own       http.Handler
	log       *slog.Logger
	transport *http.Transport

	mu       sync.Mutex
	chosen   *url.URL // nil if no aggregator is ready
	chosenAt time.Time
}

// New returns a handler that serves requests with own, unless the relay is needed and another aggregator is ready.
// It never relays the probes /healthz and /readyz.
func New(cfg Config, own http.Handler, log *slog.Logger) *Relay {
	dialer := &net.Dialer{Timeout: probeTimeout, KeepAliveConfig: obs.KeepAlive()}
	// Relaying is rare, so connections are not kept. Compressed responses pass through unchanged.
	transport := &http.Transport{DialContext: dialer.DialContext, DisableCompression: true, DisableKeepAlives: true}
	return &Relay{cfg: cfg, own: own, log: log, transport: transport}
}

// ServeHTTP implements [http.Handler].
func (r *Relay) ServeHTTP(w http.ResponseWriter, req *http.Request) {
	target := r.target(req)
	if target == nil {
		r.own.ServeHTTP(w, req)
		return
	}
	proxy := &httputil.ReverseProxy{
		Transport: r.transport,
		Rewrite: func(p *httputil.ProxyRequest) {
			p.SetURL(target)
			p.Out.URL.RawQuery = p.In.URL.RawQuery // The proxy drops the parameters that it cannot parse.
			p.Out.Host = p.In.Host
			p.Out.Header.Set(header, "1")
		},
		ErrorHandler: func(w http.ResponseWriter, _ *http.Request, err error) {
			http.Error(w, "this aggregator waits for the API server, and another has not responded in its place: "+err.Error(), http.StatusBadGateway)
		},
		ErrorLog: slog.NewLogLogger(r.log.Handler(), slog.LevelDebug),
	}
	proxy.ServeHTTP(w, req)
}

// target returns the aggregator that should serve a request, or nil for this one.
func (r *Relay) target(req *http.Request) *url.URL {
	isProbe := req.URL.Path == "/healthz" || req.URL.Path == "/readyz"
	if isProbe || req.Header.Get(header) != "" || !r.cfg.Needed() {
		return nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if time.Since(r.chosenAt) < chooseEvery {
		return r.chosen
	}
	// Other requests share the result, so this client must not end the search.
	chosen := r.findReady(context.WithoutCancel(req.Context()))
	if chosen != nil && r.chosen == nil {
		r.log.Warn("relaying requests to another aggregator until this one is ready", "to", chosen.Host)
	}
	r.chosen = chosen
	r.chosenAt = time.Now()
	return chosen
}

// findReady returns the first aggregator that is ready, or nil.
func (r *Relay) findReady(ctx context.Context) *url.URL {
	addrs, err := r.cfg.Aggregators(ctx)
	if err != nil {
		r.log.Debug("not all aggregators were found", "err", err)
	}
	for _, addr := range addrs {
		base := &url.URL{Scheme: "http", Host: netip.AddrPortFrom(addr.Unmap(), r.cfg.Port).String()}
		if r.isReady(ctx, base) {
			return base
		}
	}
	return nil
}

func (r *Relay) isReady(ctx context.Context, base *url.URL) bool {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, base.String()+"/readyz", nil)
	if err != nil {
		return false
	}
	resp, err := r.transport.RoundTrip(req)
	if err != nil {
		return false
	}
	_ = resp.Body.Close()
	return resp.StatusCode == http.StatusOK
}
