package deps

import (
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/rollcall-metrics/rollcall/pkg/testing/golden"
)

const metricsIntro = `# Rollcall's own metrics

Agents and aggregators serve these metrics at /metrics on port 9812, beside those of the Go runtime and the
process. The metrics of an optional feature, such as remote write or the SQL sink, exist only while it is
enabled. A metric with labels may be absent until its first event. The metrics of nodes and pods are in
[PromQL's metrics](promql.md).
`

// The page is generated from the source, because no process registers the metrics of all
// optional features.
func TestReferenceMetrics(t *testing.T) {
	page, all := metricsIntro, map[string]string{}
	var named []string
	for _, part := range [][2]string{{"pkg", "Agents and aggregators"}, {"agent", "Agents"}, {"aggregator", "Aggregators"}} {
		rows := map[string]string{}
		walk(t, part[0], ".go", func(path string) {
			// The journal's series exist only in PromQL, and the export's only in the store.
			isNotScraped := strings.HasSuffix(path, "promql/journal/journal.go") || strings.HasSuffix(path, "sink/export/feed.go")
			if strings.HasSuffix(path, "_test.go") || isNotScraped {
				return
			}
			if text := readText(t, path); strings.Contains(text, `"rollcall_`) || strings.Contains(text, "gauge(") {
				for _, m := range regexp.MustCompile(`"(rollcall_\w*[a-z])"`).FindAllStringSubmatch(text, -1) {
					named = append(named, m[1])
				}
				metricRows(t, path, text, rows)
			}
		})
		page += "\n## " + part[1] + "\n\n" + golden.Header("metric", "type", "labels", "meaning")
		for _, name := range slices.Sorted(maps.Keys(rows)) {
			page += rows[name]
		}
		maps.Copy(all, rows)
	}
	// TestUsersGoOn records the metrics that running programs register.
	for _, program := range []string{"agent", "aggregator"} {
		named = append(named, regexp.MustCompile(`\brollcall_\w+`).FindAllString(readText(t, "../../"+program+"/app/testdata/users.txt"), -1)...)
	}
	for _, name := range named {
		if all[name] == "" {
			t.Errorf("metricRows does not recognize the definition of %s", name)
		}
	}
	golden.Reference(t, "metrics.md", page)
}

// metricRows adds a row for each metric that a file defines, with a constructor of package
// prometheus or with a helper counter(name, help) or gauge(name, help). A helper may add a prefix.
func metricRows(t *testing.T, path, text string, rows map[string]string) {
	t.Helper()
	file, err := parser.ParseFile(token.NewFileSet(), path, text, 0)
	if err != nil {
		t.Fatal(err)
	}
	prefix := ""
	if m := regexp.MustCompile(`Name: "(rollcall_\w+_)" \+ name`).FindStringSubmatch(text); m != nil {
		prefix = m[1]
	}
	add := func(name, kind, help string, labels []string) {
		if help == "" {
			t.Errorf("%s: %s has no help", path, name)
		}
		rows[name] = golden.Row(golden.Code(name), kind, golden.Code(labels...), golden.Text(help))
	}
	ast.Inspect(file, func(n ast.Node) bool {
		call, ok := n.(*ast.CallExpr)
		if !ok || len(call.Args) == 0 {
			return true
		}
		if f, ok := call.Fun.(*ast.Ident); ok && (f.Name == "counter" || f.Name == "gauge") && len(call.Args) >= 2 {
			if name := strings.Join(literals(call.Args[0]), ""); name != "" {
				add(prefix+name, f.Name, strings.Join(literals(call.Args[1]), ""), nil)
			}
		}
		opts, ok := call.Args[0].(*ast.CompositeLit)
		if !ok {
			return true
		}
		kind, ok := opts.Type.(*ast.SelectorExpr)
		if !ok || !strings.HasSuffix(kind.Sel.Name, "Opts") {
			return true
		}
		fields := map[string][]string{}
		for _, e := range opts.Elts {
			if kv, ok := e.(*ast.KeyValueExpr); ok {
				fields[kv.Key.(*ast.Ident).Name] = literals(kv.Value)
			}
		}
		labels := fields["ConstLabels"]
		if list, ok := call.Args[len(call.Args)-1].(*ast.CompositeLit); ok && list != opts {
			labels = append(labels, literals(list)...)
		}
		if name := strings.Join(fields["Name"], ""); strings.HasPrefix(name, "rollcall_") && name != prefix {
			add(name, strings.ToLower(strings.TrimSuffix(kind.Sel.Name, "Opts")), strings.Join(fields["Help"], ""), labels)
		}
		return true
	})
}

// literals returns the string literals in an expression. Of a map, it returns only the keys.
func literals(e ast.Expr) (all []string) {
	ast.Inspect(e, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.KeyValueExpr:
			all = append(all, literals(n.Key)...)
			return false
		case *ast.BasicLit:
			if s, err := strconv.Unquote(n.Value); err == nil {
				all = append(all, s)
			}
		}
		return true
	})
	return all
}
