package dashboard

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/process/cli"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
)

const (
	// forwardNothing is the response below Prefix when there are no metrics. After a
	// status other than 2xx, the Dashboard would retry up to ten times, or give up on all
	// pods.
	forwardNothing = `{"items":null}`

	// forwardWait bounds the wait for a response header, for both attempts together. Pages
	// block meanwhile.
	forwardWait = 2 * time.Second
	// forwardDial bounds connecting, which within a cluster takes milliseconds.
	forwardDial = time.Second
	// forwardSecond is the delay before a second attempt starts while the first is
	// pending. Aggregators respond within a second, so the first one may be down.
	forwardSecond = 1100 * time.Millisecond
	// forwardIdle is the idle timeout of a connection. It is shorter than that of
	// aggregators, so that they never close the connection first.
	forwardIdle = time.Minute
	// forwardConns limits the idle connections. A page sends two requests for each row.
	forwardConns = 64

	// A forwarder is ready for forwardLately after a response. Without traffic, it sends a
	// probe every forwardProbe.
	forwardLately = 10 * time.Second
	forwardProbe  = 3 * time.Second
	// forwardLogged limits the failures logged per minute.
	forwardLogged = 3
)

// A Forwarder proxies the Kubernetes Dashboard's requests to the aggregators. It runs in
// the namespace in which the Dashboard expects its metrics scraper, because a Service
// selects pods only in its own namespace.
//
// It forwards GET and HEAD requests below [Prefix], and maps every other path to the
// status page at "/". No other route of an aggregator is reachable through it. Only the
// path and the Accept, Accept-Encoding and User-Agent headers are forwarded. A request
// that fails before the response starts is retried once on another connection. If that
// fails too, the Dashboard gets a response without metrics.
//
// It is safe for concurrent use.
type Forwarder struct {
	proxy *httputil.ReverseProxy
	// kept reuses connections; fresh does not.
	kept, fresh *http.Transport
	log         *slog.Logger
	rarely      *obs.LogLimiter

	mu       sync.Mutex
	answered time.Time // time of the last response
	err      error     // of the last attempt; nil if an aggregator responded
}

// NewForwarder returns a forwarder to an address from [ForwardTarget].
func NewForwarder(to *url.URL, log *slog.Logger) *Forwarder {
	dial := (&net.Dialer{Timeout: forwardDial, KeepAliveConfig: obs.KeepAlive()}).DialContext
	f := &Forwarder{
		// Aggregators are in the cluster, so the environment's proxy is not used.
		// Compressed responses pass through unchanged.
		kept: &http.Transport{
			DialContext: dial, DisableCompression: true, IdleConnTimeout: forwardIdle,
			MaxIdleConns: forwardConns, MaxIdleConnsPerHost: forwardConns,
		},
		fresh:  &http.Transport{DialContext: dial, DisableCompression: true, DisableKeepAlives: true},
		log:    log,
		rarely: obs.NewLogLimiter(forwardLogged, time.Minute),
		err:    errors.New("no request sent yet"),
	}
	f.proxy = &httputil.ReverseProxy{
		Transport: f,
		Rewrite: func(r *httputil.ProxyRequest) {
			r.Out.URL = &url.URL{Scheme: to.Scheme, Host: to.Host, Path: "/"}
			if forwarded(r.In.URL) {
				r.Out.URL.Path, r.Out.URL.RawPath = r.In.URL.Path, r.In.URL.RawPath // unchanged, including escapes
			}
			r.Out.Host = to.Host
			r.Out.Body, r.Out.ContentLength = nil, 0
			r.Out.Header = http.Header{}
			for _, name := range []string{"Accept", "Accept-Encoding", "User-Agent"} {
				if values, ok := r.In.Header[name]; ok {
					r.Out.Header[name] = values
				}
			}
		},
		ModifyResponse: func(resp *http.Response) error {
			resp.Header.Del("Retry-After")
			return nil
		},
		ErrorHandler: f.fallback,
		ErrorLog:     slog.NewLogLogger(log.Handler(), slog.LevelDebug),
	}
	return f
}

// ForwardTarget parses the aggregators' address, which must be http://host:port without a
// path.
func ForwardTarget(to string) (*url.URL, error) {
	u, err := url.Parse(to)
	if err != nil || u.Scheme != "http" || u.Hostname() == "" || strings.TrimRight(u.Path, "/") != "" || u.RawQuery != "" || u.User != nil || u.Fragment != "" {
		return nil, fmt.Errorf("%q is not http://host:port, like http://rollcall-aggregator.rollcall:8000", cli.Redact(to))
	}
	return &url.URL{Scheme: u.Scheme, Host: u.Host}, nil
}

// forwarded reports whether a path is forwarded unchanged. A path with ".." is not,
// because it could reach another route.
func forwarded(u *url.URL) bool {
	return strings.HasPrefix(u.Path, Prefix) && !strings.Contains(u.Path+"/", "/../")
}

// ServeHTTP implements [http.Handler].
func (f *Forwarder) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.Method != http.MethodGet && r.Method != http.MethodHead {
		w.Header().Set("Allow", "GET, HEAD")
		http.Error(w, "only GET and HEAD", http.StatusMethodNotAllowed)
		return
	}
	f.proxy.ServeHTTP(w, r)
}

// fallback responds when no aggregator did.
func (f *Forwarder) fallback(w http.ResponseWriter, r *http.Request, err error) {
	if r.Context().Err() != nil {
		panic(http.ErrAbortHandler) // the caller is gone
	}
	if skipped, ok := f.rarely.Allow("failed"); ok {
		f.log.Warn("no metrics from any aggregator", "err", err, "skipped", skipped)
	}
	w.Header().Set("Cache-Control", "no-store")
	if forwarded(r.URL) {
		w.Header().Set("Content-Type", "application/json")
		_, _ = io.WriteString(w, forwardNothing)
		return
	}
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	fmt.Fprintf(w, "Rollcall, for the Kubernetes Dashboard.\n\nNo metrics from any aggregator: %v\n", err)
}

// Ready returns nil if an aggregator has responded recently, and the last error otherwise.
// [Forwarder.Run] keeps this state current.
func (f *Forwarder) Ready() error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.err == nil || time.Since(f.answered) < forwardLately {
		return nil
	}
	return fmt.Errorf("no aggregator responds: %w; check --to, and that the aggregators' NetworkPolicies admit this namespace", f.err)
}

// Run probes the aggregators for Ready until ctx ends. It then closes idle connections.
func (f *Forwarder) Run(ctx context.Context, to *url.URL) {
	defer f.kept.CloseIdleConnections()
	tick := time.NewTicker(forwardProbe)
	defer tick.Stop()
	for {
		if !f.respondedSince(time.Now().Add(-forwardProbe)) {
			f.probe(ctx, to)
		}
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
	}
}

func (f *Forwarder) respondedSince(t time.Time) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.err == nil && f.answered.After(t)
}

// probe sends a health request. RoundTrip records the result.
func (f *Forwarder) probe(ctx context.Context, to *url.URL) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	req := (&http.Request{Method: http.MethodGet, URL: &url.URL{Scheme: to.Scheme, Host: to.Host, Path: "/healthz"}, Header: http.Header{}}).WithContext(ctx)
	if resp, err := f.RoundTrip(req); err == nil {
		_, _ = io.Copy(io.Discard, io.LimitReader(resp.Body, 1<<10)) // allows reuse of the connection
		_ = resp.Body.Close()
	}
}

// RoundTrip implements [http.RoundTripper]. It returns only 2xx responses. If the first
// attempt fails or is slow, it makes a second one on a new connection, which the Service
// may route to another aggregator.
func (f *Forwarder) RoundTrip(req *http.Request) (*http.Response, error) {
	resp, err := f.attempts(req)
	if req.Context().Err() != nil {
		return resp, err // the client canceled, so the aggregators' state is unknown
	}
	failure := err
	if errors.As(err, new(notOK)) {
		failure = nil
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.err = failure
	if failure == nil {
		f.answered = time.Now()
	}
	return resp, err
}

func (f *Forwarder) attempts(req *http.Request) (*http.Response, error) {
	done := make(chan *forwardAttempt, 2)
	var begun []*forwardAttempt
	begin := func(over http.RoundTripper) {
		ctx, cancel := context.WithCancel(req.Context())
		a := &forwardAttempt{cancel: cancel}
		begun = append(begun, a)
		go func() {
			a.resp, a.err = send(over, req.Clone(ctx)) //nolint:bodyclose // the receiver of the attempt closes it
			done <- a
		}()
	}
	second, last := time.NewTimer(forwardSecond), time.NewTimer(forwardWait)
	defer second.Stop()
	defer last.Stop()

	begin(f.kept)
	var winner *forwardAttempt
	var failed error // error of the last failed attempt
	ended, late := 0, false
	for winner == nil && !late && ended < len(begun) {
		select {
		case a := <-done:
			ended++
			if a.err == nil {
				winner = a
				break
			}
			failed = a.err
			if len(begun) == 1 && req.Context().Err() == nil {
				begin(f.fresh)
			}
		case <-second.C:
			if len(begun) == 1 {
				begin(f.fresh)
			}
		case <-last.C:
			late = true
		}
	}
	for _, a := range begun {
		if a != winner {
			a.cancel()
		}
	}
	for ; ended < len(begun); ended++ {
		if a := <-done; a.err == nil { // it lost the race, or came too late
			_ = a.resp.Body.Close()
		}
	}
	switch {
	case winner != nil:
		return winner.resp, nil // its context ends with that of req
	case !late:
		return nil, failed
	case failed != nil:
		return nil, fmt.Errorf("no response within %v, and before that: %w", forwardWait, failed)
	}
	return nil, fmt.Errorf("no response within %v", forwardWait)
}

// A forwardAttempt is one of at most two attempts of a request.
type forwardAttempt struct {
	resp   *http.Response // 2xx
	err    error          // set if resp is nil
	cancel context.CancelFunc
}

// notOK is the error for a status other than 2xx.
type notOK struct{ status string }

// Error implements error.
func (e notOK) Error() string { return "the response was " + e.status }

func send(over http.RoundTripper, req *http.Request) (*http.Response, error) {
	resp, err := over.RoundTrip(req)
	if err != nil {
		return nil, err
	}
	if resp.StatusCode/100 != 2 {
		_ = resp.Body.Close()
		return nil, notOK{resp.Status}
	}
	return resp, nil
}
