package remotewrite

import (
	"io"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/testing/remotewritetest"
)

// During a long outage the sender backs off to maxRetry and no further. Afterwards it backfills
// every sample.
func TestOutage(t *testing.T) {
	for name, fail := range map[string]func(*http.Request) (*http.Response, error){
		"refused": func(*http.Request) (*http.Response, error) { return nil, remotewritetest.ErrDown },
		"bad gateway": func(*http.Request) (*http.Response, error) {
			return remotewritetest.Response(http.StatusBadGateway, ""), nil
		},
		"no response": func(r *http.Request) (*http.Response, error) {
			<-r.Context().Done()
			return nil, r.Context().Err()
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n, store := newNode(t, time.Minute), remotewritetest.NewStore()
				n.sample()
				_, stop := n.start(store, io.Discard)
				defer stop()
				n.live(time.Minute)

				var failed time.Time
				var longest time.Duration // between a failure and the next request
				store.SetFault(func(r *http.Request) (*http.Response, error) {
					if !failed.IsZero() {
						longest = max(longest, time.Since(failed))
					}
					defer func() { failed = time.Now() }()
					return fail(r)
				})
				n.live(30 * time.Minute)
				if longest < maxRetry/2 || longest > maxRetry {
					t.Errorf("the longest backoff is %v, want %v to %v", longest, maxRetry/2, maxRetry)
				}

				store.SetFault(nil)
				n.live(requestTimeout + maxRetry + 3*time.Minute)
				store.Check(t, n.want)
			})
		})
	}
}
