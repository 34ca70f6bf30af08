package app

import (
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"
)

// An aggregator that has just started does not say that nobody is there, but that it lives.
func TestOnceSettled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := &membership{started: time.Now(), gossip: new(liveRoster)} // which does not enter any roster
		m.search = &agentSearch{gossip: m.gossip, expected: func() []string { return []string{"node-1"} }}
		h := m.onceSettled(func() error { return nil }, http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
		for _, c := range []struct {
			path string
			want time.Duration // since the start
		}{{"/healthz", 0}, {"/readyz", 0}, {"/api/v1/node", settleTime}, {"/api/v1/node", settleTime}} {
			h.ServeHTTP(httptest.NewRecorder(), httptest.NewRequestWithContext(t.Context(), http.MethodGet, c.path, nil))
			if got := time.Since(m.started); got != c.want {
				t.Errorf("%s was answered after %v, want %v", c.path, got, c.want)
			}
		}
	})
}
