package requests

import (
	"fmt"
	"math"
	"strings"
	"testing"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
)

func TestVerdictNamesTheEndpoint(t *testing.T) {
	t.Parallel()
	// An endpoint serves 10 requests a second. failing is a share of them, and mean is in seconds.
	type endpoint struct{ failing, mean float64 }
	fine, broken, slow := endpoint{0, 0.05}, endpoint{0.5, 0.05}, endpoint{0, 0.9}
	tests := map[string]struct {
		before, after [3]endpoint
		want          string
	}{
		"errors":             {[3]endpoint{fine, fine, fine}, [3]endpoint{fine, broken, fine}, "Most of the new errors are at /1."},
		"old errors":         {[3]endpoint{{0.3, 0.05}, fine, fine}, [3]endpoint{{0.45, 0.05}, {0.4, 0.05}, fine}, "Most of the new errors are at /1."},
		"latency":            {[3]endpoint{{0, 0.2}, fine, fine}, [3]endpoint{{0, 0.2}, fine, slow}, "Most of the added time is at /2."},
		"both":               {[3]endpoint{fine, fine, fine}, [3]endpoint{{0.5, 0.9}, fine, fine}, "Most of the new errors and the added time are at /0."},
		"both, in two":       {[3]endpoint{fine, fine, fine}, [3]endpoint{broken, slow, fine}, "Most of the new errors are at /0, and most of the added time is at /1."},
		"all endpoints fail": {[3]endpoint{fine, fine, fine}, [3]endpoint{broken, broken, broken}, ""},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			m := &memory{t: t}
			serve := func(revision string, from int64, all [3]endpoint) {
				for i, e := range all {
					add := func(metric, more string, rate float64) {
						const series = `%s{namespace="shop", pod="web-%s-xxxxx", handler="/%d"%s}`
						m.add(fmt.Sprintf(series, metric, revision, i, more), from, from+hour, steady(rate))
					}
					add("http_requests_total", `, code="200"`, 10*(1-e.failing))
					add("http_requests_total", `, code="500"`, 10*e.failing)
					add("http_request_duration_seconds_count", "", 10)
					add("http_request_duration_seconds_sum", "", 10*e.mean)
					for _, bound := range []float64{0.1, 0.25, 1, math.Inf(1)} {
						within := 0.0
						if e.mean <= bound {
							within = 10
						}
						add("http_request_duration_seconds_bucket", fmt.Sprintf(`, le="%v"`, bound), within)
					}
				}
			}
			serve("bbbbbbbb", 0, test.before)
			serve("cccccccc", hour, test.after)
			w := deployment("web")
			w.Revisions = []apiv1.Revision{
				{Name: "bbbbbbbb", First: epoch, Last: epoch + hour},
				{Name: "cccccccc", First: epoch + hour, Last: epoch + 2*hour, Current: true, Previous: "bbbbbbbb"},
			}
			got := m.result(2*hour, w).Workloads[0]
			named := ""
			if i := strings.Index(got.Verdict, "Most of"); i >= 0 {
				named = got.Verdict[i:]
			}
			if !got.Regressed || named != test.want {
				t.Errorf("got %q, want a regression with %q", got.Verdict, test.want)
			}
		})
	}
}
