package prometheus

import (
	"context"
	"fmt"
	"maps"
	"math"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/prompb"

	"github.com/rollcall-metrics/rollcall/aggregator/alert"
	"github.com/rollcall-metrics/rollcall/aggregator/alert/history"
	"github.com/rollcall-metrics/rollcall/aggregator/changelog"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet/budget"
	"github.com/rollcall-metrics/rollcall/aggregator/promql"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/journal"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/recording"
	"github.com/rollcall-metrics/rollcall/aggregator/silence"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/query"
)

// scopedFleet applies the caller's scope to aggregations, as the real fleet does.
type scopedFleet struct{ *fakeFleet }

func (f scopedFleet) Series(ctx context.Context, mergers []*eval.Merger, _ time.Duration) ([]eval.Outcome, error) {
	g, err := f.Policy().Scope(ctx).Samples(ctx, query.Subject{Pods: true})
	if err != nil {
		return nil, err
	}
	names, all := g.Namespaces()
	return f.runSeries(ctx, mergers, eval.Scope{AllNamespaces: all, Namespaces: names, Nodes: all}, nil)
}

// within serves requests as a caller who may see one namespace.
func within(h http.Handler, namespace string) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		h.ServeHTTP(w, r.WithContext(query.Within(r.Context(), namespace)))
	})
}

// withRecordings sets the rules, and an hour of history.
func withRecordings(rules *recording.Set) func(*promql.Config) {
	return func(c *promql.Config) {
		c.Recordings = func() *recording.Set { return rules }
		c.HistoryStart = func() time.Time { return time.Now().Add(-time.Hour) }
	}
}

const podMemory = "sum by (namespace, pod) (" + workingSet + ")"

func someRecordings() *recording.Set {
	all := []recording.Rule{
		{Name: "pod:memory", Expr: podMemory},
		{Name: "pod:memory", Expr: podMemory}, // as if loaded twice
		{Name: "pod:share", Expr: "pod:memory / on () group_left () sum(pod:memory)"},
		{Name: "pod:top", Expr: "topk(3, pod:memory)"},
		{Name: "pod:renamed", Expr: `label_replace(pod:memory, "namespace", "x-$1", "namespace", "(.*)")`},
		{Name: "limit", Expr: "2 * 3", Labels: map[string]string{"kind": "low"}},
		{Name: "limit", Expr: `limit{kind="low"} * 2`, Labels: map[string]string{"kind": "high"}},
		{Name: "collides", Expr: "pod:memory", Labels: map[string]string{"pod": "one"}},
		{Name: "a", Expr: "b"}, {Name: "b", Expr: "a + 1"},
		{Name: "uses:tenant", Expr: "tenant:containers"},
		{Name: "node_namespace_pod_container:container_memory_working_set_bytes", Expr: "vector(1)"},
		{Name: "container_memory_working_set_bytes", Expr: "vector(1)", Namespace: "shop"},
		{Name: "tenant:containers", Expr: "count(" + workingSet + ")", Labels: map[string]string{"namespace": "batch"}, Namespace: "shop"},
		{Name: "tenant:containers", Expr: "count(" + workingSet + ")", Namespace: "batch"},
		{Name: "secret", Expr: "vector(1)", Namespace: "batch"},
		{Name: "once", Expr: `vector(1) * on () (vector(1) or label_replace(minute() == 3, "a", "b", "", ""))`},
		{Name: "double0", Expr: "vector(1)"},
	}
	for i := range 30 {
		all = append(all, recording.Rule{Name: fmt.Sprint("double", i+1), Expr: fmt.Sprintf("double%d + double%[1]d", i)})
	}
	for range 50 {
		all = append(all, recording.Rule{Name: "long:labels", Expr: "vector(1)", Labels: map[string]string{"p": strings.Repeat("a", 4000)}, Namespace: "batch"})
	}
	return recording.NewSet(all)
}

func TestRecordings(t *testing.T) { still(t, testRecordings) }

func testRecordings(t *testing.T) {
	rules, f := someRecordings(), scopedFleet{newFleet(t, 2)}
	h := handlerOf(f, withRecordings(rules))
	plain, shop, end := handlerOf(f), within(h, "shop"), time.Now().Unix()/60*60
	run := func(h http.Handler, text string) map[string]float64 {
		return values(t, get(h, "/api/v1/query_range", "query", "("+text+") + 0", "start", fmt.Sprint(end-120), "end", fmt.Sprint(end), "step", "60"))
	}
	const inShop = ` and on (namespace) label_replace(vector(1), "namespace", "shop", "", "")`
	containers := "count by (namespace) (" + workingSet + ")"
	for _, c := range []struct {
		h          http.Handler
		text, same string
	}{
		{h, "pod:memory", podMemory},
		{h, `{__name__=~"pod:mem.*", namespace="shop"}`, podMemory + inShop},
		{h, `pod:share{namespace="shop"}`, podMemory + " / scalar(sum(" + workingSet + "))" + inShop},
		{h, `pod:top{namespace="shop"}`, "topk(3, " + podMemory + ")" + inShop},
		{h, `sum(pod:renamed{namespace="x-shop"})`, "sum(" + podMemory + inShop + ")"},
		{h, "max_over_time(pod:memory[2m] offset 1m)", "max_over_time(" + podMemory + "[2m:1m] offset 1m)"},
		{h, "sum(limit)", "vector(18)"},
		{h, "double3", "vector(8)"},
		{h, "count_over_time(once[30m])", "vector(29)"},
		{h, `count(long:labels{namespace="shop", p=~"(?:.*a){1000}[bc]"}) or vector(1)`, "vector(1)"},
		{h, `tenant:containers{namespace=~"s.*p"}`, containers + inShop},
		{h, "count(node_namespace_pod_container:container_memory_working_set_bytes)", "count(" + workingSet + ")"},
		{h, "tenant:containers", containers},
		{h, "uses:tenant", containers},
		{shop, "uses:tenant", containers + inShop},
		{shop, "tenant:containers or secret", containers + inShop},
		{shop, "pod:memory", podMemory + inShop},
	} {
		got, want := run(c.h, c.text), run(plain, c.same)
		if len(want) == 0 || !maps.EqualFunc(got, want, func(x, y float64) bool { return math.Abs(x-y) <= 1e-12*y }) {
			t.Errorf("%s: got %v, want %v", c.text, got, want)
		}
	}
	const slow = `long:labels{p=~"(?:.*a){1000}[bc]"}`
	for text, want := range map[string]string{"a": "a → b → a", "double30": "more than 256 selectors", "collides": "several series", slow: "takes too long"} {
		if w := get(h, "/api/v1/query", "query", text); w.Code == http.StatusOK || !strings.Contains(w.Body.String(), want) {
			t.Errorf("%s: %d %s, want %q", text, w.Code, w.Body, want)
		}
	}
	for _, c := range []struct {
		h                http.Handler
		path, has, lacks string
	}{
		{h, `/api/v1/label/pod/values?match[]=pod:memory{namespace="shop"}`, `"pod-2-4"`, "pod-2-3"},
		{h, "/api/v1/series?match[]=limit", `"kind":"high"`, "error"},
		{h, "/api/v1/series?match[]=" + slow, "takes too long", "success"},
		{h, `/api/v1/series?match[]=long:labels{p=~"(` + strings.Repeat(`some\\.value|`, 3000) + `a)"}`, "success", "error"},
		{h, "/federate?match[]=limit", "# TYPE limit untyped\nlimit{kind=\"high\"} 12", "error"},
		{shop, "/api/v1/label/__name__/values", "tenant:containers", "secret"},
		{shop, "/api/v1/label/__name__/values?start=0", "tenant:containers", "secret"},
	} {
		path, raw, _ := strings.Cut(c.path, "?")
		name, value, _ := strings.Cut(raw, "=")
		if body := get(c.h, path, name, value).Body.String(); !strings.Contains(body, c.has) || strings.Contains(body, c.lacks) {
			t.Errorf("%s: %.400s", c.path, body)
		}
	}
}

func TestRemoteReadLimitsMatching(t *testing.T) {
	rules := someRecordings()
	h := handlerOf(newFleet(t, 1), withRecordings(rules))
	w := remoteRead(t, h, "/api/v1/read", &prompb.ReadRequest{Queries: []*prompb.Query{{Matchers: []*prompb.LabelMatcher{
		{Name: "__name__", Value: "long:labels"},
		{Type: prompb.LabelMatcher_RE, Name: "p", Value: "(?:.*a){1000}[bc]"},
	}}}})
	if w.Code != http.StatusBadRequest || !strings.Contains(w.Body.String(), "takes too long") {
		t.Errorf("got %d %.300s, want the limit on matching", w.Code, w.Body)
	}
}

func TestBudgetCountsAllMatching(t *testing.T) {
	const selector = `long{p=~"(?:.*a){30}[bc]"}`
	long := recording.Rule{Name: "long", Expr: "vector(1)", Labels: map[string]string{"p": strings.Repeat("a", 4000)}}
	rules := recording.NewSet(append(slices.Repeat([]recording.Rule{long}, 10), recording.Rule{Name: "indirect", Expr: selector}))
	for _, text := range []string{selector, "indirect"} {
		budget := recording.Budget(1 << 30)
		if !rules.Charge(&budget, text) || 1<<30-budget < 30*40_000 {
			t.Errorf("%s costs %d, which is less than its matching", text, 1<<30-budget)
		}
		if budget := recording.Budget(30 * 40_000); rules.Charge(&budget, text) {
			t.Errorf("%s fits into less than its matching", text)
		}
	}
}

// The rule of a namespace takes no series from the others, however it fails.
func TestFailingRecordings(t *testing.T) { still(t, testFailingRecordings) }

func testFailingRecordings(t *testing.T) {
	for cause, expr := range map[string]string{
		"depend on itself": "slo:ratio",
		"several series":   `vector(1) or label_replace(vector(2), "namespace", "other", "", "")`,
		"of memory":        "sum_over_time(vector(1)[10d:1s])",
	} {
		rules := recording.NewSet([]recording.Rule{
			{Name: "slo:ratio", Expr: "vector(1)"},
			{Name: "slo:ratio", Expr: expr, Namespace: "batch"},
			{Name: "slo:ratio", Expr: "vector(2)", Namespace: "shop"},
			{Name: "slo:total", Expr: "sum(slo:ratio)"},
			{Name: "slo:joined", Expr: "vector(5) * on () slo:ratio"},
		})
		h := handlerOf(scopedFleet{newFleet(t, 1)}, withRecordings(rules), func(c *promql.Config) { c.Memory = budget.NewMemory(1<<30, 8<<20) })
		for _, c := range []struct {
			h                     http.Handler
			query, value, warning string
		}{
			{h, "sum(slo:ratio)", "3", cause},
			{h, "slo:total", "3", cause},
			{h, "slo:joined", "5", "2 namespaces"},
			{h, `sum(slo:ratio{namespace!="batch"})`, "3", ""},
			{within(h, "shop"), "sum(slo:ratio)", "3", ""},
		} {
			body := get(c.h, "/api/v1/query", "query", c.query, "partial", "deny").Body.String()
			warns := strings.Contains(body, `"warnings"`)
			if !strings.Contains(body, `"`+c.value+`"]`) || !strings.Contains(body, c.warning) || warns != (c.warning != "") {
				t.Errorf("%s beside %s: %s", c.query, expr, body)
			}
		}
		w := get(h, "/api/v1/query", "query", `slo:ratio{namespace="batch"}`, "partial", "deny")
		if w.Code == http.StatusOK || !strings.Contains(w.Body.String(), cause) {
			t.Errorf("%s in its own namespace: %d %s", expr, w.Code, w.Body)
		}
	}
}

func TestJournal(t *testing.T) { still(t, testJournal) }

func testJournal(t *testing.T) {
	recorder := changelog.New(changelog.Config{})
	writer := history.NewWriter(recorder, silence.NewIndex(recorder))
	j := journal.New(history.Reader{Log: recorder})
	start := time.Now().Unix()
	j.Add(func(add func(labels.Labels, float64)) {
		elapsed := time.Now().Unix() - start
		add(labels.FromStrings("__name__", journal.RulesFailing), float64(elapsed/120))
		a := alert.Alert{Labels: labels.FromStrings("namespace", "batch"), State: alert.Pending, ActiveAt: time.Unix(start, 0)}
		if elapsed >= 60 {
			a.Labels = labels.FromStrings("namespace", "shop")
			a.ActiveAt = time.Unix(start+60, 0)
		}
		writer.Record(time.Now(), []alert.Alert{a}, true)
	})
	ctx, stop := context.WithTimeout(t.Context(), 200*time.Second)
	defer stop()
	j.Run(ctx, resolution)
	h := handlerOf(newFleet(t, 1), func(c *promql.Config) { c.Journal = j })
	for _, c := range []struct {
		h          http.Handler
		text       string
		at         int64
		has, lacks string
	}{
		{h, "ALERTS", 200, "shop", "batch"},
		{h, "ALERTS", 30, "batch", "warnings"},
		{h, "ALERTS", -30, "no aggregator recorded", "namespace"},
		{h, "rollcall_rules_failing", -30, "only in memory", "value"},
		{h, "rollcall_rules_failing", 119, `"0"]`, "warnings"},
		{h, "changes(rollcall_rules_failing[3m]) > 0", 200, `"1"]`, "warnings"},
		{within(h, "shop"), "max_over_time(ALERTS[3m])", 200, "shop", "batch"},
		{within(h, "shop"), "rollcall_rules_failing", 200, `"result":[]`, "warnings"},
	} {
		if body := get(c.h, "/api/v1/query", "query", c.text, "time", fmt.Sprint(start+c.at)).Body.String(); !strings.Contains(body, c.has) || strings.Contains(body, c.lacks) {
			t.Errorf("%s after %d s: %s", c.text, c.at, body)
		}
	}
}
