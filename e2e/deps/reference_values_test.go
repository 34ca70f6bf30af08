package deps

import (
	"encoding/json"
	"regexp"
	"slices"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	"github.com/rollcall-metrics/rollcall/pkg/testing/golden"
)

// wholeValues are the Kubernetes structures that get one row, not one for each field.
var wholeValues = []string{"affinity", "nodeSelector", "podSecurityContext", "resources", "securityContext"}

// The page has a row for each value in values.yaml, with the comment above it.
func TestReferenceValues(t *testing.T) {
	text := readText(t, "../../manifests/chart/values.yaml")
	var values map[string]any
	if err := yaml.Unmarshal([]byte(text), &values); err != nil {
		t.Fatal(err)
	}
	comments, order := valueComments(text)
	header := golden.Header("value", "default", "meaning")
	general, sections := "", ""
	for _, name := range order {
		path := strings.Split(name, ".")
		if path[0] == "defaults" || slices.ContainsFunc(path[:len(path)-1], func(key string) bool { return slices.Contains(wholeValues, key) }) {
			continue
		}
		var value any = values
		for _, key := range path {
			fields, _ := value.(map[string]any)
			value = fields[key]
		}
		help := golden.Linked(comments[name])
		fields, _ := value.(map[string]any)
		group := len(fields) > 0 && !slices.Contains(wholeValues, path[len(path)-1])
		if help == "" && (!group || len(path) == 1) {
			t.Errorf("values.yaml: %s has no comment", name)
		}
		encoded, _ := json.Marshal(value) // it was decoded from JSON
		row := golden.Row(golden.Code(name), golden.Code(strings.ReplaceAll(string(encoded), `,"`, `, "`)), help)
		switch {
		case group && len(path) == 1:
			sections += "\n## " + name + "\n\n" + help + "\n\n" + header
		case group:
		case len(path) == 1:
			general += row
		default:
			sections += row
		}
	}
	golden.Reference(t, "chart.md", "# Values of the Helm chart\n\nWith the defaults, the chart installs the same objects as `manifests/base`.\n\n"+header+general+sections)
}

// valueComments returns the comment above each key of a YAML text, by dotted path, and the
// paths in the order of the text. It skips lists.
func valueComments(text string) (comments map[string]string, order []string) {
	comments = map[string]string{}
	key := regexp.MustCompile(`^( *)(\w+):`)
	var path, comment []string
	for line := range strings.Lines(text) {
		if c, ok := strings.CutPrefix(strings.TrimSpace(line), "#"); ok {
			comment = append(comment, strings.TrimSpace(c))
			continue
		}
		if m := key.FindStringSubmatch(line); m != nil && len(m[1])/2 <= len(path) {
			path = append(path[:len(m[1])/2], m[2])
			name := strings.Join(path, ".")
			comments[name], order = strings.Join(comment, " "), append(order, name)
		}
		comment = nil
	}
	return comments, order
}
