package web

import (
	"encoding/csv"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/kubectl-rollcall/kubectl"
	"github.com/rollcall-metrics/rollcall/pkg/apiv1/spreadsheet"
)

// A download is a file that the page has saved.
type download struct{ Name, Text string }

// save runs an action, and returns the file that it saves.
func (b *tab) save(action func()) download {
	b.t.Helper()
	eval[int](b, `{
		window.saved = undefined;
		let blob;
		URL.createObjectURL = content => { blob = content; return "blob:"; };
		HTMLAnchorElement.prototype.click = async function () { window.saved = {Name: this.download, Text: await blob.text()}; };
	}; 0`)
	action()
	await(b, `typeof saved`, "object")
	return eval[download](b, `saved`)
}

// export clicks the button that saves a list.
func (b *tab) export(subject string) download {
	b.t.Helper()
	return b.save(func() { (&user{tab: b}).click(fmt.Sprintf(`[data-key="csv %s"]`, subject), "") })
}

// records parses CSV, empties some columns, and sorts the rows.
func (b *tab) records(text string, emptied []string) (header []string, rows []string) {
	b.t.Helper()
	all, err := csv.NewReader(strings.NewReader(text)).ReadAll()
	if err != nil || len(all) < 2 {
		b.t.Fatalf("want CSV with rows, got %q, %v", text, err)
	}
	for _, record := range all[1:] {
		for i, name := range all[0] {
			if slices.Contains(emptied, name) {
				record[i] = ""
			}
		}
		rows = append(rows, strings.Join(record, ","))
	}
	slices.Sort(rows)
	return all[0], rows
}

// testCSV compares the page's files with the plugin's.
func testCSV(b *tab, s *story) {
	end := time.Now().Add(-10 * time.Minute).Truncate(10 * time.Minute).Unix()
	period := fmt.Sprintf("start=%d&end=%d", end-6*3600, end)
	at := fmt.Sprintf(" --at %d-%d", end-6*3600, end)
	leak := s.incident("leak")
	full := s.incident("volume_full")
	for _, c := range []struct {
		view, subject, command string
		// changing are the columns of current values, which may differ between two queries.
		changing []string
	}{
		{view: "/#/?" + period, subject: "namespaces", command: "top namespaces" + at},
		{view: "/#/?of=pods&" + period, subject: "pods", command: "top pods -A" + at},
		{view: "/#/?of=workloads&" + period, subject: "workloads", command: "top workloads -A" + at},
		{view: "/#/?" + period, subject: "nodes", command: "top nodes" + at},
		{view: leak.podPath() + "?" + period, subject: "containers over 6 h", command: "top pods --containers -n shop " + leak.Pod + at},
		{view: "/#/events?" + period, subject: "events", command: "events" + at},
		{view: "/#/ns/" + full.Namespace + "?" + period, subject: "volumes", command: fmt.Sprintf("volumes -n %s --at %d", full.Namespace, end)},
		{view: "/#/alerts?range=1h", subject: "rules", command: "alerts rules", changing: []string{"state", "warning"}},
		{view: "/#/alerts/" + full.Namespace + "?range=6h", subject: "past alerts", command: "alerts --since 6h -n " + full.Namespace},
		{view: "/#/alerts/" + full.Namespace, subject: "alerts", command: "alerts -n " + full.Namespace, changing: []string{"value", "detail"}},
		{view: "/#/ns/" + full.Namespace, subject: "problems", command: "problems -n " + full.Namespace, changing: []string{"detail", "since"}},
		{view: "/#/health/media", subject: "workloads", command: "health -n media"},
		{view: "/#/capacity?nodeLabel=pool&" + period, subject: "groups of nodes", command: "capacity --node-label pool" + at},
		{view: "/#/capacity?namespaceLabel=team&" + period, subject: "namespaces", command: "capacity --namespace-label team" + at},
		{view: "/#/targets", subject: "targets", command: "targets -A", changing: []string{"scraped", "seconds", "series"}},
		{view: "/#/query?q=kube_node_info&" + period, subject: "series", command: "query kube_node_info" + at + " --step 2m"},
	} {
		u := visit(b, s.page+c.view)
		if c.subject == "rules" {
			u.click("#alerts summary", "All ")
		}
		var printed, remarks strings.Builder
		args := strings.Fields("kubectl-rollcall " + c.command + " -o csv --server " + s.page)
		if kubectl.Main(b.t.Context(), "", args, &printed, &remarks) != 0 {
			b.t.Fatalf("%s: %s", c.command, &remarks)
		}
		gotHeader, got := b.records(b.export(c.subject).Text, c.changing)
		wantHeader, want := b.records(printed.String(), c.changing)
		if !slices.Equal(gotHeader, wantHeader) {
			b.t.Errorf("%s: the page has the columns %q, and the plugin %q", c.command, gotHeader, wantHeader)
		}
		if !slices.Equal(got, want) {
			b.t.Errorf("%s: only the page has\n%s\nand only the plugin\n%s", c.command, without(got, want), without(want, got))
		}
	}
}

// without returns the first few rows that others lacks.
func without(rows, others []string) string {
	own := slices.DeleteFunc(slices.Clone(rows), func(row string) bool { return slices.Contains(others, row) })
	return strings.Join(own[:min(len(own), 3)], "\n")
}

func testCSVCells(b *tab, s *story) {
	visit(b, s.page+"/#/?of=pods&filter=shop/cart&sort=name")
	_, rows := b.records(b.export("pods").Text, nil)
	if slices.ContainsFunc(rows, func(row string) bool { return !strings.HasPrefix(row, "shop,cart-") }) {
		b.t.Errorf("the file ignores the filter: %q", rows)
	}

	b.importModule("csv.js")
	cells := []string{"cart-1", "-5", "-1e-07", "-Inf", "a,b", "=1+1", "+A1", "@SUM(1)", " =1", "\t=1", "a;=1;b", "a\n=1", `"=1"`}
	var want strings.Builder
	b.must(spreadsheet.WriteCSV(&want, [][]string{cells}))
	got := b.save(func() {
		list := strings.ReplaceAll(fmt.Sprintf("%#v", cells), "[]string{", "[")
		eval[any](b, `saveRecords(fileName("cells", {listed: 1, total: 2, complete: false}), [`+strings.TrimSuffix(list, "}")+`]])`)
	})
	if got != (download{"cells-1-of-2-incomplete.csv", want.String()}) {
		b.t.Errorf("got %q, want %q", got, &want)
	}
}
