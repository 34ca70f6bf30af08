package prometheus

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"mime/multipart"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil/promlint"

	"github.com/rollcall-metrics/rollcall/aggregator/promql"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

// Clients of Prometheus get what it would answer: statuses, types of errors, forms.
func TestAnswers(t *testing.T) {
	h := handlerOf(newFleet(t, 2))
	now := fmt.Sprint(time.Now().Unix())
	for _, c := range []struct {
		name, path string
		parameters []string
		status     int
		want       string // a part of the answer
	}{
		{"a number", "/api/v1/query", []string{"query", "1+1", "time", "4"}, 200, `{"status":"success","data":{"resultType":"scalar","result":[4,"2"]}}`},
		{"a string", "/api/v1/query", []string{"query", `"a<b"`, "time", "4.5"}, 200, `"resultType":"string","result":[4.500,"a\u003cb"]`},
		{"a vector", "/api/v1/query", []string{"query", `count(up{metrics_path="/metrics"})`, "time", now}, 200, `"result":[{"metric":{},"value":[` + now + `,"2"]}]`},
		{"the usual look-back", "/api/v1/query", []string{"query", "count(container_memory_working_set_bytes) > 0", "time", now, "lookback_delta", "0"}, 200, `"value":[` + now},
		{"a negative look-back", "/api/v1/query", []string{"query", "count(container_memory_working_set_bytes) > 0", "time", now, "lookback_delta", "-60"}, 200, `"value":[` + now},
		{"nothing", "/api/v1/query", []string{"query", "nothing_at_all"}, 200, `"resultType":"vector","result":[]`},
		{"a range", "/api/v1/query_range", []string{"query", "vector(1) / 0", "start", "0", "end", "2020-01-01T00:00:00Z", "step", "52w"}, 200, `"values":[[0,"+Inf"],[31449600,"+Inf"]`},
		{"below a path", "/prometheus/api/v1/query", []string{"query", "1"}, 200, `"success"`},
		{"limited", "/api/v1/query", []string{"query", "up", "limit", "1"}, 200, `"warnings":["results truncated due to limit"]`},
		{"no query", "/api/v1/query", nil, 400, `{"status":"error","errorType":"bad_data","error":"invalid parameter \"query\": unknown position: parse error: no expression found in input"}`},
		{"a bad time", "/api/v1/query", []string{"query", "1", "time", "noon"}, 400, `invalid parameter \"time\": cannot parse \"noon\" to a valid timestamp`},
		{"no start", "/api/v1/query_range", []string{"query", "1", "end", "4", "step", "1"}, 400, `invalid parameter \"start\"`},
		{"no step", "/api/v1/query_range", []string{"query", "1", "start", "1", "end", "4"}, 400, `invalid parameter \"step\": cannot parse \"\" to a valid duration`},
		{"the end first", "/api/v1/query_range", []string{"query", "1", "start", "5", "end", "4", "step", "1"}, 400, "end timestamp must not be before start time"},
		{"too many steps", "/api/v1/query_range", []string{"query", "1", "start", "0", "end", "20000", "step", "1"}, 400, "exceeded maximum resolution of 11,000 points"},
		{"a bad match", "/api/v1/series", []string{"match[]", "{"}, 400, `invalid parameter \"match[]\"`},
		{"no match", "/api/v1/series", nil, 400, "no match[] parameter provided"},
		{"execution", "/api/v1/query", []string{"query", "up + on(job) up"}, 422, `"errorType":"execution"`},
		{"namespaces", "/api/v1/label/namespace/values", nil, 200, `"data":["batch","shop"]`},
		{"pods of a namespace", "/api/v1/label/pod/values", []string{"match[]", `container_memory_working_set_bytes{namespace="batch",node="node-2"}`}, 200, `"data":["pod-2-1","pod-2-3"]`},
		{"names of metrics", "/api/v1/label/__name__/values", []string{"match[]", `{job="node-exporter",device!=""}`}, 200, `"data":["node_network_receive_bytes_total"]`},
		{"an unknown label", "/api/v1/label/flavour/values", nil, 200, `"data":[]`},
		{"labels", "/api/v1/labels", []string{"match[]", "up"}, 200, `"data":["__name__","instance","job","metrics_path","node"]`},
		{"series", "/api/v1/series", []string{"match[]", "up", "match[]", `up{node="node-1"}`}, 200, `"data":[{"__name__":"up","instance":"node-1"`},
		{"metadata", "/api/v1/metadata", []string{"metric", "up"}, 200, `{"up":[{"type":"gauge","help":"1 while the node has samples, and 0 while it is expected to have them but has none.","unit":""}]}`},
		{"rules", "/api/v1/rules", nil, 200, `{"groups":[]}`},
		{"exemplars", "/api/v1/query_exemplars", []string{"query", "up"}, 200, `"data":[]`},
		{"version", "/api/v1/status/buildinfo", nil, 200, `"version":"` + engineVersion + `"`},
		{"format", "/api/v1/format_query", []string{"query", "sum(up)by(job)"}, 200, `"data":"sum by (job) (up)"`},
	} {
		t.Run(c.name, func(t *testing.T) {
			w := get(h, c.path, c.parameters...)
			if w.Code != c.status || !strings.Contains(w.Body.String(), c.want) || w.Header().Get("Content-Type") != "application/json" {
				t.Errorf("%d %s, want %d %s", w.Code, w.Body, c.status, c.want)
			}
		})
	}
}

func TestForms(t *testing.T) {
	h := handlerOf(newFleet(t, 1))
	var body bytes.Buffer
	form := multipart.NewWriter(&body)
	if err := form.WriteField("query", "40+2"); err != nil {
		t.Fatal(err)
	}
	if err := form.Close(); err != nil {
		t.Fatal(err)
	}
	for kind, body := range map[string]io.Reader{"application/x-www-form-urlencoded": strings.NewReader("query=40%2B2"), form.FormDataContentType(): &body} {
		r := httptest.NewRequest(http.MethodPost, "/api/v1/query", body)
		r.Header.Set("Content-Type", kind)
		w := httptest.NewRecorder()
		if h.ServeHTTP(w, r); w.Code != 200 || !strings.Contains(w.Body.String(), `"42"`) {
			t.Errorf("%s: %d %s", kind, w.Code, w.Body)
		}
	}
}

// Who did not answer is a warning, or an error for clients that overlook warnings.
func TestMissingNodes(t *testing.T) {
	f := newFleet(t, 2)
	f.missing = []coverage.Missing{{Node: "node-3", Outcome: coverage.Timeout}}
	const text = "1 of 3 nodes did not answer, and are not in the result (node-3: timeout)"
	for _, q := range []string{"sum(container_memory_rss)", "container_memory_rss"} {
		h := handlerOf(f)
		if w := get(h, "/api/v1/query", "query", q); w.Code != 200 || !strings.Contains(w.Body.String(), `"warnings":["PromQL warning: `+text) {
			t.Errorf("%s: %d %s", q, w.Code, w.Body)
		}
		strict := func(c *promql.Config) { c.Partial = "deny" }
		for name, w := range map[string]*httptest.ResponseRecorder{
			"parameter": get(h, "/api/v1/query", "query", q, "partial", "deny"), "path": get(h, strictPath+"/api/v1/query", "query", q),
			"setting":               get(handlerOf(f, strict), "/api/v1/query", "query", q),
			"path despite allowing": get(h, strictPath+"/api/v1/query", "query", q, "partial", "allow"),
		} {
			if w.Code != 503 || !strings.Contains(w.Body.String(), `"errorType":"unavailable","error":"`+text) {
				t.Errorf("%s by %s: %d %s", q, name, w.Code, w.Body)
			}
		}
		for _, partial := range []string{"allow", "min:0", "min:0.5"} {
			if w := get(handlerOf(f, strict), "/api/v1/query", "query", q, "partial", partial); w.Code != 200 || !strings.Contains(w.Body.String(), text) {
				t.Errorf("%s with partial=%s, despite the setting: %d %s", q, partial, w.Code, w.Body)
			}
		}
	}
	if w := get(handlerOf(f), "/api/v1/label/node/values"); !strings.Contains(w.Body.String(), `"data":["node-1","node-2"],"warnings":[`) {
		t.Errorf("names: %s", w.Body)
	}
	// Values of a slot or two ago are as good as any Prometheus has.
	f.missing = []coverage.Missing{{Node: "node-3", Outcome: coverage.Stale, Age: resolution}}
	if w := get(handlerOf(f), strictPath+"/api/v1/query", "query", "container_memory_rss"); w.Code != 200 || strings.Contains(w.Body.String(), "warnings") {
		t.Errorf("a late node: %d %s", w.Code, w.Body)
	}
}

// A query that needs too much says what to do instead.
func TestTooMuch(t *testing.T) {
	h := handlerOf(newFleet(t, 2), func(c *promql.Config) { c.MaxSamples = 1000 })
	now := time.Now()
	span := []string{"start", fmt.Sprint(now.Add(-time.Hour).Unix()), "end", fmt.Sprint(now.Unix()), "step", "15"}
	for q, want := range map[string]string{
		"container_memory_rss or container_memory_working_set_bytes": "select a namespace or a shorter time, or aggregate them",
		"sum by (pod) (container_memory_working_set_bytes)":          "aggregate by fewer labels",
	} {
		if w := get(h, "/api/v1/query_range", append(span, "query", q)...); w.Code != 422 || !strings.Contains(w.Body.String(), want) {
			t.Errorf("%s: %d %s", q, w.Code, w.Body)
		}
	}
}

func TestFederate(t *testing.T) {
	h := handlerOf(newFleet(t, 2))
	w := get(h, "/federate", "match[]", `{__name__=~"container_memory_.*|node_cpu.*"}`, "match[]", "node_cpu_usage_seconds_total")
	body := w.Body.String()
	if w.Code != 200 || strings.Count(body, "\nnode_cpu_usage_seconds_total{") != 2 || strings.Count(body, "\ncontainer_memory_working_set_bytes{") != 2+2*5*3 {
		t.Errorf("%d %s", w.Code, body)
	}
	problems, err := promlint.New(get(h, "/federate", "match[]", `{__name__=~".+"}`).Body).Lint()
	problems = slices.DeleteFunc(problems, func(p promlint.Problem) bool { // The linter is for exporters, not for rules.
		return strings.Contains(p.Metric, ":")
	})
	if err != nil || len(problems) > 0 {
		t.Errorf("promlint: %v, %v", problems, err)
	}
	if w := get(h, "/federate"); w.Code != 200 || w.Body.Len() > 0 {
		t.Errorf("without match[]: %d %s", w.Code, w.Body)
	}
}

// busy refuses every question.
type busy struct{ promql.Fleet }

func (busy) Select(context.Context, query.Request) (*query.Result, error) {
	return nil, query.Errorf(query.TooManyRequests, "later")
}

func TestRefused(t *testing.T) {
	w := get(handlerOf(busy{&fakeFleet{}}), "/api/v1/query", "query", "up")
	if w.Code != http.StatusTooManyRequests || w.Header().Get("Retry-After") != "1" || !strings.Contains(w.Body.String(), `"error":"later"`) {
		t.Errorf("%d %v %s", w.Code, w.Header(), w.Body)
	}
}

func TestRules(t *testing.T) {
	h := handlerOf(newFleet(t, 2))
	w := get(h, "/api/v1/query", "query", `sum by (namespace) (node_namespace_pod_container:container_memory_working_set_bytes{namespace="shop"})`)
	if !strings.Contains(w.Body.String(), `[{"metric":{"namespace":"shop"},"value":[`) {
		t.Errorf("%s", w.Body)
	}
}
