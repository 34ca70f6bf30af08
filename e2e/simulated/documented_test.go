package simulated

import (
	"cmp"
	"encoding/json"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/prometheus/prometheus/promql/parser"
)

const repository = "../.."

// A documented query is one that users copy from the manual, or run in a dashboard.
type documented struct {
	file, text string
	// name is its key in meanings: the text of a query in the manual, "dashboard/panel/legend" for
	// a panel, and "dashboard/$variable" for a variable.
	name    string
	instant bool
}

var (
	// code matches a fenced block, or a code span.
	code = regexp.MustCompile("(?s)```[a-z]*\n(.*?)```|`([^`]+)`")
	// setting matches a query in YAML or on a command line.
	setting = regexp.MustCompile(`(?m)(?:query|expr): +(.+)$|query=([^'&\n]+)`)
	// metric matches the names that aggregators serve.
	metric = regexp.MustCompile(`(\b|:)((container|node|pod|kube|kubelet|machine)_\w+|up\b)`)
	// function matches the calls by which a query with a syntax error is recognized.
	function = regexp.MustCompile(`\b(sum|avg|min|max|count|topk|i?rate|increase|\w+_over_time)( by | without )?\(`)
)

// queriesIn returns the PromQL queries in a Markdown text. A selector alone is a name rather than a
// query, and so is anything with an ellipsis.
func queriesIn(markdown string) (queries []string) {
	for _, m := range code.FindAllStringSubmatch(markdown, -1) {
		candidates := strings.Split(m[1]+m[2], "\n\n")
		if settings := setting.FindAllStringSubmatch(m[1]+m[2], -1); settings != nil {
			candidates = nil
			for _, s := range settings {
				candidates = append(candidates, s[1]+s[2])
			}
		}
		for _, text := range candidates {
			if text = strings.Join(strings.Fields(text), " "); !metric.MatchString(text) || strings.Contains(text, "…") {
				continue
			}
			expr, err := parser.NewParser(parser.Options{}).ParseExpr(text)
			_, selector := expr.(*parser.VectorSelector)
			if err == nil && !selector && strings.ContainsAny(text, " (") || function.MatchString(text) {
				queries = append(queries, text)
			}
		}
	}
	return queries
}

func TestQueriesIn(t *testing.T) {
	t.Parallel()
	got := queriesIn("`up`, `up == 0`, `node_memory_*`, `sum(…)`, `make up` and `sum(pod_x`.\n" +
		"```yaml\na:\n  query: rate(node_x[1m])\n```\n```\nsum(\n  kube_x)\n```\n```\ncurl -d 'query=count(up)' localhost\n```\n")
	if want := []string{"up == 0", "sum(pod_x", "rate(node_x[1m])", "sum( kube_x)", "count(up)"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// documentedQueries returns the queries of all Markdown files and Grafana dashboards.
func documentedQueries(t *testing.T) (all []documented) {
	t.Helper()
	read := func(file string) []byte {
		text, err := os.ReadFile(filepath.Join(repository, file))
		if err != nil {
			t.Fatal(err)
		}
		return text
	}
	add := func(file string, _ fs.DirEntry, err error) error {
		switch {
		case err != nil:
		case file == "docs/reference/alerts.md": // Package rule has a scenario for each of these.
		case filepath.Ext(file) == ".md":
			for _, text := range queriesIn(string(read(file))) {
				if file == "docs/autoscaling.md" && strings.Contains(text, `job="shop/web"`) {
					continue // TestManualsRulesForAutoscalersWorkForIdlePods runs these on scraped series.
				}
				all = append(all, documented{file: file, text: text, name: text})
			}
		case filepath.Ext(file) == ".json" && filepath.Base(filepath.Dir(file)) == "grafana":
			all = append(all, dashboardQueries(t, file, read(file))...)
		}
		return err
	}
	for _, root := range []string{"README.md", "docs", "manifests"} {
		if err := fs.WalkDir(os.DirFS(repository), root, add); err != nil {
			t.Fatal(err)
		}
	}
	return all
}

func dashboardQueries(t *testing.T, file string, text []byte) (all []documented) {
	t.Helper()
	type panel struct {
		Title   string
		Panels  []panel // of a row
		Targets []struct {
			Expr, LegendFormat, RefID string
			Instant                   bool
		}
	}
	var dashboard struct {
		Panels     []panel
		Templating struct {
			List []struct{ Name, Definition string }
		}
	}
	if err := json.Unmarshal(text, &dashboard); err != nil {
		t.Fatalf("%s: %v", file, err)
	}
	prefix := strings.TrimSuffix(filepath.Base(file), ".json") + "/"
	for _, v := range dashboard.Templating.List {
		if v.Definition != "" {
			all = append(all, documented{file: file, text: v.Definition, name: prefix + "$" + v.Name, instant: true})
		}
	}
	for panels := dashboard.Panels; len(panels) > 0; panels = append(panels[1:], panels[0].Panels...) {
		for _, q := range panels[0].Targets {
			all = append(all, documented{file, q.Expr, prefix + panels[0].Title + "/" + cmp.Or(q.LegendFormat, q.RefID), q.Instant})
		}
	}
	return all
}
