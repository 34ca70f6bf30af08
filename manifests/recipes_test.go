package manifests

import (
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// recipes are the values of our chart in the directory recipes. The cluster tests install the first four.
var recipes = []string{
	"values-dashboard.yaml", "values-beside.yaml", "values-replace.yaml", "values-small.yaml", "values-large.yaml", "long-history-values.yaml",
}

func readRecipe(t *testing.T, name string) string {
	t.Helper()
	recipe, err := os.ReadFile("recipes/" + name)
	if err != nil {
		t.Fatal(err)
	}
	return string(recipe)
}

// A recipe's comment states the disk space that the chart derives from its values.
func TestRecipeStatesItsDiskSpace_Slow(t *testing.T) {
	t.Parallel()
	recipe := readRecipe(t, "values-replace.yaml")
	stated := regexp.MustCompile(`up to [\d.]+ GiB of disk`).FindString(recipe)
	if notes := notesFor(t, recipe); stated == "" || !strings.Contains(notes, stated) {
		t.Errorf("the recipe states %q, but the notes are\n%s", stated, notes)
	}
}

// A feature that becomes a default must be turned off in the recipe dashboard.
func TestDashboardRecipeHasNothingElse_Slow(t *testing.T) {
	t.Parallel()
	out, err := helm(t, readRecipe(t, "values-dashboard.yaml"), "--skip-tests")
	if err != nil {
		t.Fatal(err)
	}
	all := parse(t, out)
	for workload, want := range map[string]string{
		agents:      "",
		aggregators: "--record-states=false --resource-metrics --check-host",
	} {
		got := flagsWith(all[workload], "--record-states", "--resource-metrics", "--sources", "--copies", "--scrape", "--alert", "--check-host")
		if got != want {
			t.Errorf("%s has %q, want %q", workload, got, want)
		}
	}
	const want = 40
	if len(all) != want {
		t.Errorf("the recipe has %d objects, want %d: %v", len(all), want, slices.Sorted(maps.Keys(all)))
	}
}

// The recipe replace avoids double series and double alerts. The chart's defaults keep their released behaviour.
func TestOnlyRecipeFollowsTheStack_Slow(t *testing.T) {
	t.Parallel()
	for values, want := range map[string]string{
		readRecipe(t, "values-replace.yaml"):                         "--scrape-annotations=false --alert-twins=stack",
		"{scrape: {enabled: true}, alerts: {prometheusRules: true}}": "",
	} {
		if got := flagsWith(rendered(t, values)[aggregators], "--scrape-annotations", "--alert-twins"); got != want {
			t.Errorf("aggregators have %q, want %q", got, want)
		}
	}
}
