package report

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/rollcall-metrics/rollcall/pkg/golden"
)

// performance has the rows of each table in docs/performance.md, by the heading above it.
var performance = []struct{ heading, report, keys string }{
	{"## An agent", "agent", "resident/child crowd/agent store/disk store/peak store/written pace/agent gossip/member " +
		"decode/cpu decode/json-cpu store/cpu read/pod read/all"},
	{"### Remote write", "remote-write", "remote/cpu remote/resident remote/history-cpu remote/history-resident"},
	{"## A cluster of three nodes", "agent", "cluster/cpu cluster/resident cluster/one-cpu cluster/one-resident"},
	{"## Beside metrics-server", "metrics-server", "metrics-server/cpu metrics-server/memory " +
		"metrics-server/aggregator-cpu metrics-server/aggregator-memory metrics-server/agents-cpu metrics-server/agents-memory"},
	{"## An aggregator", "fleet", "warm/aggregator warm/cpu warm/time warm/wall warm/agent history/aggregator history/cpu " +
		"snapshot/aggregator snapshot/cpu namespace/p99 container/wall dashboard/cold dashboard/p99 " +
		"idle/memory snapshot/memory start/cpu start/wall"},
	{"### metrics.k8s.io", "fleet", "resource-hpa/cores resource-hpa/p99 resource-lists/protobuf resource-lists/protobuf-shared " +
		"resource-all/protobuf resource-all/peak resource-start/wall resource-start/memory"},
	{"### PromQL", "promql", "promql/hour promql/hour-memory promql/hour-agent promql/now " +
		"promql/namespace promql/first promql/pulled promql/prometheus/namespace promql/pod"},
	{"### The page", "fleet", "page/paint page/drawn page/memory page/cpu"},
}

// The tables of docs/performance.md are those of the last reports.
func TestPerformance(t *testing.T) {
	const path = "../../../../docs/performance.md" // from testdata
	b, err := os.ReadFile(filepath.Join("testdata", path))
	if err != nil {
		t.Fatal(err)
	}
	doc := string(b)
	for _, p := range performance {
		place := regexp.MustCompile(`(?s)\n` + p.heading + `\n.*?\n(\| \| measured \| target \|\n.*?\n)\n`).FindStringSubmatchIndex(doc)
		if place == nil {
			t.Fatalf("docs/performance.md has no table below %q", p.heading)
		}
		doc = doc[:place[2]] + table(t, p.report, strings.Fields(p.keys)) + doc[place[3]:]
	}
	golden.Compare(t, path, doc)
}

// table returns the rows with these keys.
func table(t *testing.T, report string, keys []string) string {
	t.Helper()
	b, err := os.ReadFile("../../../docs/bench/" + report + ".json")
	if err != nil {
		t.Fatal(err)
	}
	var r Report
	if err := json.Unmarshal(b, &r); err != nil {
		t.Fatal(err)
	}
	var table strings.Builder
	table.WriteString("| | measured | target |\n|---|---|---|\n")
	for _, key := range keys {
		i := slices.IndexFunc(r.Rows, func(row *Row) bool { return row.Key == key && row.Measured })
		if i < 0 {
			t.Errorf("%s.json has no figure of %s", report, key)
			continue
		}
		row, target := r.Rows[i], ""
		if row.Target != 0 {
			target = fmt.Sprint(" ", row.Target)
		}
		fmt.Fprintf(&table, "| %s | %s %s |%s |\n", row.What, Number(row.Figure), row.Unit, target)
	}
	return table.String()
}
