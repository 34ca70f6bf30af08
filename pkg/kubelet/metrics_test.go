package kubelet

import (
	"context"
	"errors"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
)

func discard(body io.Reader) error {
	_, err := io.Copy(io.Discard, body)
	return err
}

func TestReadMetrics(t *testing.T) {
	cfg, _ := startKubelet(t, func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.WriteString(w, r.URL.Path+" "+r.Header.Get("Authorization")+" "+r.Header.Get("Accept-Encoding"))
	})
	cfg.TokenFile = tempFile(t, "secret")
	var got []byte
	err := startClient(t, cfg).ReadMetrics(t.Context(), "/metrics/cadvisor", func(body io.Reader) (err error) {
		got, err = io.ReadAll(body)
		return err
	})
	if want := "/metrics/cadvisor Bearer secret "; err != nil || string(got) != want {
		t.Errorf("got %q, %v; want %q", got, err, want)
	}
}

func TestReadMetricsFailures(t *testing.T) {
	respond := func(status int, text string) http.HandlerFunc {
		return func(w http.ResponseWriter, _ *http.Request) { http.Error(w, text, status) }
	}
	for name, c := range map[string]struct {
		handler http.HandlerFunc
		read    func(io.Reader) error
		kind    Kind
		text    string
	}{
		"forbidden":    {respond(403, "Forbidden"), discard, Forbidden, "nodes/metrics (Helm value sources.kubeletMetrics)"},
		"unauthorized": {respond(401, "Unauthorized"), discard, Unauthorized, "--kubelet-token-file"},
		"not found":    {respond(404, "not found"), discard, Failed, "has no /metrics"},
		"invalid":      {respond(200, "text"), func(io.Reader) error { return errors.New("no metrics") }, Malformed, "/metrics: no metrics"},
		"cut after a line": {func(w http.ResponseWriter, _ *http.Request) {
			_, _ = io.WriteString(w, "go_goroutines 1\n")
			w.(http.Flusher).Flush()
			panic(http.ErrAbortHandler)
		}, discard, Truncated, "the connection ended"},
	} {
		t.Run(name, func(t *testing.T) {
			cfg, _ := startKubelet(t, c.handler)
			err := startClient(t, cfg).ReadMetrics(t.Context(), "/metrics", c.read)
			if failure, ok := errors.AsType[*Error](err); !ok || failure.Kind != c.kind || !strings.Contains(err.Error(), c.text) {
				t.Errorf("got %v, want %v with %q", err, c.kind, c.text)
			}
		})
	}
}

// While the metrics hang, the summary is served on the connection that it had before.
func TestSlowMetricsLeaveSummaryAlone(t *testing.T) {
	summary := string(recordedFull(t)[0])
	var from atomic.Pointer[string]
	cfg, _ := startKubelet(t, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == summaryPath {
			from.Store(&r.RemoteAddr)
			_, _ = io.WriteString(w, summary)
			return
		}
		w.(http.Flusher).Flush()
		<-r.Context().Done()
	})
	client := startClient(t, cfg)
	wantOK(t, client, Full)
	before := *from.Load()

	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	err := client.ReadMetrics(ctx, "/metrics/cadvisor", func(body io.Reader) error {
		wantOK(t, client, Full)
		cancel()
		return discard(body)
	})
	if failure, ok := errors.AsType[*Error](err); !ok || failure.Kind != Canceled {
		t.Errorf("got %v, want a canceled request", err)
	}
	if after := *from.Load(); after != before {
		t.Errorf("the summary moved from the connection %s to %s", before, after)
	}
}
