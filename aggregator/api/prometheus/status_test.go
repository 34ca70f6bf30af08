package prometheus

import (
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet/budget"
	"github.com/rollcall-metrics/rollcall/aggregator/promql"
)

func TestSmallRoutes(t *testing.T) {
	still(t, func(t *testing.T) {
		h := handlerOf(newFleet(t, 2))
		q := func(text string) string { return "query=" + url.QueryEscape(text) }
		for _, c := range []struct {
			request string
			status  int
			want    string // a part of the headers or the body
		}{
			{"PUT query", 405, "Allow: GET, HEAD, POST, OPTIONS"},
			{"POST label/node/values", 405, "Allow: GET, HEAD, OPTIONS"},
			{"GET read", 405, "Allow: POST, OPTIONS"},
			{"OPTIONS query", 204, "Allow: GET"},
			{"GET query?stats=all&" + q("node_cpu_usage_seconds_total"), 200, `"totalQueryableSamples":2`},
			{"GET query?" + q("sum(rate(node_memory_working_set_bytes[5m]))"), 200, `"infos":["PromQL info: metric might not be a counter`},
			{"GET query?" + q("count_over_time(vector(1)[1m+1m:5s*2] offset -(1m*2))"), 200, `"12"]`},
			{"GET query_range?start=600&end=660&step=60&" + q("count_over_time(vector(1)[2*step():10s])"), 200, `[[600,"12"],[660,"12"]]`},
			{"GET query?" + q("up[1m-1m]"), 400, "duration must be greater than 0"},
			{"GET query?" + q("vector(1)[1000*1y:1s/1000]"), 400, "bad_data"},
			{"GET query?" + q("vector(1)[10*1y:1s/10]"), 400, "a subquery has more than"},
			{"GET series?match[]=" + url.QueryEscape(`{a=""}`), 400, "at least one non-empty matcher"},
			{"GET labels?match[]=" + url.QueryEscape(`{a=""}`), 400, "at least one non-empty matcher"},
			{"GET series?match[]=up&start=x", 400, `invalid parameter \"start\"`},
			{"GET labels?end=x", 400, `invalid parameter \"end\"`},
			{"GET labels?start=0&end=100", 200, `"data":[]`},
			{"GET labels?match[]=" + url.QueryEscape(`{namespace="nope"}`), 200, `"data":[]`},
			{"GET label/__name__/values?match[]=" + url.QueryEscape(`{node="nope"}`), 200, `"data":[]`},
			{"GET label/__name__/values", 200, `"container_memory_swap"`},
			{"GET label/%FF/values", 400, "invalid label name"},
			{"GET metadata?limit=-1", 200, `"up":[`},
			{"GET metadata?limit_per_metric=x", 400, "limit_per_metric must be a number"},
			{"GET parse_query?" + q("up"), 200, `{"anchored":false,"matchers":[{"name":"__name__","type":"=","value":"up"}],"name":"up","offset":0,"offsetExpr":null,` +
				`"smoothed":false,"startOrEnd":null,"timestamp":null,"type":"vectorSelector"}`},
			{"POST parse_query?" + q("sum(rate(up[1m*2] @ end())) / on (a) -up"), 200, `"rangeExpr":{"lhs":{"duration":true,"type":"numberLiteral","val":"60"},"op":"*",`},
			{"GET parse_query?" + q("up @ end()"), 200, `"startOrEnd":"end"`},
			{"GET parse_query?" + q("up{"), 400, "parse error"},
			{"GET targets", 200, `"labels":{"instance":"node-2","job":"kubelet","node":"node-2"}`},
			{"GET targets?state=active", 200, `"scrapeInterval":"15s","health":"up","lastScrape":"2000-01-01T00:0`},
			{"GET targets?state=dropped", 200, `"activeTargets":[]`},
			{"GET scrape_pools", 200, `["kubelet"]`},
			{"GET alertmanagers", 200, `"activeAlertmanagers":[]`},
			{"GET features", 200, `"duration_expr":true`},
			{"GET status/config", 200, `scrape_interval: 15s`},
			{"GET status/flags", 200, `"query.lookback-delta":"1m","query.max-samples":"1000000","query.timeout":"1m"`},
			{"GET status/runtimeinfo", 200, `"startTime":"2000-01-01T00:07:17Z"`},
			{"GET status/tsdb?limit=100", 200, `{"name":"container_memory_working_set_bytes","value":32}`},
			{"GET status/tsdb?limit=0", 400, "limit must be"},
		} {
			method, path, _ := strings.Cut(c.request, " ")
			w := httptest.NewRecorder()
			h.ServeHTTP(w, httptest.NewRequest(method, "/api/v1/"+path, http.NoBody))
			if got := "Allow: " + w.Header().Get("Allow") + "\n" + w.Body.String(); w.Code != c.status || !strings.Contains(got, c.want) {
				t.Errorf("%s: %d %.600s, want %d %s", c.request, w.Code, got, c.status, c.want)
			}
		}
	})
}

func TestStatusHasRetention(t *testing.T) {
	still(t, func(t *testing.T) {
		fleet := newFleet(t, 1)
		unknown := handlerOf(fleet)
		known := handlerOf(fleet, func(c *promql.Config) {
			c.Retention = func() time.Duration { return 240 * time.Hour }
		})
		for route, key := range map[string]string{"flags": "storage.tsdb.retention.time", "runtimeinfo": "storageRetention"} {
			if got := get(known, "/api/v1/status/"+route).Body.String(); !strings.Contains(got, key+`":"10d"`) {
				t.Errorf("%s lacks the retention: %s", route, got)
			}
			if got := get(unknown, "/api/v1/status/"+route).Body.String(); strings.Contains(got, key) {
				t.Errorf("%s has a retention that is unknown: %s", route, got)
			}
		}
	})
}

func TestStatusHasScrapeInterval(t *testing.T) {
	still(t, func(t *testing.T) {
		fleet := newFleet(t, 1)
		cfg := promql.Config{Resolution: 20 * time.Second, Memory: budget.NewMemory(1<<30, 1<<30)}
		evaluator := promql.New(cfg, fleet, slog.New(slog.DiscardHandler))
		for interval, want := range map[time.Duration]string{0: "20s", 15 * time.Second: "20s", time.Minute: "1m"} {
			open := New(evaluator, nil, prometheus.NewRegistry())
			open.SetScrapeInterval(interval)
			for _, h := range []*Handler{open, open.WithFleet(fleet, nil)} {
				mux := http.NewServeMux()
				h.AddTo(mux)
				if got := get(mux, "/api/v1/status/config").Body.String(); !strings.Contains(got, "scrape_interval: "+want) {
					t.Errorf("with %v, the configuration is %s, want %s", interval, got, want)
				}
			}
		}
	})
}
