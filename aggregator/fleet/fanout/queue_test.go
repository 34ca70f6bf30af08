package fanout

import (
	"context"
	"io"
	"net"
	"net/http"
	"net/netip"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet/agents"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/testing/memnet"
	"github.com/rollcall-metrics/rollcall/pkg/wire"
)

// Eight requests share two connections. Those that wait fail the node only if the others make no progress.
func TestWaitForConnection(t *testing.T) {
	const seconds = 10
	const secondConnectionAfter = 250 * time.Millisecond
	work := func(w http.ResponseWriter, _ *http.Request) {
		for range seconds {
			time.Sleep(time.Second)
			_, _ = w.Write(make([]byte, wire.ProgressBytes))
			_ = http.NewResponseController(w).Flush()
		}
	}
	hang := func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }
	for name, tc := range map[string]struct {
		agent    http.HandlerFunc
		timeout  time.Duration
		complete int
		took     time.Duration
		broken   int
	}{
		"all get their turn": {work, time.Minute, 8, 4*seconds*time.Second + secondConnectionAfter, 0},
		"time runs out":      {work, 20 * time.Second, 2, 18 * time.Second, 0},
		"the agent hangs":    {hang, time.Minute, 0, DefaultNodeTimeout, 1},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				request := requestTo(t, tc.agent)
				f, _ := newFanout(t, Config{}, new(nodes))
				began := time.Now()
				outcomes := make([]coverage.Outcome, 8)
				var queries sync.WaitGroup
				for i := range outcomes {
					queries.Go(func() {
						q := f.newQuery(tc.timeout)
						defer q.End()
						outcomes[i] = q.Do(t.Context(), names(1), request)[0].Outcome
					})
				}
				queries.Wait()

				complete := 0
				for _, o := range outcomes {
					if o == coverage.OK {
						complete++
					}
				}
				if took := time.Since(began); complete != tc.complete || took != tc.took {
					t.Errorf("outcomes %v after %v, want %d complete after %v", outcomes, took, tc.complete, tc.took)
				}
				if broken := f.history.broken(); broken != tc.broken {
					t.Errorf("%d open breakers, want %d", broken, tc.broken)
				}
				time.Sleep(seconds * time.Second) // The handlers end.
			})
		})
	}
}

// requestTo serves a handler until the test ends, and returns a request that reads its response.
func requestTo(t *testing.T, h http.Handler) RequestFunc {
	at := netip.MustParseAddrPort("192.0.2.2:9810")
	listener := memnet.Listen(at)
	server := &http.Server{Handler: h}
	go func() { _ = server.Serve(listener) }()
	t.Cleanup(func() { _ = server.Close() })
	transport := agents.NewTransport(agents.TransportConfig{
		Connect: func(ctx context.Context, _ agents.Endpoint) (net.Conn, error) {
			return listener.Dial(ctx, "tcp", at.String())
		},
		IdleTimeout: time.Hour,
	})
	t.Cleanup(transport.Close)
	return func(ctx context.Context, _ int, reserve func(int) bool) error {
		resp, err := transport.Get(ctx, agents.Endpoint{Node: "node-0", At: at}, wire.ChunksPath, "")
		if err != nil {
			return err
		}
		defer func() { _ = resp.Body.Close() }()
		_, err = io.Copy(reserver(reserve), resp.Body)
		return err
	}
}

// A reserver counts the bytes that are written to it against a query's budget.
type reserver func(bytes int) bool

func (reserve reserver) Write(b []byte) (int, error) {
	reserve(len(b))
	return len(b), nil
}
