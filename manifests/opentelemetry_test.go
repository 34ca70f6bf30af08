package manifests

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

const collectorRecipe = "opentelemetry-values.yaml"

// droppedNames returns the pattern of the metrics that the Collector's monitor drops.
func droppedNames(t *testing.T, values map[string]any) string {
	t.Helper()
	endpoint := field(values, "podMonitor", "metricsEndpoints").([]any)[0]
	for _, rule := range field(endpoint, "metricRelabelings").([]any) {
		if field(rule, "action") == "drop" {
			return field(rule, "regex").(string)
		}
	}
	t.Fatal("the monitor drops no metric")
	return ""
}

func TestOpenTelemetryPageMatchesRecipe(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../docs/opentelemetry.md")
	if err != nil {
		t.Fatal(err)
	}
	recipe := readRecipe(t, collectorRecipe)
	values := read(t, recipe)
	address := func(protocol string) string {
		endpoint := field(values, "alternateConfig", "receivers", "otlp", "protocols", protocol, "endpoint").(string)
		return fmt.Sprintf("http://%s.monitoring%s", values["fullnameOverride"], endpoint[strings.LastIndex(endpoint, ":"):])
	}
	expiration := field(values, "alternateConfig", "exporters", "prometheus", "metric_expiration").(string)
	wanted := []string{
		"--namespace monitoring --create-namespace --values dist/" + collectorRecipe,
		address("http") + "/v1/metrics",
		"`" + address("grpc") + "`",
		"for " + strings.TrimSuffix(expiration, "s") + " s,",
	}
	for _, list := range []struct{ pattern, format string }{
		{`targetLabel: (\w+)`, "`%s`"},
		{`"\^\(([a-z|]+)\)\$`, "`%s`"},   // the renamed attributes
		{`"\(([a-z|]+)\)_\.\*`, "`%s_`"}, // the dropped prefixes
	} {
		matches := regexp.MustCompile(list.pattern).FindAllStringSubmatch(recipe, -1)
		if len(matches) == 0 {
			t.Errorf("the recipe lacks %s", list.pattern)
		}
		for _, match := range matches {
			for name := range strings.SplitSeq(match[1], "|") {
				wanted = append(wanted, fmt.Sprintf(list.format, name))
			}
		}
	}
	for _, want := range wanted {
		if !strings.Contains(string(page), want) {
			t.Errorf("the page lacks %q", want)
		}
	}
}

// The Collector is a trusted target, so only its monitor keeps a team from sending these names.
func TestCollectorDropsReservedNames(t *testing.T) {
	t.Parallel()
	dropped := regexp.MustCompile("^(" + droppedNames(t, read(t, readRecipe(t, collectorRecipe))) + ")$")
	names := []string{"container_x", "kube_x", "kubelet_x", "node_x"}
	for _, metric := range targets.ScrapeMetrics() {
		names = append(names, metric.Name)
	}
	for _, name := range names {
		if !dropped.MatchString(name) {
			t.Errorf("%s is kept", name)
		}
	}
}
