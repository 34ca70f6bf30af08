package kubelet

import (
	"errors"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
)

func TestOutageOfAPIServerIsNamed(t *testing.T) {
	const failedReview = "Authorization error (user=agent, verb=get, resource=nodes, subresource(s)=[stats])"
	for name, c := range map[string]struct {
		hasToken, hasWorked bool
		status              int
		body                string
		// The error names the API server, the kubelet's settings or both.
		namesAPIServer, namesSettings bool
	}{
		"a token that has worked":       {hasToken: true, hasWorked: true, status: 401, namesAPIServer: true},
		"a token that has never worked": {hasToken: true, status: 401, namesAPIServer: true, namesSettings: true},
		"no token":                      {hasWorked: true, status: 401, namesSettings: true},
		"the review of rights fails":    {hasWorked: true, status: 500, body: failedReview, namesAPIServer: true},
		"another failure":               {hasToken: true, hasWorked: true, status: 500, body: "failed to get root cgroup stats"},
	} {
		t.Run(name, func(t *testing.T) {
			var fails atomic.Bool
			cfg, _ := startKubelet(t, func(w http.ResponseWriter, _ *http.Request) {
				if fails.Load() {
					http.Error(w, c.body, c.status)
					return
				}
				_, _ = io.WriteString(w, smallDocument)
			})
			if c.hasToken {
				cfg.TokenFile = tempFile(t, "secret")
			}
			client := startClient(t, cfg)
			if c.hasWorked {
				wantOK(t, client, Light)
			}
			fails.Store(true)
			_, summaryErr := client.Fetch(t.Context(), Full)
			metricsErr := client.ReadMetrics(t.Context(), "/metrics/cadvisor", discard)
			for _, err := range []error{summaryErr, metricsErr} {
				if err == nil {
					t.Fatal("the request has succeeded")
				}
				namesAPIServer := strings.Contains(err.Error(), "the API server")
				namesSettings := strings.Contains(err.Error(), "authentication.webhook")
				// The error of the metrics is stored, so it must not blame the settings for an outage.
				wantSettings := c.namesSettings && (errors.Is(err, summaryErr) || !c.hasToken)
				if namesAPIServer != c.namesAPIServer || namesSettings != wantSettings {
					t.Errorf("got %q; want the API server: %t, the settings: %t", err, c.namesAPIServer, wantSettings)
				}
			}
		})
	}
}
