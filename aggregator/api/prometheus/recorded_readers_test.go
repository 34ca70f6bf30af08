package prometheus

import (
	"log/slog"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/prometheus/prompb"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet/budget"
	"github.com/rollcall-metrics/rollcall/aggregator/promql"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/recording"
	"github.com/rollcall-metrics/rollcall/pkg/query"
)

// A recordedCase is a request with one parameter. Its response has one text, and lacks another.
type recordedCase struct {
	h                      http.Handler
	path, text, has, lacks string
}

func checkRecorded(t *testing.T, cases []recordedCase) {
	t.Helper()
	for _, c := range cases {
		parameter := "match[]"
		if strings.HasSuffix(c.path, "/query") {
			parameter = "query"
		}
		w := get(c.h, c.path, parameter, c.text)
		if response := w.Body.String() + w.Header().Get("Warning"); !strings.Contains(response, c.has) || strings.Contains(response, c.lacks) {
			t.Errorf("%s %s: got %.600s, want %q without %q", c.path, c.text, response, c.has, c.lacks)
		}
	}
}

const (
	queryPath, strictQueryPath = "/api/v1/query", "/strict/api/v1/query"
	// namespaceCount is 1 if it is computed from a single namespace.
	namespaceCount = "group by (namespace) (" + workingSet + ") * scalar(count(group by (namespace) (" + workingSet + ")))"
)

func TestRecordedSeriesHaveOneValue(t *testing.T) { still(t, testRecordedSeriesHaveOneValue) }

func testRecordedSeriesHaveOneValue(t *testing.T) {
	h := handlerOf(scopedFleet{newFleet(t, 2)}, withRecordings(recording.NewSet([]recording.Rule{
		{Name: "all:several", Expr: "(" + namespaceCount + ") > bool 1"},
		{Name: "all:total", Expr: "sum(" + workingSet + ")"},
		{Name: "all:limit", Expr: "7"},
		{Name: "all:limit", Expr: "8", Labels: map[string]string{"namespace": "batch"}},
		{Name: "all:teams", Expr: "team:weight / scalar(sum(team:weight))"},
		{Name: "failing", Expr: "group by (namespace) (" + workingSet + `) * on () group_left () container_memory_working_set_bytes{namespace="batch"}`},
		{Name: "lacking", Expr: "team:weight * scalar(sum(team:broken))"},
		{Name: "team:weight", Expr: "1", Namespace: "shop"},
		{Name: "team:weight", Expr: "3", Namespace: "batch"},
		{Name: "team:broken", Expr: "1", Namespace: "shop"},
		{Name: "team:broken", Expr: "team:broken", Namespace: "batch"},
		{Name: "shop:doubled", Expr: "all:teams * 2", Namespace: "shop", Labels: map[string]string{"kind": "double"}},
		{Name: "left", Expr: `label_replace(of:batch, "namespace", "shop", "", "")`},
		{Name: "right", Expr: `label_replace(of:shop, "namespace", "batch", "", "")`},
		{Name: "of:shop", Expr: "left", Namespace: "shop"},
		{Name: "of:batch", Expr: "right", Namespace: "batch"},
	})))
	shop := within(h, "shop")
	checkRecorded(t, []recordedCase{
		{shop, queryPath, "all:several", `"1"]`, "batch"},
		{shop, strictQueryPath, "min_over_time(all:teams[10m])", `"0.25"]`, "batch"},
		{shop, queryPath, `all:teams{namespace=~"batch|"}`, `"result":[]`, "warnings"},
		{shop, queryPath, "all:total", "only users who may see nodes", `"value"`},
		{shop, queryPath, "sum(all:limit)", `"7"]`, "warnings"},
		{shop, queryPath, "shop:doubled", `"0.5"]`, "batch"},
		{h, queryPath, "shop:doubled", `"0.5"]`, "batch"},
		{h, queryPath, `sum({__name__=~"team:w.*"})`, `"4"]`, "warnings"},
		{h, queryPath, `{kind="double"}`, `"0.5"]`, "team:weight"},
		{h, "/federate", `{__name__=~"shop:.*"}`, "} 0.5", "batch"},
		{shop, "/federate", `{__name__=~"all:.*"}`, `all:teams{namespace="shop"} 0.25`, "batch"},
		{shop, "/api/v1/series", `{__name__=~"all:.*"}`, "all:teams", "batch"},
		{shop, "/api/v1/label/namespace/values", "all:teams", "shop", "batch"},
		{h, queryPath, "failing", "batch", "success"},
		{shop, queryPath, "failing", "gets the cause", "batch"},
		{h, queryPath, "lacking", "may be missing (batch)", "error"},
		{shop, queryPath, "lacking", "a rule that it uses fails", "batch"},
		{h, queryPath, "of:shop", "depends on itself", "deadline"},
	})
}

func TestTrustedRulesAreChargedToTheirReader(t *testing.T) { still(t, testTrustedRulesAreCharged) }

func testTrustedRulesAreCharged(t *testing.T) {
	h := handlerOf(scopedFleet{newFleet(t, 1)}, withRecordings(recording.NewSet([]recording.Rule{
		{Name: "all:count", Expr: "group by (namespace) (" + workingSet + ") * scalar(" + strings.Repeat(`sum(container_memory_rss{namespace="none"}) or `, 99) + "vector(1))"},
		{Name: "pod:memory", Expr: podMemory},
	})))
	shop := within(h, "shop")
	allowed := 0
	for allowed < 100 && get(shop, queryPath, "query", "all:count").Code == http.StatusOK {
		allowed++
	}
	if allowed < 50 {
		t.Errorf("only %d queries are allowed", allowed)
	}
	checkRecorded(t, []recordedCase{
		{shop, queryPath, "all:count", "too much of other namespaces", "success"},
		{shop, queryPath, "pod:memory", "pod-1", "warnings"},
		{shop, strictQueryPath, "all:count", "shop", "error"},
		{within(h, "batch"), queryPath, "all:count", "batch", "error"},
		{h, queryPath, "all:count", "batch", "error"},
	})
	time.Sleep(10 * time.Second)
	checkRecorded(t, []recordedCase{{shop, queryPath, "all:count", "shop", "error"}})
}

// Any caller may submit the rules of a replay, so they gain no rights.
func TestSubmittedRulesHaveTheCallersRights(t *testing.T) {
	still(t, func(t *testing.T) {
		cfg := promql.Config{Resolution: 15 * time.Second, Timeout: time.Minute, Memory: budget.NewMemory(1<<30, 1<<28)}
		evaluator := promql.New(cfg, scopedFleet{newFleet(t, 2)}, slog.New(slog.DiscardHandler))
		rules := recording.NewSet([]recording.Rule{{Name: "all:count", Expr: namespaceCount}})
		result, err := evaluator.Instant(query.Within(t.Context(), "shop"), "all:count", time.Now(), promql.Options{Recordings: rules.For("")})
		if err != nil || !strings.Contains(result.Value.String(), "=> 1 @") {
			t.Errorf("got %v, %v; want one namespace", result, err)
		}
	})
}

func TestRulesOfTeamsMatchAsInPrometheus(t *testing.T) { still(t, testRulesOfTeamsMatch) }

func testRulesOfTeamsMatch(t *testing.T) {
	const inShop = `label_replace(vector(6), "namespace", "shop", "", "")`
	for expr, want := range map[string]string{
		"vector(6) / a:plain":                                        `"3"]`,
		"count(a:plain or vector(0))":                                `"1"]`,
		`vector(6) / a:plain{namespace=""}`:                          `"3"]`,
		"vector(6) / max_over_time(a:chain[5m])":                     `"1.5"]`,
		"a:kept / a:plain":                                           `"result":[]`,
		"a:kept > 0 unless a:plain":                                  `"6"]`,
		inShop + " / a:kept":                                         `"1"]`,
		inShop + " / a:set":                                          `"2"]`,
		`sum(a:kept{namespace="shop"}) / a:plain`:                    `"3"]`,
		`a:chain{namespace="shop"} / a:plain`:                        `"2"]`,
		inShop + ` / a:plain{namespace="shop"}`:                      `"3"]`,
		"a:kept / on (namespace) a:plain":                            `"3"]`,
		"sum by (namespace) (a:kept) / a:plain":                      `"3"]`,
		"sum by (namespace) (a:kept) / sum by (namespace) (a:plain)": `"3"]`,
		"sum(sum by (namespace) (a:kept)) / a:plain":                 `"3"]`,
		"a:selecting / a:plain":                                      `"1"]`,
		`label_replace(a:plain, "namespace", "x", "", "")`:           `"namespace":"shop"`,
	} {
		h := handlerOf(scopedFleet{newFleet(t, 1)}, withRecordings(recording.NewSet([]recording.Rule{
			{Name: "a:plain", Expr: "vector(2)", Namespace: "shop"},
			{Name: "a:chain", Expr: "a:plain * 2", Namespace: "shop"},
			{Name: "a:selecting", Expr: `a:plain{namespace="shop"}`, Namespace: "shop"},
			{Name: "a:kept", Expr: inShop, Namespace: "shop"},
			{Name: "a:set", Expr: "vector(3)", Namespace: "shop", Labels: map[string]string{"namespace": "shop"}},
			{Name: "a:result", Expr: expr, Namespace: "shop"},
		})))
		if body := get(h, queryPath, "query", `a:result{namespace="shop"}`).Body.String(); !strings.Contains(body, want) {
			t.Errorf("%s: got %s, want %s", expr, body, want)
		}
	}
}

func TestUnloadedRulesAreMissing(t *testing.T) { still(t, testUnloadedRulesAreMissing) }

func testUnloadedRulesAreMissing(t *testing.T) {
	const missing = "rules are not loaded"
	f := scopedFleet{newFleet(t, 1)}
	loaded := recording.NewSet([]recording.Rule{
		{Name: "slo:ratio", Expr: "1", Namespace: "shop", Labels: map[string]string{"slo": "a"}},
		{Name: "slo:count", Expr: "count by (namespace) (slo:ratio)"},
	})
	refused := handlerOf(f, withRecordings(loaded.WithUnloaded([]recording.Unloaded{
		{Name: "slo:ratio", Namespace: "batch", Labels: map[string]string{"slo": "b"}},
		{Name: workingSet, Namespace: "batch"},
	})))
	invalid := handlerOf(f, withRecordings(loaded.WithUnloaded([]recording.Unloaded{{Name: "slo:ratio", Namespace: "batch"}})))
	nameless := handlerOf(f, withRecordings(loaded.WithUnloaded([]recording.Unloaded{{Namespace: "batch"}})))
	unlisted := handlerOf(f, withRecordings(loaded.WithUnloaded([]recording.Unloaded{{}})))
	checkRecorded(t, []recordedCase{
		{refused, queryPath, "slo:ratio", missing, "error"},
		{refused, queryPath, "slo:count", missing, "error"},
		{refused, strictQueryPath, "slo:ratio", missing, "success"},
		{refused, strictQueryPath, `{__name__=~"slo:r.*"}`, missing, "success"},
		{refused, "/api/v1/series", "slo:ratio", missing, "error"},
		{refused, "/strict/federate", "slo:ratio", missing, "shop"},
		{refused, strictQueryPath, `slo:ratio{slo="a"} + on () slo:count{namespace="shop"}`, `"2"]`, missing},
		{refused, strictQueryPath, "count(" + workingSet + ") or other:name", "success", missing},
		{within(refused, "shop"), strictQueryPath, "slo:ratio + on () slo:count", `"2"]`, missing},
		{within(refused, "batch"), strictQueryPath, "slo:count", "is not loaded", "success"},
		{unlisted, strictQueryPath, `{__name__=~"kube_(absent|pod_info)"} or vector(1)`, "status", missing},
		{invalid, strictQueryPath, `slo:ratio{slo="a"}`, `"1"]`, "error"},
		{invalid, strictQueryPath, `slo:ratio{slo="b"}`, missing, "success"},
		{nameless, queryPath, `slo:count{namespace=""}`, "success", missing},
		{unlisted, queryPath, "other:name", missing, "error"},
		{within(unlisted, "shop"), strictQueryPath, "backlog", missing, "success"},
		{unlisted, strictQueryPath, `count(` + workingSet + `) or count({__name__=~"container_memory_w.*"})`, "success", missing},
	})
	request := &prompb.ReadRequest{Queries: []*prompb.Query{{Matchers: []*prompb.LabelMatcher{{Name: "__name__", Value: "slo:ratio"}}}}}
	if w := remoteRead(t, refused, "/strict/api/v1/read", request); !strings.Contains(w.Body.String(), missing) {
		t.Errorf("remote read: got %d %.300s, want an error", w.Code, w.Body)
	}
}

func TestQueriesMatchSeriesOfTeams(t *testing.T) { still(t, testQueriesMatchSeriesOfTeams) }

func testQueriesMatchSeriesOfTeams(t *testing.T) {
	const (
		remedy = "ignoring (namespace)"
		six    = "sum(6 * group(" + workingSet + "))"
		inShop = `label_replace(vector(6), "namespace", "shop", "", "")`
	)
	h := handlerOf(scopedFleet{newFleet(t, 1)}, withRecordings(recording.NewSet([]recording.Rule{
		{Name: "a:plain", Expr: "vector(2)", Namespace: "shop"},
		{Name: "a:plain", Expr: "vector(5)", Namespace: "batch"},
		{Name: "a:kept", Expr: inShop, Namespace: "shop"},
		{Name: "a:both", Expr: "vector(2)", Namespace: "shop"},
		{Name: "a:both", Expr: "vector(1)"},
		{Name: "all:limit", Expr: "vector(8)"},
		{Name: "all:ratio", Expr: "vector(6) / a:plain or " + inShop},
	})))
	shop := within(h, "shop")
	checkRecorded(t, []recordedCase{
		{shop, queryPath, six + " / a:plain", `"3"]`, remedy},
		{shop, queryPath, six + ` / max_over_time(a:plain{namespace="shop"}[5m])`, `"3"]`, remedy},
		{shop, queryPath, six + " / a:plain / a:plain", `"1.5"]`, remedy},
		{shop, queryPath, "all:limit / (a:plain * a:plain)", `"2"]`, remedy},
		{shop, queryPath, "count(a:plain or vector(0))", `"1"]`, remedy},
		{shop, queryPath, "a:plain unless vector(0)", `"result":[]`, remedy},
		{shop, queryPath, "a:plain * a:plain", `"namespace":"shop"`, remedy},
		{shop, queryPath, "a:plain and vector(1)", `"namespace":"shop"`, remedy},
		{shop, queryPath, inShop + " / sum by (namespace) (a:plain)", `"namespace":"shop"`, remedy},
		{shop, queryPath, six + " / a:kept", `"result":[]`, remedy},
		{shop, queryPath, "all:ratio", `"6"]`, "a:plain"},
		{h, queryPath, six + " / a:plain", remedy, `"value"`},
		{h, strictQueryPath, six + " / a:plain", remedy, "error"},
		{h, queryPath, six + ` / ignoring (namespace) a:plain{namespace="shop"}`, `"3"]`, remedy},
		{h, queryPath, six + " / sum(a:plain)", `"value"`, remedy},
		{h, queryPath, six + " / a:both", `"6"]`, remedy},
		{h, queryPath, "a:plain or vector(0)", `"0"]`, remedy},
	})
}
