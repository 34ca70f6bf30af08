package kubectl

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"
	"unicode"
)

func TestNamesStayTextInCSV(t *testing.T) {
	var out strings.Builder
	o := &options{output: "csv", out: &out, err: io.Discard, now: time.Now}
	if err := o.print(&diagnosis{Node: "=1+1", Problems: []string{"@A1"}}); err != nil {
		t.Fatal(err)
	}
	if want := "node,problem\n'=1+1,'@A1\n"; out.String() != want {
		t.Errorf("got %q, want %q", &out, want)
	}
}

func TestNoControlCharactersAreWritten(t *testing.T) {
	const text = `"a\u001b[2J\u009b\r\t\u0007\u007fz"`
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.Contains(r.URL.Path, "failing") {
			http.Error(w, `{"error":{"code":"internal","message":`+text+`}}`, http.StatusInternalServerError)
			return
		}
		fmt.Fprint(w, strings.ReplaceAll(`{"items":[{"kind":@,"name":@}],"events":[{"kind":@,"name":@,"message":@}],"problems":[{"name":@,"detail":@}],
			"pods":[{"phase":@,"containers":[{"name":@}]}],"workloads":[{"kind":@,"containers":[{"name":@}]}],"coverage":{"leftOut":[@]}}`, "@", text))
	}))
	defer server.Close()
	for _, line := range []string{"top workloads", "events", "events -n failing", "problems", "pod cart", "workload ds/log"} {
		for _, format := range []string{"", "wide", "json", "yaml", "csv"} {
			got := call(t.Context(), false, append(strings.Fields(line), "--output="+format, "--server", server.URL)...)
			if !strings.Contains(got, "[2J") || strings.ContainsFunc(got, func(r rune) bool { return r != '\n' && unicode.IsControl(r) }) {
				t.Errorf("%s -o %s: %q", line, format, got)
			}
		}
	}
}

func TestStrict(t *testing.T) {
	incomplete := podBesideDeadNode(t, `"created":0`)
	for _, line := range []string{"top nodes", "top pods", "node node-1", "pod p", "workloads", "volumes", "events", "problems"} {
		out := call(t.Context(), false, append(strings.Fields(line), "--strict", "-n", "shop", "--server", incomplete)...)
		if !strings.HasPrefix(out, "error: the result is incomplete") || !strings.Contains(out, "node-1") || !strings.HasSuffix(out, "(1)\n") {
			t.Errorf("%s prints %q", line, out)
		}
	}
	if out := call(t.Context(), false, "problems", "--strict", "-n", "batch", "--server", aggregator(t)); !strings.HasSuffix(out, "(0)\n") {
		t.Errorf("a complete result gives %q", out)
	}
}
