package web

import (
	"regexp"
	"strings"

	"github.com/chromedp/chromedp/kb"
)

const (
	errorChart   = "#traffic .querychart:nth-child(2)"
	latencyChart = "#traffic .querychart:nth-child(3)"
)

func testEndpoint(b *tab, s *story) {
	rollout := s.incident("rollout")
	u := visit(b, s.page)
	b.showProblemDetails()
	b.shows("#problems li[data-type=bad_rollout]", "The rollout raised errors and latency", "since")
	u.follow("#problems li[data-type=bad_rollout] a", rollout.Workload.Name)
	b.shows("#problems", "The rollout raised errors and latency", "CPU per request")
	b.shows("#served", "Errors", "%", "Latency p95")
	b.shows(errorChart, "Errors (%)", "http_requests_total")
	await(b, `document.querySelectorAll("#traffic .marks a[data-type=rollout]").length`, 3)

	u.click("#traffic nav a", "endpoint")
	for _, chart := range []string{errorChart, latencyChart} {
		await(b, text(chart+" .legend span")+`.split(/\s/)[0]`, "/payment")
	}
	u.follow(errorChart+" .soft a", "Open in Query")
	b.shows(".result", "3 series", "/payment")

	visit(b, s.page+rollout.workloadPath()+"?by=status")
	b.shows(errorChart+" .legend", "500")
	b.shows(latencyChart, "It has no status")

	visit(b, s.page+"/#/workloads/shop"+rollout.around())
	b.shows("#served tbody tr", rollout.Workload.Name, "/s", "%")
	visit(b, s.page+s.incident("leak").workloadPath())
	b.shows("#traffic", "To see requests, errors and latency")
}

func testTrafficUnits(b *tab, s *story) {
	const title = ".result .chart h2"
	path := s.incident("rollout").workloadPath()
	u := visit(b, s.page+path)
	u.follow(errorChart+" .soft a", "Open in Query")
	b.shows(title, "Result (%)")
	u.click("#add", "")
	u.navigate(func() { b.write("42" + kb.Enter) })
	b.shows(".result", "Result of A (%)", "B 42.0")

	// With a factor, as for a histogram of milliseconds, the query implies no unit.
	u = visit(b, s.replacing(`"clamp_min(`, `"0.001 * clamp_min(`)+path)
	defer b.open("about:blank")
	u.follow(latencyChart+" .soft a", "Open in Query")
	await(b, firstQuery+`.startsWith("0.001")`, true)
	b.shows(title, "Result (ms)")

	// A split keeps the unit, and an edit drops it.
	u = visit(b, s.queryURL("q", "avg(up)", "unit", "share"))
	u.click(".rewrites button", "Split")
	u.follow(".rewrites button", "job")
	b.shows(title, "Result (%)")
	u.navigate(func() { u.enter("#query textarea", kb.End+" * 100"+kb.Enter) })
	await(b, text(title), "Result")
}

func testVerdictOnce(b *tab, s *story) {
	defer b.open("about:blank")
	for _, test := range []struct{ name, server, shownIn string }{
		{"with a problem", s.page, "#problems"},
		{"with other figures in the problem", s.replacing(` ms. Most of the new errors and the added time are at /payment."`, `1 ms. Most of the new errors and the added time are at /payment."`), "#problems"},
		{"without a problem", s.replacing(`"problems":[`, `"problems":[],"ignored":[`), "#verdict"},
	} {
		visit(b, test.server+s.incident("rollout").workloadPath()+"?range=24h")
		b.shows("#verdict", "Compared with the previous revision")
		view := eval[string](b, text("main"))
		for _, phrase := range []string{"The rollout raised", "The error ratio went"} {
			b.shows(test.shownIn, phrase)
			if got := strings.Count(view, phrase); got != 1 {
				b.t.Errorf("%s, the view shows %q %d times, want once", test.name, phrase, got)
			}
		}
	}
}

func testUnbrokenFigures(b *tab, s *story) {
	visit(b, s.page+s.incident("rollout").workloadPath()+"?range=24h")
	breakable := regexp.MustCompile(`\d (%|m?s\b)`)
	for _, selector := range []string{"#verdict span", "#problems li[data-type=bad_rollout]", "#served"} {
		b.shows(selector, "\u00a0%")
		if got := eval[string](b, text(selector)); breakable.MatchString(got) {
			b.t.Errorf("a line of %s may break before a unit: %q", selector, got)
		}
	}

	const legend = `document.querySelector("` + latencyChart + ` .legend")`
	eval[any](b, legend+`.style.width = "1px"`)
	await(b, legend+`.querySelector("b").getClientRects().length`, 1)
}

func testEndedSeries(b *tab, s *story) {
	rollout := s.incident("rollout")
	visit(b, s.page+rollout.workloadPath()+"?range=24h&by=revision")
	entries := eval[[]string](b, `[...document.querySelector("#traffic .legend").children].map(e => e.textContent)`)
	if len(entries) != 2 {
		b.t.Fatalf("the legend has %q, want two revisions", entries)
	}
	for _, entry := range entries {
		revision, value, _ := strings.Cut(entry, " ")
		isCurrent := strings.Contains(rollout.Pod, revision)
		if hasValue := value != "–"; hasValue != isCurrent {
			b.t.Errorf("the legend has %q, want a value only for the revision of %s", entry, rollout.Pod)
		}
	}
}
