package obs

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
)

// Probes are the checks behind /readyz. The zero Probes has none and is
// ready. Safe for concurrent use.
type Probes struct {
	mu     sync.Mutex
	checks []probe
}

type probe struct {
	name  string
	check func() error
}

// Add adds a check, which returns nil if its component is ready. Checks run for
// every request, in the order in which they were added. Requests can be
// concurrent. A check should only read existing state and never block.
func (p *Probes) Add(name string, check func() error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.checks = append(p.checks, probe{name, check})
}

// Ready returns the readiness handler. It responds with 200 and "ok" if every
// check passes. Otherwise it responds with 503 and a line "name: error" for
// each failing check. With ?verbose it also lists the passing checks, as "name:
// ok".
func (p *Probes) Ready() http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		all, failing := p.run()
		code, body := http.StatusOK, "ok\n"
		if failing != "" {
			code, body = http.StatusServiceUnavailable, failing
		}
		if r.URL.Query().Has("verbose") && all != "" {
			body = all
		}
		respond(w, code, body)
	})
}

// Err returns an error that describes the failing checks, or nil if all pass.
func (p *Probes) Err() error {
	if _, failing := p.run(); failing != "" {
		return errors.New(strings.TrimSpace(failing))
	}
	return nil
}

// run runs the checks. It returns the lines of all checks and of the failing
// ones.
func (p *Probes) run() (all, failing string) {
	// Checks are the caller's code, so they run without the lock. Sharing the
	// array is safe, because its elements never change.
	p.mu.Lock()
	checks := p.checks
	p.mu.Unlock()
	for _, c := range checks {
		err := c.check()
		if err == nil {
			all += c.name + ": ok\n"
			continue
		}
		// Joined errors span lines, but the output has one line per check.
		line := fmt.Sprintf("%s: %s\n", c.name, strings.ReplaceAll(err.Error(), "\n", "; "))
		all += line
		failing += line
	}
	return all, failing
}

// Alive returns the liveness handler, which always responds with 200 and "ok".
// It deliberately checks nothing. A failing liveness probe only causes a
// restart, which does not repair the kubelet, the disk or the network.
func Alive() http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		respond(w, http.StatusOK, "ok\n")
	})
}

func respond(w http.ResponseWriter, code int, body string) {
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	w.Header().Set("Cache-Control", "no-store")
	w.WriteHeader(code)
	_, _ = io.WriteString(w, body) // fails only if the client disconnected
}
