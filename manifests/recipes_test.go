package manifests

import (
	"os"
	"regexp"
	"strings"
	"testing"
)

// recipes are the files in the directory recipes. The cluster tests install the first three.
var recipes = []string{"values-beside.yaml", "values-replace.yaml", "values-small.yaml", "values-large.yaml"}

// A recipe's comment states the disk space that the chart derives from its values.
func TestRecipeStatesItsDiskSpace_Slow(t *testing.T) {
	recipe, err := os.ReadFile("recipes/values-replace.yaml")
	if err != nil {
		t.Fatal(err)
	}
	stated := regexp.MustCompile(`up to [\d.]+ GiB of disk`).FindString(string(recipe))
	if notes := notesFor(t, string(recipe)); stated == "" || !strings.Contains(notes, stated) {
		t.Errorf("the recipe states %q, but the notes are\n%s", stated, notes)
	}
}
