package manifests

import (
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
)

// A releasedChart is the chart of a release.
type releasedChart struct {
	archive  string
	defaults string // its values.yaml
	// examples are values that it accepts.
	examples []string
}

// eachReleasedChart runs a subtest for each release that has a chart.
func eachReleasedChart(t *testing.T, test func(*testing.T, releasedChart)) {
	archives, err := filepath.Glob("../pkg/testing/released/*/chart.tgz")
	if err != nil || len(archives) == 0 {
		t.Fatalf("found no released chart: %v", err)
	}
	for _, archive := range archives {
		dir := filepath.Dir(archive)
		t.Run(filepath.Base(dir), func(t *testing.T) {
			defaults, err := tool(t, nil, "helm", "show", "values", archive)
			if err != nil {
				t.Fatal(err)
			}
			examples, err := os.ReadFile(filepath.Join(dir, "values.yaml"))
			if err != nil {
				t.Fatal(err)
			}
			test(t, releasedChart{archive, defaults, strings.Split(string(examples), "---\n")})
		})
	}
}

// render renders a chart without a cluster.
func render(t *testing.T, chart, values string) (string, error) {
	t.Helper()
	return tool(t, []byte(values), "helm", "template", "rollcall", chart, "--namespace", "rollcall", "--skip-tests", "--values", "-")
}

// Values that a released chart accepts still render, and give at least the objects that they gave.
func TestReleasedValues_Slow(t *testing.T) {
	t.Parallel()
	eachReleasedChart(t, testReleasedValues)
}

func testReleasedValues(t *testing.T, c releasedChart) {
	compare := func(name, values, before string) {
		after, err := render(t, "chart", values)
		if err != nil {
			t.Errorf("%s: %v", name, err)
			return
		}
		got := parse(t, after)
		for key := range parse(t, before) {
			if got[key] == nil {
				t.Errorf("%s: %s is no longer rendered", name, key)
			}
		}
	}

	isSet := map[string]bool{}
	cases := map[string]string{"no values": "", "a copy of the defaults": c.defaults}
	for i, values := range c.examples {
		cases[fmt.Sprintf("document %d of values.yaml", i+1)] = values
		visit("", read(t, values), func(path string, _ map[string]any, _ string) { isSet[path] = true })
	}
	for name, values := range cases {
		before, err := render(t, c.archive, values)
		if err != nil {
			t.Fatalf("%s: the released chart fails: %v", name, err)
		}
		compare(name, values, before)
	}

	defaults := read(t, c.defaults)
	delete(defaults, "defaults")
	visit("", defaults, func(path string, in map[string]any, key string) {
		if !isSet[path] {
			t.Errorf("no document of values.yaml sets %s", path)
		}
		on, isSwitch := in[key].(bool)
		if !isSwitch {
			return
		}
		values := valueAt(path, fmt.Sprint(!on))
		// A release may reject a switch that comes without other values.
		if before, err := render(t, c.archive, values); err == nil {
			compare(values, values, before)
		}
	})
}

// With --reuse-values, Helm replaces values.yaml with that of the installed chart.
func TestReleasedDefaults_Slow(t *testing.T) {
	t.Parallel()
	eachReleasedChart(t, testReleasedDefaults)
}

func testReleasedDefaults(t *testing.T, c releasedChart) {
	chart := t.TempDir()
	if err := os.CopyFS(chart, os.DirFS("chart")); err != nil {
		t.Fatal(err)
	}
	// An installation keeps its CPU requests, which the chart cannot tell from a user's.
	defaults := strings.NewReplacer("cpu: 10m", "cpu: 5m", "cpu: 100m", "cpu: 20m").Replace(c.defaults)
	if err := os.WriteFile(filepath.Join(chart, "values.yaml"), []byte(defaults), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, values := range []string{
		"", "copies: {count: 0}", "copies: {holders: pool=system}", "states: {enabled: false}", "sources: {kubeletMetrics: true}", "metricsApi: {enabled: true}",
		"retention: 14d", "{retention: 14d, copies: {maxDisk: 1Gi}, sources: {maxDisk: 1Gi}, persistence: {sizeLimit: 1Gi}}",
		"scrape: {enabled: true}", "{scrape: {enabled: true}, retention: 14d, agent: {resources: {limits: {memory: 1Gi}}}}",
		"customMetrics: {enabled: true}", "customMetrics: {enabled: true, apiService: {takeOver: true}}",
		"customMetrics: {enabled: true, apiService: {create: false}}",
		"externalMetrics: {enabled: true}", "externalMetrics: {enabled: true, apiService: {takeOver: true}}",
		"externalMetrics: {enabled: true, apiService: {create: false}}",
	} {
		out, err := render(t, chart, values)
		if err != nil {
			t.Fatal(err)
		}
		got, want := parse(t, out), rendered(t, values)
		for _, key := range []string{agents, aggregators, statesRole, guard, apiService, customGuard, customV1beta1, customV1beta2, externalGuard, externalV1beta1} {
			if !reflect.DeepEqual(got[key], want[key]) {
				t.Errorf("%q: %s is\n%s\nwant\n%s", values, key, text(t, got[key]), text(t, want[key]))
			}
		}
	}
}
