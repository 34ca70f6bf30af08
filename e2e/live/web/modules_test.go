package web

import (
	"fmt"
	"slices"
)

// importModule makes the exports of one of the page's modules global, for cases that the demo lacks.
func (b *tab) importModule(file string) {
	b.t.Helper()
	eval[int](b, fmt.Sprintf(`import(new URL(%q, document.querySelector("script").src)).then(exports => {
		Object.assign(window, exports);
		window.imported = %[1]q;
	}); 0`, file))
	await(b, `window.imported ?? ""`, file)
}

func testReplacedPeaks(b *tab, s *story) {
	visit(b, s.queryURL())
	b.importModule("peaks.js")
	// The other pods fill the stack up to 100 in each step. The pod peaks in the second step.
	for _, test := range []struct {
		name, means string
		peak        int
		wantTops    []int
	}{
		{"replaces another", "NaN, 50, 100", 100, nil},
		{"replaces another in the last step", "NaN, 50", 100, nil},
		{"is replaced", "100, 50, NaN", 100, nil},
		{"runs within one step", "NaN, 20, NaN", 100, nil},
		{"spikes in its first step", "NaN, 50, 50", 300, []int{300}},
		{"spikes beside others", "50, 50, 50", 300, []int{350}},
	} {
		tops := eval[[]int](b, fmt.Sprintf(`{
			const pod = {means: Float64Array.of(%s), peak: %d, peakAt: 7200};
			const stack = pod.means.map(() => 100);
			peaksOf([pod], stack, {first: 0, step: 7200}).map(peak => peak.top);
		}`, test.means, test.peak))
		if !slices.Equal(tops, test.wantTops) {
			b.t.Errorf("a pod that %s has peaks up to %v, want %v", test.name, tops, test.wantTops)
		}
	}
}

func testSuggestedSums(b *tab, s *story) {
	const containerCPU = "container_cpu_usage_seconds_total"
	const nodeCPU = "node_cpu_seconds_total"
	u := visit(b, s.queryURL("q", containerCPU+`{namespace="shop"}`))
	u.follow(".rewrites button", "Show the rate")
	await(b, firstQuery, `sum(rate(`+containerCPU+`{namespace="shop", container!=""}[5m]))`)

	// A split would add the idle time to the other modes.
	visit(b, s.queryURL("q", `rate(`+nodeCPU+`[5m])`))
	await(b, text(".rewrites"), "")
	visit(b, s.queryURL("q", `rate(`+nodeCPU+`{mode="user"}[5m])`))
	b.shows(".rewrites", "Split")

	b.importModule("metricquery.js")
	for _, test := range []struct{ metric, matchers, want string }{
		{containerCPU, ``, `container!=""`},
		{containerCPU, `container!="POD"`, `container!=""`},
		{containerCPU, `container=""`, ``},
		{containerCPU, `image!=""`, ``},
		{"container_network_receive_bytes_total", ``, ``},
		{nodeCPU, `node="node-1"`, `mode!="idle"`},
		{nodeCPU, `mode="idle"`, ``},
	} {
		got := eval[string](b, fmt.Sprintf(`withoutRepeats(%q, %q)`, test.metric, test.matchers))
		if got != test.want {
			b.t.Errorf("a sum of %s{%s} gets the matcher %q, want %q", test.metric, test.matchers, got, test.want)
		}
	}
}

// fakePage stands in for the page of a view. Its only response is the global variable response.
const fakePage = `{state: {path: [], options: {}, time: {}}, link: () => "#", showStatus() {}, get: async () => window.response}`

func testAlertMarks(b *tab, s *story) {
	visit(b, s.queryURL())
	b.importModule("views/alerts.js")
	const kept = `keepFiringSince: "2027-01-01T00:05:00Z"`
	for _, test := range []struct{ fields, want string }{
		{``, "critical It is down.Look."},
		{`recovered: true, ` + kept, "quiet Recovered, but not resolved yet: It is down."},
		{kept, "critical Not seen in the last evaluation, but not resolved yet: It is down.Look."},
		{`held: "no data", ` + kept, "critical It is down.Look.The alert keeps its state: no data"},
		{`state: "pending"`, "critical It is down.It starts.Look."},
	} {
		got := eval[string](b, fmt.Sprintf(`{
			const row = new AlertsView(%s).alert({
				labels: {alertname: "Down", severity: "critical"}, state: "firing", activeAt: "2027-01-01T00:00:00Z",
				annotations: {description: "It is down.", action: "Look.", evaluation_note: "It starts."}, %s
			});
			row.querySelector("details").remove();
			row.className + " " + row.querySelector("div").textContent;
		}`, fakePage, test.fields))
		if got != test.want {
			b.t.Errorf("an alert with {%s} is shown as %q, want %q", test.fields, got, test.want)
		}
	}
}

func testOmittedTargets(b *tab, s *story) {
	visit(b, s.queryURL())
	b.importModule("views/targets.js")
	for omitted, want := range []string{"whole", "partial"} {
		eval[int](b, fmt.Sprintf(`{
			window.usage = "";
			window.response = {data: {activeTargets: [], monitors: [{scrapePool: "a/0", kind: "PodMonitor", name: "a", targets: %d}]}};
			const view = new TargetsView(%s);
			view.usage.show = (_, isPartial) => { window.usage = isPartial ? "partial" : "whole"; };
			view.update();
		} 0`, omitted, fakePage))
		await(b, `window.usage`, want)
	}
}
