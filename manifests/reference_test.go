package manifests

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	"github.com/rollcall-metrics/rollcall/pkg/testing/golden"
)

const componentsIntro = `# Components

Each folder in ` + "`manifests/components`" + ` is a kustomize component that you can add to an [installation](../kustomize.md).
The [Helm values](chart.md) below its name install the same objects. With Helm, you can choose the names of Secrets and ConfigMaps.
Set ` + "`takeOver`" + ` only to replace another provider of that API, which the component always does.
`

// The page has the leading comment of each component, and the values that TestChartIsBase_Slow compares with it.
func TestReferenceComponents(t *testing.T) {
	paths, err := filepath.Glob("components/*/kustomization.yaml")
	if err != nil {
		t.Fatal(err)
	}
	page := componentsIntro
	for _, path := range paths {
		name := filepath.Base(filepath.Dir(path))
		content, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		var values map[string]any
		if err := yaml.Unmarshal([]byte(switches[name]), &values); err != nil {
			t.Fatal(err)
		}
		comment := leadingComment(string(content))
		if comment == "" || len(values) == 0 {
			t.Errorf("%s needs a leading comment, and values in switches", path)
		}
		page += "\n## " + name + "\n\n"
		page += "Helm: " + strings.Join(assignments("", values), ", ") + "\n\n"
		page += comment
	}
	golden.Reference(t, "components.md", page)
}

// leadingComment returns the comment at the start of a YAML text as Markdown. Indented lines become a code block.
func leadingComment(content string) string {
	comment := ""
	for line := range strings.Lines(content) {
		rest, ok := strings.CutPrefix(line, "#")
		if !ok {
			break
		}
		rest = strings.TrimPrefix(rest, " ")
		if !strings.HasPrefix(rest, " ") {
			rest = golden.Linked(rest)
		}
		comment += rest
	}
	return regexp.MustCompile(`(?m)(^ .*\n)+`).ReplaceAllString(comment, "\n```\n${0}```\n")
}

// assignments returns Helm values as code spans of the form a.b=c.
func assignments(prefix string, values map[string]any) (all []string) {
	for _, key := range slices.Sorted(maps.Keys(values)) {
		if nested, ok := values[key].(map[string]any); ok {
			all = append(all, assignments(prefix+key+".", nested)...)
			continue
		}
		all = append(all, fmt.Sprintf("`%s%s=%v`", prefix, key, values[key]))
	}
	return all
}
