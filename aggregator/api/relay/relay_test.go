package relay

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"

	"go.uber.org/goleak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// echo responds with a name and the request. Its /readyz has the given status.
func echo(name string, readiness int) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/readyz" {
			w.WriteHeader(readiness)
		}
		body, _ := io.ReadAll(r.Body)
		_, _ = fmt.Fprintf(w, "%s %s %s %s", name, r.Host, r.URL.RequestURI(), body)
	}
}

func TestRelay(t *testing.T) {
	const query = "/api/v1/pod/a%2Fb?query=up;x"
	for name, tt := range map[string]struct {
		needed    bool
		readiness int
		path      string
		relayed   bool
		want      string
	}{
		"during an outage":         {true, http.StatusOK, query, false, "other"},
		"without an outage":        {false, http.StatusOK, query, false, "own"},
		"the other is unready too": {true, http.StatusServiceUnavailable, query, false, "own"},
		"readiness":                {true, http.StatusOK, "/readyz", false, "own"},
		"liveness":                 {true, http.StatusOK, "/healthz", false, "own"},
		"a relayed request":        {true, http.StatusOK, query, true, "own"},
	} {
		t.Run(name, func(t *testing.T) {
			other := httptest.NewServer(echo("other", tt.readiness))
			defer other.Close()
			at := netip.MustParseAddrPort(other.Listener.Addr().String())
			relay := New(Config{
				Needed:      func() bool { return tt.needed },
				Aggregators: func(context.Context) ([]netip.Addr, error) { return []netip.Addr{at.Addr()}, nil },
				Port:        at.Port(),
			}, echo("own", http.StatusServiceUnavailable), slog.New(slog.DiscardHandler))

			req := httptest.NewRequestWithContext(t.Context(), http.MethodPost, "http://rollcall"+tt.path, strings.NewReader("time=1"))
			if tt.relayed {
				req.Header.Set(header, "1")
			}
			w := httptest.NewRecorder()
			relay.ServeHTTP(w, req)
			if got, want := w.Body.String(), tt.want+" rollcall "+tt.path+" time=1"; got != want {
				t.Errorf("got %q, want %q", got, want)
			}
		})
	}
}
