package manifests

import (
	"os"
	"regexp"
	"strings"
	"testing"
)

// recipes are the values of our chart in the directory recipes. The cluster tests install the first three.
var recipes = []string{"values-beside.yaml", "values-replace.yaml", "values-small.yaml", "values-large.yaml"}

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
	recipe := readRecipe(t, "values-replace.yaml")
	stated := regexp.MustCompile(`up to [\d.]+ GiB of disk`).FindString(recipe)
	if notes := notesFor(t, recipe); stated == "" || !strings.Contains(notes, stated) {
		t.Errorf("the recipe states %q, but the notes are\n%s", stated, notes)
	}
}
