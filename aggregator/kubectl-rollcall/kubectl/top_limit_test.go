package kubectl

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
)

func TestDefaultLimitOfRankings(t *testing.T) {
	const remark = "Only the first 1 of 900 namespaces are listed, because the cluster has more than 500 nodes. For the other 899, use --limit 0."
	for name, c := range map[string]struct {
		nodes   int
		command string
		limit   string
	}{
		"a large cluster":    {501, "top namespaces", "20"},
		"a small cluster":    {500, "top namespaces", "0"},
		"all rows":           {501, "top namespaces --limit 0", "0"},
		"a limit":            {501, "top namespaces --limit 70", "70"},
		"a script":           {501, "top namespaces -o csv", "0"},
		"no headers":         {501, "top namespaces --no-headers", "0"},
		"a name":             {501, "top namespaces shop", "0"},
		"a namespace's pods": {501, "top pods -n shop", "0"},
		"one kind":           {501, "top deploy -A", "0"},
	} {
		t.Run(name, func(t *testing.T) {
			var limit atomic.Value
			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if strings.Contains(r.URL.Path, "/top/") {
					limit.Store(r.FormValue("limit"))
				}
				fmt.Fprintf(w, `{"items":[{"name":"shop"}],"total":900,"coverage":{"expected":%[1]d,"answered":%[1]d,"complete":true}}`, c.nodes)
			}))
			defer server.Close()
			out := call(t.Context(), false, append(strings.Fields(c.command), "--server", server.URL)...)
			if limit.Load() != c.limit || strings.Contains(out, remark) != (c.limit == "20") {
				t.Errorf("got the limit %v, want %s:\n%s", limit.Load(), c.limit, out)
			}
		})
	}
}
