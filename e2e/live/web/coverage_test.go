package web

import (
	"bytes"
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
)

const status = `document.getElementById("coverage").className`

// loseNode rewrites a response of /api/v1 as if node-1 had timed out.
func loseNode(r *http.Response) error {
	var body map[string]any
	if err := json.NewDecoder(r.Body).Decode(&body); err != nil {
		return err
	}
	for list, key := range map[string]string{"nodes": "name", "pods": "node"} {
		if items, ok := body[list].([]any); ok {
			body[list] = slices.DeleteFunc(items, func(item any) bool { return item.(map[string]any)[key] == "node-1" })
		}
	}
	if items, ok := body["items"].([]any); ok {
		kept := slices.DeleteFunc(items, func(item any) bool {
			fields := item.(map[string]any)
			return fields["name"] == "node-1" || fields["node"] == "node-1"
		})
		body["items"], body["total"] = kept, body["total"].(float64)-float64(len(items)-len(kept))
	}
	if covered, ok := body["coverage"].(map[string]any); ok {
		expected := covered["expected"].(float64)
		body["coverage"] = map[string]any{
			"expected": expected, "answered": expected - 1, "complete": false,
			"missing": []any{map[string]any{"node": "node-1", "outcome": "timeout", "error": "no response in time"}},
		}
	}
	text, err := json.Marshal(body)
	if err != nil {
		return err
	}
	r.Header.Del("Content-Length")
	r.Header.Del("ETag")
	defer r.Body.Close()
	r.Body, r.ContentLength = io.NopCloser(bytes.NewReader(text)), int64(len(text))
	return nil
}

// testCoverage lets node-1 time out in some of each view's requests, and then return.
func testCoverage(b *tab, f *fleet) {
	var failing atomic.Value // node-1 is lost from responses whose URL contains this string
	const never = " "
	failing.Store(never)
	proxy := f.proxy(func(r *http.Response) error {
		if strings.Contains(r.Request.URL.Path, "/api/v1/") && strings.Contains(r.Request.URL.String(), failing.Load().(string)) {
			return loseNode(r)
		}
		return nil
	})
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r.Header.Del("Accept-Encoding")
		r.Header.Del("If-None-Match")
		proxy.ServeHTTP(w, r)
	}))
	defer server.Close()
	defer b.open("about:blank")
	open := func(when, view, want string) {
		b.t.Helper()
		failing.Store(when)
		b.open(server.URL + "/#/" + view)
		await(b, `performance.getEntriesByName("drawn").length`, 1)
		await(b, status, "incomplete")
		await(b, `document.body.innerText.includes("`+want+`")`, true)
	}
	address, _, to := past()
	var pod string // one that has samples at that time
	for _, e := range f.truth("node-1", to, to)[0].Entities {
		if e.Namespace == "shop" && e.Container != "" {
			pod = "pod/shop/" + e.Pod
		}
	}

	open("top/namespaces", "", "affects: usage of namespaces")
	await(b, text(".legend")+`.includes("without 1 missing node")`, true)
	open("psiCpuSome", "", "affects: pressure")
	open("/problem", "", "affects: problems")
	open("/event", "", "affects: events")
	open("top/pods", "ns/shop", "affects: usage of pods")
	await(b, text(".table h2")+`.endsWith("pods, not counting missing nodes")`, true)
	open("top/pods", "node/node-1"+address, "affects: usage of pods")
	open("top/pods", "node/node-1", "Pods are unknown while the node is missing")
	open("latest=", "node/node-1", "The node has no current values.")
	open("networkRx", pod, "affects: pressure and network")

	// The search offers a silent node, and does not deny its pods.
	open("latest=", "", "current values") // The summary is affected too, and may be named first.
	b.press("/")
	b.write("node-1")
	await(b, `document.getElementById("found").textContent`, "node-1nodeNot searched: 1 missing node")

	const trend = `[...document.querySelectorAll("#nodes tbody tr")].find(row => row.cells[0].textContent === "node-1").querySelector(".trend").childElementCount > 0`
	open("top/nodes", "?range=15m", "affects: history of nodes")
	await(b, trend, false)
	eval[any](b, `document.querySelector("#coverage summary").click()`)
	b.pictures("missing-history")
	failing.Store(never)
	await(b, status, "complete")
	await(b, trend, true)

	// Only the query for the charts' whole range fails. New steps must not clear the warning.
	open("window=900&metrics=", "node/node-1?range=15m", "affects: charts")
	before := eval[string](b, coverage)
	await(b, coverage+` !== `+strconv.Quote(before), true) // the next refresh changes the time
	await(b, status, "incomplete")
	failing.Store(never)
	await(b, status, "complete")

	// Views that are otherwise fetched once, or rarely, recover too.
	for _, view := range []string{pod + address, "workloads"} {
		open("/", view, "missing")
		failing.Store(never)
		await(b, status, "complete")
		b.t.Logf("%s shows: %.400s", view, eval[string](b, `document.body.innerText`))
		b.rows()
	}
}
