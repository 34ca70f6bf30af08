package manifests

import (
	"os"
	"regexp"
	"strings"
	"testing"
)

// recipes are the values of our chart in the directory recipes. The cluster tests install the first three.
var recipes = []string{"values-beside.yaml", "values-replace.yaml", "values-small.yaml", "values-large.yaml", "long-history-values.yaml"}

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
