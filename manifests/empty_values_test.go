package manifests

import (
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"
)

// defaultValues returns the values that users may set, with their defaults.
func defaultValues(t *testing.T) map[string]any {
	t.Helper()
	text, err := os.ReadFile("chart/values.yaml")
	if err != nil {
		t.Fatal(err)
	}
	values := read(t, string(text))
	delete(values, "defaults")
	return values
}

// emptied returns values in which the key at a path has no value.
func emptied(path string) string { return valueAt(path, "null") }

// valueAt returns values that set only the key at a path.
func valueAt(path, value string) string {
	keys := strings.Split(path, ".")
	return "{" + strings.Join(keys, ": {") + ": " + value + strings.Repeat("}", len(keys))
}

// sections returns the paths of all maps that contain other values, but for resources.
func sections(t *testing.T) (paths []string) {
	visit("", defaultValues(t), func(path string, _ map[string]any, _ string) {
		for i, r := range path {
			if r == '.' && !strings.HasSuffix(path[:i], "resources") && !slices.Contains(paths, path[:i]) {
				paths = append(paths, path[:i])
			}
		}
	})
	return paths
}

// A section without a value, such as one whose lines are all commented out, has its defaults.
func TestEmptySections_Slow(t *testing.T) {
	t.Parallel()
	for _, program := range []string{"helm", "helm3"} {
		t.Run(program, func(t *testing.T) {
			want := rendered(t, "")
			for _, path := range sections(t) {
				out, err := tool(t, []byte(emptied(path)), program, "template", "rollcall", "chart", "--namespace", "rollcall", "--values", "-")
				if err != nil {
					t.Errorf("%s: %v", path, err)
				} else if !reflect.DeepEqual(parse(t, out), want) {
					t.Errorf("an empty %s changes the objects", path)
				}
			}
		})
	}
}

// Any other key without a value is removed, or the error names it.
func TestEmptyValues_Slow(t *testing.T) {
	t.Parallel()
	paths := []string{"agent.resources", "aggregator.resources"}
	visit("", defaultValues(t), func(path string, _ map[string]any, _ string) { paths = append(paths, path) })
	for _, path := range paths {
		if _, err := helm(t, everything, "--set", path+"=null"); err != nil && !strings.Contains(err.Error(), path) {
			t.Errorf("%s: %v", path, err)
		}
	}
	if out, err := helm(t, emptied("agent.affinity")); err != nil || strings.Contains(out, "affinity:") {
		t.Errorf("an empty agent.affinity does not remove the default: %v", err)
	}
}
