package simulated

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"sigs.k8s.io/yaml"

	"github.com/rollcall-metrics/rollcall/pkg/query"
)

// replayed returns metrics whose counters grow by their recorded values each minute. It omits the lines that have some text.
func replayed(t *testing.T, file string, omitted ...string) func(time.Duration) string {
	t.Helper()
	recorded, err := os.ReadFile("testdata/" + file)
	if err != nil {
		t.Fatal(err)
	}
	return func(age time.Duration) string {
		var out strings.Builder
		for line := range strings.Lines(string(recorded)) {
			if slices.ContainsFunc(omitted, func(text string) bool { return strings.Contains(line, text) }) {
				continue
			}
			if !strings.HasPrefix(line, "http_") {
				out.WriteString(line)
				continue
			}
			series, text, _ := strings.Cut(line, "} ")
			value, _ := strconv.ParseFloat(strings.TrimSpace(text), 64)
			fmt.Fprintln(&out, series+"}", value*age.Minutes())
		}
		return out.String()
	}
}

// collectorMonitor returns the spec of the recipe's PodMonitor, for the port of an [application].
func collectorMonitor(t *testing.T) string {
	t.Helper()
	recipe, err := os.ReadFile("../../manifests/recipes/opentelemetry-values.yaml")
	if err != nil {
		t.Fatal(err)
	}
	var values struct {
		PodMonitor struct{ MetricsEndpoints json.RawMessage }
	}
	if err := yaml.Unmarshal(recipe, &values); err != nil {
		t.Fatal(err)
	}
	endpoints := strings.Replace(string(values.PodMonitor.MetricsEndpoints), `"port":"prometheus"`, `"port":"http"`, 1)
	return `{"selector": {}, "podMetricsEndpoints": ` + endpoints + "}"
}

// wantForShop checks the response to a user who may see only the namespace shop.
func (c *churn) wantForShop(part, path string) {
	c.t.Helper()
	w := httptest.NewRecorder()
	ctx := query.WithCaller(c.t.Context(), query.NewCaller(shopOnly{}))
	c.all[0].ServeHTTP(w, httptest.NewRequestWithContext(ctx, http.MethodGet, path, nil))
	if w.Code != http.StatusOK || !strings.Contains(w.Body.String(), part) {
		c.t.Errorf("at %d s, %s: %d %s\nwant %s", c.second(), path, w.Code, w.Body, part)
	}
}

func TestOpenTelemetryRequestsAppearAtWorkload(t *testing.T) {
	t.Parallel()
	const (
		web, cart = "/api/v1/workload/shop/Deployment/web", "/api/v1/workload/shop/Pod/cart"
		counter   = "http_server_request_duration_seconds_count"
		ofCart    = `"perSecond":2,"errorRatio":0.05,`
		ofWeb     = `"perSecond":4,"errorRatio":0.25,`
	)
	instant := func(text string) string { return instantPath + "?query=" + url.QueryEscape(text) }
	withScraping(t, func(c *churn) {
		c.monitor(trustedNamespace, "otel-agent", collectorMonitor(t))
		c.deploy("node-2", "shop", "cart").serves(replayed(t, "opentelemetry-sdk.txt"))
		collector := c.deploy("node-1", trustedNamespace, "otel-agent")
		collector.serves(replayed(t, "opentelemetry-collector.txt"))
		// The pods also have a target of their own, as with a sidecar.
		pods := c.release(1, "bbbbbbbb", func(time.Duration) string { return "" }, nil, "node-1", "node-1")
		c.wait(time.Minute)
		c.wantForShop("no requests yet", web)
		c.wait(6 * time.Minute)

		c.wantForShop(ofCart, cart)
		c.wantForShop(ofCart, "/api/v1/health")
		c.wantForShop(ofWeb, web)
		c.wantForShop(ofWeb, "/api/v1/health")
		c.wantForShop("25.0 % of its 4.0 requests a second fail", "/api/v1/problem")
		c.wantAbsent(web, "trafficWarnings", "trafficNotes")
		c.wantAbsent("/api/v1/workload/"+trustedNamespace, "perSecond")
		c.wantForShop(`,"4"]`, instant("count("+counter+")"))
		c.wantValue("count("+counter+`{namespace="bank", pod="forger", job="bank/storefront"})`, c.second(), "1")
		c.wantValue("count("+counter+")", c.second(), "5")

		// The Collector's exporter ends the series of a pod that no longer pushes.
		c.undeploy(pods[1])
		collector.serves(replayed(t, "opentelemetry-collector.txt", "xxx11"))
		c.wait(time.Minute)
		c.wantValue("count("+counter+`{pod="web-bbbbbbbb-xxx11"})`, c.second(), "")
		c.wantValue("count("+counter+`{pod="web-bbbbbbbb-xxx10"})`, c.second(), "2")

		c.wantAbsent(web, "trafficWarnings")

		// The Collector fails. The problem must not end for lack of data.
		collector.serves(func(time.Duration) string { return "not metrics" })
		c.wait(8 * time.Minute)
		const unknown = "are unknown, because the pod web-bbbbbbbb-xxx10 has stopped pushing"
		c.wantForShop(unknown, web)
		c.wantForShop(unknown, "/api/v1/health")
		c.wantForShop("requests a second fail", "/api/v1/problem")
		collector.serves(replayed(t, "opentelemetry-collector.txt", "xxx11"))
		c.wait(2 * time.Minute)
		c.wantAbsent(web, "stopped pushing")

		c.nodes["node-1"].kill()
		c.wait(2 * time.Minute)
		c.wantForShop("warnings", instant("sum("+counter+")"))
		c.wantForShop("trafficWarnings", web)

		w := httptest.NewRecorder()
		c.all[0].ServeHTTP(w, httptest.NewRequestWithContext(t.Context(), http.MethodPost, "/api/v1/otlp/v1/metrics", nil))
		if w.Code != http.StatusBadRequest || !strings.Contains(w.Body.String(), "docs/opentelemetry.md") {
			t.Errorf("a push gets %d %s", w.Code, w.Body)
		}
	})
}
