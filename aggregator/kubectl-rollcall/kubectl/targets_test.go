package kubectl

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/rollcall-metrics/rollcall/pkg/testing/golden"
)

// scrapingAggregator returns the URL of a stand-in for an aggregator. Scraping is off for the namespace off, and the
// namespace empty has no monitors.
func scrapingAggregator(t *testing.T) string {
	target := func(pool, pod, status string) string {
		const format = `{"scrapePool":%q,"scrapeUrl":"http://10.0.0.1:8080/metrics","scrapeInterval":"30s","labels":{"job":"a"},%s,
			"discoveredLabels":{"__meta_kubernetes_namespace":"shop","__meta_kubernetes_pod_name":%q,"__meta_kubernetes_pod_node_name":"node-1"}}`
		return fmt.Sprintf(format, pool, status, pod)
	}
	const (
		scraped = `"lastScrape":"2026-11-21T03:12:00Z","lastScrapeDuration":0.0123`
		up      = scraped + `,"health":"up","series":12,"largestMetrics":[{"metric":"latency_bucket","series":10},{"metric":"requests_total","series":2}]`
		kubelet = `{"scrapePool":"kubelet","health":"up","labels":{"job":"kubelet"}}`
	)
	all := []string{
		kubelet,
		target("serviceMonitor/shop/cart/0", "cart-0", up),
		target("serviceMonitor/shop/cart/0", "cart-1", up+`,"notes":["ignored 1 sample with the labels of an earlier one"]`),
		target("serviceMonitor/shop/cart/1", "cart-0", `"health":"unknown"`),
	}
	for i := range targetsPerMonitor + 1 {
		all = append(all, target("podMonitor/shop/mail/0", fmt.Sprint("mail-", i), scraped+`,"health":"down","lastError":"red \u001b[31mtext\u009b"`))
	}
	const monitors = `
		{"scrapePool":"builtin/coredns","kind":"Builtin","name":"coredns","reasons":["no pod has the labels"]},
		{"scrapePool":"podMonitor/shop/mail/0","kind":"PodMonitor","namespace":"shop","name":"mail","targets":8},
		{"scrapePool":"podMonitor/shop/proxy","kind":"PodMonitor","namespace":"shop","name":"proxy","refused":true,"reasons":["proxyUrl is not supported"]},
		{"scrapePool":"serviceMonitor/shop/cart/0","kind":"ServiceMonitor","namespace":"shop","name":"cart","targets":2,
			"reasons":["pod shop/cart-2: its relabelings drop the target"],"notes":["the interval is raised to 15s"]},
		{"scrapePool":"serviceMonitor/shop/cart/1","kind":"ServiceMonitor","namespace":"shop","name":"cart","targets":1},
		{"scrapePool":"serviceMonitor/shop/db/0","kind":"ServiceMonitor","namespace":"shop","name":"db","lacking":true,"reasons":["no Service matches"]}`
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.FormValue("namespace") {
		case "off":
			fmt.Fprintf(w, `{"data":{"activeTargets":[%s]}}`, kubelet)
		case "empty":
			fmt.Fprint(w, `{"data":{"activeTargets":[],"monitors":[],"leftOut":["2 of 3 namespaces are left out"]},"warnings":["changes of services are not seen"]}`)
		default:
			fmt.Fprintf(w, `{"data":{"activeTargets":[%s],"monitors":[%s]}}`, strings.Join(all, ","), monitors)
		}
	}))
	t.Cleanup(server.Close)
	return server.URL
}

func TestTargetsGolden(t *testing.T) {
	server := scrapingAggregator(t)
	var all strings.Builder
	for _, line := range []string{
		"targets", "targets -n off", "targets cart -n off", "targets -n empty", "targets -n empty -A -o csv",
		"targets cart -n shop", "targets servicemonitor/cart/0 -o wide", "targets db", "targets pod/cart-0", "targets mail-1 -o yaml", "targets pod/cart",
	} {
		out := call(t.Context(), false, append(strings.Fields(line), "--server", server)...)
		if strings.ContainsAny(out, "\x1b\u009b") {
			t.Errorf("%s prints a control character: %q", line, out)
		}
		fmt.Fprintf(&all, "# kubectl rollcall %s\n%s\n", line, out)
	}
	golden.Compare(t, "targets.txt", all.String())
}

func TestStateOfAProbeIsThatOfItsProber(t *testing.T) {
	const response = `{"data":{
		"monitors":[{"scrapePool":"a","kind":"Probe","name":"a","targets":1},{"scrapePool":"b","kind":"Probe","name":"b","targets":1}],
		"activeTargets":[
			{"scrapePool":"a","labels":{"instance":"shop.test"},"health":"up"},
			{"scrapePool":"b","labels":{"instance":"shop.test"},"health":"down","lastError":"the scrape returned the HTTP status 400"}]}}`
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, response) }))
	defer server.Close()
	for line, counts := range map[string]map[string]int{
		"targets":         {"prober down": 1, "the scrape returned": 1, "prober up": 0, "probe_success": 1},
		"targets probe/a": {"prober up": 1, "probe_success": 1},
		"targets -o csv":  {"prober": 0},
	} {
		out := call(t.Context(), false, append(strings.Fields(line), "--server", server.URL)...)
		for text, want := range counts {
			if got := strings.Count(out, text); got != want {
				t.Errorf("%s prints %q %d times, want %d:\n%s", line, text, got, want, out)
			}
		}
	}
}
