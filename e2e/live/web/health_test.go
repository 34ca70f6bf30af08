package web

import (
	"fmt"
	"slices"
	"strings"
)

// testHealth finds the service that fails most.
func testHealth(b *tab, s *story) {
	const firstRow = "#health tbody tr"
	failing := s.incident("failing_requests").Workload.Name
	u := visit(b, s.page)
	u.follow("#views a", "Workloads")
	b.shows("#verdict", "3 workloads have a critical problem")
	b.shows(firstRow, s.incident("crash_loop").Workload.Name, "Crash loop", "0 of 1")
	b.shows("#health", "wants 2 of 6", "failing")
	await(b, `[...document.querySelectorAll("#health tbody tr")].find(row => row.innerText.startsWith("catalog")).innerText.includes("/s")`, true)
	await(b, text("#verdict + #health-warnings")+`.includes("mailer")`, true) // The reason stands above the table.
	u.click("#health thead button", "Errors")
	b.shows(firstRow, failing, "Failing requests", "1 of 1", "/rates")
	b.pictures("health")

	u.follow(firstRow+" a", failing)
	b.shows("#state", "1 of 1 ready", "Version v2.7.0")
	b.shows("#problems", "Failing requests")
	await(b, text("#undo"), "")

	visit(b, s.replacing(`"critical":3,`, `"critical":3,"unready":2,`)+"/#/health")
	b.shows("#verdict", "2 more lack ready pods")
	b.shows("#health", "nightly-report", "Succeeded")
	await(b, `document.querySelector("#health td[data-empty]").textContent`, "–")

	visit(b, s.replacing(`"version":{`, `"version":{"update":{"image":"app:v9","updated":0,"pods":3},`)+"/#/health")
	b.shows(firstRow, "→ v9, 0")
	visit(b, s.replacing(`"readiness":{`, `"readiness":{"desiredUnknown":true,`)+"/#/health")
	b.shows(firstRow, "0 ready", "1 not ready")

	// A table with only the first workloads filters all of them.
	u = visit(b, s.replacing(`"total":21,`, `"total":2000,`)+"/#/health")
	defer b.open("about:blank")
	b.shows("#health", "The table has the first 21 of 2,000 workloads")
	u.enter("#health input", "kafka")
	await(b, `performance.getEntriesByType("resource").some(({name}) => name.includes("q=kafka"))`, true)
	await(b, text("#health")+`.includes("the first 21")`, false)
	b.shows(firstRow, "kafka", "1 of 1")

	u = visit(b, s.page+"/#/health/media")
	u.follow("main nav a", "Right-sizing")
	b.shows("#containers", "3 containers")
}

// testUndo checks the command that a bad rollout offers, and the comparison with the day before it.
func testUndo(b *tab, s *story) {
	u := visit(b, s.page+s.incident("rollout").workloadPath())
	b.shows("#state", "3 of 3 ready", "Version v1.42.0, since")
	b.shows("#problems", "are at /payment")
	await(b, text("#undo code"), "kubectl -n shop rollout undo deployment/checkout --to-revision=1")

	u.follow("#compare", "")
	b.shows(errorChart+" .legend", "the day before")
	b.shows(".breakdown .legend", "the day before")
	values := eval[[]string](b, `[...document.querySelectorAll("`+errorChart+` .legend b")].map(e => e.textContent)`)
	percent := func(text string) (value float64) {
		_, err := fmt.Sscanf(strings.TrimSuffix(text, "%"), "%f", &value)
		b.must(err)
		return value
	}
	if len(values) != 2 || percent(values[0]) < 3 || percent(values[1]) > 0.5 {
		b.t.Errorf("the errors are %q, want 4 %% today and 0.2 %% the day before", values)
	}
	await(b, text(".compare span"), "")
	b.pictures("undo")

	visit(b, s.page+s.incident("rollout").workloadPath()+"?range=24h&compare=1d")
	b.shows(".compare", "The history begins at")
}

// testAutoscaler finds out why an autoscaler does not scale.
func testAutoscaler(b *tab, s *story) {
	stuck := s.incident("stuck_autoscaler")
	u := visit(b, s.page+"/#/health")
	u.follow("#health tbody a", stuck.Workload.Name)
	b.shows("#state", "2 of 2 ready", "Autoscaler failing")
	b.shows("#autoscaler", "1 to 8 pods", "cannot get its metric queue_length", "external.metrics.k8s.io returns no value")
	b.shows("#replicas .legend", "ready")
	got := eval[[]string](b, `[...document.querySelector("#replicas .legend").children].map(e => e.textContent)`)
	if want := []string{"desired 2", "ready 2", "autoscaler wanted –", "autoscaler maximum 8"}; !slices.Equal(got, want) {
		b.t.Errorf("the legend has %q, want %q", got, want)
	}
	b.pictures("autoscaler")

	visit(b, s.page+"/#/workload/shop/Deployment/catalog")
	b.shows("#autoscaler", "now wants 2", "do not call for more than its minimum", "cpu at 100 % of the request")
}
