package prometheus

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/prometheus/prompb"

	"github.com/rollcall-metrics/rollcall/aggregator/expression"
	"github.com/rollcall-metrics/rollcall/aggregator/promql"
	"github.com/rollcall-metrics/rollcall/pkg/query"
)

func chain(term, operator string, n int) string {
	return strings.Join(slices.Repeat([]string{term}, n), operator)
}

func nested(open, inner, closing string, n int) string {
	return strings.Repeat(open, n) + inner + strings.Repeat(closing, n)
}

func TestTextLimits(t *testing.T) {
	f := newFleet(t, 1)
	h := handlerOf(f)
	const cached = "node_memory_Cached_bytes" // three selectors
	for name, tc := range map[string]struct{ query, want string }{
		"long":              {`up{node="` + strings.Repeat("a", expression.MaxLength) + `"}`, "longer than 524288 bytes"},
		"many terms":        {chain("up", " + ", 60_000), "levels deep"},
		"many arguments":    {"label_join(" + chain("up", ", ", 60_000) + ")", "more than 10000 tokens"},
		"parentheses":       {nested("(", "up", ")", 100_000), "more than 128 levels"},
		"signs":             {nested("-", "up", "", 200), "more than 128 levels"},
		"chain":             {chain("1", "+", 200), "more than 128 levels"},
		"subqueries":        {nested("max_over_time(", "up", "[1m:])", 70), "more than 128 levels"},
		"selectors":         {chain("("+chain("up", "+", 20)+")", "+", 20), "more than 256 selectors"},
		"recorded names":    {chain(cached, "+", 100), "more than 256 selectors (recorded names"},
		"recorded matchers": {cached + `{node="` + strings.Repeat("a", expression.MaxLength/2) + `"}`, "longer than 524288 bytes (recorded names"},
		"groups":            {`up{node=~"` + strings.Repeat("(a)", 300) + `"}`, "more than 256 groups"},
		"classes":           {`up{node!~ # comment` + "\n`" + strings.Repeat(`\pL`, 300) + "`}", "more than 256 groups"},
		"repetitions":       {`up{node=~"(abcdefghijklmnopqrstuvwxyz){1000}"}`, "repetitions"},
		"label_replace":     {`label_replace(up, "a", "", "node", ("(abcdefghijklmnopqrstuvwxyz){1000}"))`, "repetitions"},
	} {
		if w := get(h, "/api/v1/query", "query", tc.query); w.Code != http.StatusBadRequest || !strings.Contains(w.Body.String(), tc.want) {
			t.Errorf("%s: %d %.300s, want 400 with %q", name, w.Code, w.Body, tc.want)
		}
	}
	const repeated = "(abcdefghijklmnopqrstuvwxyz){300}" // One is allowed.
	for _, path := range []string{"/api/v1/series", "/api/v1/labels", "/api/v1/label/pod/values", "/federate"} {
		for want, parameters := range map[string][]string{
			"256 selectors": slices.Repeat([]string{"match[]", "up"}, 300),
			"repetitions":   slices.Repeat([]string{"match[]", `up{node=~"` + repeated + `"}`}, 2),
		} {
			if w := get(h, path, parameters...); w.Code != http.StatusBadRequest || !strings.Contains(w.Body.String(), want) {
				t.Errorf("%s: %d %.300s, want 400 with %q", path, w.Code, w.Body, want)
			}
		}
	}
	one := &prompb.Query{Matchers: []*prompb.LabelMatcher{{Name: "__name__", Value: "none"}, {Type: prompb.LabelMatcher_RE, Name: "pod", Value: repeated}}}
	if w := remoteRead(t, h, "/api/v1/read", &prompb.ReadRequest{Queries: []*prompb.Query{one, one}}); w.Code != http.StatusBadRequest || !strings.Contains(w.Body.String(), "repetitions") {
		t.Errorf("remote read: %d %.300s", w.Code, w.Body)
	}
	if w := get(h, "/api/v1/format_query", "query", nested("(", "up", ")", 200)); w.Code != http.StatusBadRequest {
		t.Errorf("format_query: %d %.300s", w.Code, w.Body)
	}
	if n := f.pulled.Load(); n > 0 {
		t.Errorf("refused requests caused %d queries to nodes", n)
	}
}

func TestTextWithinLimits(t *testing.T) {
	const maxDepth = 128
	h := handlerOf(newFleet(t, 1))
	var nodes strings.Builder
	for i := range 1000 {
		fmt.Fprintf(&nodes, `|ip-10-0-%d-%d\\.internal`, i/250, i%250)
	}
	for _, text := range []string{
		nested("(", "up", ")", maxDepth), chain("up", " + ", maxDepth+1), `up{node=~"(node-1` + nodes.String() + `)"}`,
		`up{node=~"[a-z]{1,63}-\\d{1,5}"}`, `up{node!="` + strings.Repeat("(", 1000) + `"}`,
	} {
		if w := get(h, "/api/v1/query", "query", text); w.Code != http.StatusOK || !strings.Contains(w.Body.String(), `"node":"node-1"`) {
			t.Errorf("%.100s: %d %.300s", text, w.Code, w.Body)
		}
	}
}

// A slowFleet takes a second for each part of a response.
type slowFleet struct{ promql.Fleet }

func (f slowFleet) Select(ctx context.Context, q query.Request) (*query.Result, error) {
	a, err := f.Fleet.Select(ctx, q)
	if err == nil {
		parts := a.Parts
		a.Parts = func(yield func(*query.Part, error) bool) {
			for p, err := range parts {
				if time.Sleep(time.Second); !yield(p, err) {
					return
				}
			}
		}
	}
	return a, err
}

func TestDeadlineEndsReading(t *testing.T) {
	still(t, func(t *testing.T) {
		h := handlerOf(slowFleet{newFleet(t, 3)})
		const selector = `{__name__=~"container_.*|kube_pod_.*",pod!=""}`
		for _, path := range []string{"/api/v1/query", "/api/v1/series", "/api/v1/label/pod/values", "/federate"} {
			began := time.Now()
			w := get(h, path, "query", chain(selector, " or ", 20), "match[]", selector, "timeout", "1.5")
			if took := time.Since(began); took != 2*time.Second || !strings.Contains(w.Body.String(), `"errorType":"timeout"`) {
				t.Errorf("%s: after %v, %d %.300s", path, took, w.Code, w.Body)
			}
		}
	})
}

func TestUninterruptibleWorkIsRefused(t *testing.T) {
	h := handlerOf(newFleet(t, 1))
	end := time.Now().Unix()
	for _, text := range []string{"sum_over_time(vector(1)[1d:1s])", "quantile_over_time(0.5, vector(1)[1h:1s])"} {
		w := get(h, "/api/v1/query_range", "query", text, "start", fmt.Sprint(end-10_000), "end", fmt.Sprint(end), "step", "1")
		if w.Code != http.StatusUnprocessableEntity || !strings.Contains(w.Body.String(), "would run too long") {
			t.Errorf("%s: %d %.300s", text, w.Code, w.Body)
		}
	}
}
