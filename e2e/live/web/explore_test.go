package web

import (
	"fmt"
	"net/url"
	"strings"

	"github.com/chromedp/chromedp/kb"
)

const firstQuery = `document.querySelector("#query textarea").value`

// queryURL returns the address of the view Query with some pairs of an option and its value.
func (s *story) queryURL(pairs ...string) string {
	options := url.Values{}
	for i := 0; i < len(pairs); i += 2 {
		options.Set(pairs[i], pairs[i+1])
	}
	return s.page + "/#/query?" + options.Encode()
}

// awaitMetadata waits until the aggregator has the help texts, some time after the first scrape.
func (b *tab) awaitMetadata() {
	b.t.Helper()
	await(b, `(fetch("api/v1/metadata?metric=http_requests_total").then(r => r.text()).then(t => { window.known = t.includes("counter"); }), window.known === true)`, true)
}

func testFindMetric(b *tab, s *story) {
	visit(b, s.queryURL())
	b.awaitMetadata()
	for words, want := range map[string]string{
		"latency http":         "http_request_duration_seconds_bucket",
		"httpdur":              "http_request_duration_seconds_bucket",
		"avail mem":            "node_memory_MemAvailable_bytes",
		"served were requests": "http_requests_total",
	} {
		visit(b, s.queryURL())
		b.write(words)
		await(b, text("#completions span"), want)
	}

	u := visit(b, s.queryURL())
	b.write("served requests")
	u.follow("#completions [role=option]", "http_requests_total")
	await(b, firstQuery, "sum(rate(http_requests_total[5m]))")
	u.click(".rewrites button", "Split")
	u.follow(".rewrites button", "code")
	b.shows(".result .legend", "200", "500")
	b.shows(".rewrites [aria-current]", "code")
	b.pictures("query-split")

	u = visit(b, s.queryURL("q", `http_request_duration_seconds_bucket{job="checkout"}`))
	u.follow(".rewrites button", "95th percentile")
	await(b, firstQuery, `histogram_quantile(0.95, sum by (le) (rate(http_request_duration_seconds_bucket{job="checkout"}[5m])))`)
}

func testSplit(b *tab, s *story) {
	const buckets = `(rate(http_request_duration_seconds_bucket[5m]))`
	for query, want := range map[string]string{
		`scrape_series_added`:                                       `sum by (job) (scrape_series_added)`,
		`scrape_duration_seconds`:                                   `max by (job) (scrape_duration_seconds)`,
		`sum(up{pod!="sum(x)"}) by (pod) / count by (pod) (up)`:     `sum by (job) (up{pod!="sum(x)"}) / count by (job) (up)`,
		`histogram_quantile(0.5, sum by (pod, le) ` + buckets + `)`: `histogram_quantile(0.5, sum by (le, job) ` + buckets + `)`,
	} {
		u := visit(b, s.queryURL("q", query))
		u.click(".rewrites button", "Split")
		u.follow(".rewrites button", "job")
		await(b, firstQuery, want)
	}
	u := visit(b, s.queryURL("q", `sum(http_requests_total{code="500"}) / sum(http_requests_total)`))
	u.click(".rewrites button", "Split")
	u.find(".rewrites button", "job")
	await(b, text(".rewrites")+`.includes("code")`, false)

	for _, query := range []string{`max(sum by (pod) (up))`, `up / on () group_left sum(up)`, `container_memory_working_set_bytes`} {
		visit(b, s.queryURL("q", query))
		await(b, text(".rewrites"), "")
	}
}

func testCompare(b *tab, s *story) {
	const (
		requests = `sum(rate(http_requests_total{namespace="shop"}[5m]))`
		failures = `sum(rate(http_requests_total{namespace="shop", code="500"}[5m]))`
		titles   = `[...document.querySelectorAll(".result .chart h2")].map(e => e.innerText).join("; ")`
	)
	u := visit(b, s.queryURL("q", requests, "q2", failures+" / "+requests, "range", "6h"))
	u.click("#add", "")
	u.navigate(func() { b.write("40 + 2" + kb.Enter) })
	await(b, titles, "Result of A, C; Result of B (%)")
	await(b, `document.querySelector(".result .marks [data-type=rollout]") !== null`, true)
	b.pictures("query-several")
	u.navigate(func() { b.write(")" + kb.Enter) })
	b.shows(".expression:last-child .trouble", "unexpected right parenthesis")
	await(b, titles, "Result of A; Result of B (%)")
	u.follow(".field button", "Remove")
	if got := b.options().Get("q2"); !strings.HasPrefix(got, "40 + 2") {
		b.t.Errorf("the second expression is %q after the removal of B", got)
	}

	// The demo has one day of history, so the expression depends only on the time.
	at := s.incident("rollout").At
	visit(b, s.queryURL("q", fmt.Sprintf("(time() - %d) / 3600 + 30", at), "compare", "1d", "start", fmt.Sprint(at-3600), "end", fmt.Sprint(at)))
	b.shows(".result .legend", "value 30.0", "value (day before) 6.00")
	b.pictures("query-compare")

	visit(b, s.queryURL("q", requests, "compare", "7d"))
	b.shows("#coverage", "The history does not cover the week before")
	b.shows(".notes", "The week before:", "nothing to compare with")
}

func testSmallNumbers(b *tab, s *story) {
	for query, want := range map[string]string{
		"vector(0.04)":     "value 0.04",
		"vector(0.000004)": "value 4e-6",
		"vector(40000)":    "value 40.0 thousands",
	} {
		visit(b, s.queryURL("q", query))
		await(b, text(".result .legend"), want)
	}
}

func testLongPeaks(b *tab, s *story) {
	spike := s.incident("spike")
	visit(b, s.page+spike.workloadPath()+"?range=10d")
	peak := b.rows(spike.Pod)[spike.Pod]["memoryPeak"]
	const chart = ".breakdown .chart:last-child"
	b.shows(chart, "(GiB)", "Means over 2 h", "peaks of single pods")
	if label := eval[string](b, `document.querySelector("`+chart+` canvas").ariaLabel`); !strings.Contains(label, "at most "+peak) {
		b.t.Errorf("the chart shows %q, but the table has the peak %s", label, peak)
	}
	b.pictures("peaks")

	u := visit(b, s.queryURL("q", `max(container_memory_working_set_bytes{pod="`+spike.Pod+`"})`, "range", "24h"))
	b.shows(".result", "a shorter spike may be absent")
	u.follow("#peaks", "")
	b.shows(".result", "(GiB)", "Each value is the peak of 5 min")
}

func testWorkloadMetrics(b *tab, s *story) {
	crashed := s.incident("crash_loop")
	u := visit(b, s.page+crashed.workloadPath())
	b.shows("#scraped", "No scrape succeeded")
	u.follow("#scraped a", "Look for its metrics")
	b.shows("#scraped", "http_requests_total", "No scrape has succeeded since")

	b.awaitMetadata()
	u = visit(b, s.page+crashed.workloadPath()+"?range=24h")
	u.click("#scraped summary", "All")
	u.enter("#scraped input", "sum latency")
	await(b, `document.querySelectorAll("#scraped li").length`, 1)
	// The target is down, so each refresh reads its metrics again.
	const reads = `performance.getEntriesByType("resource").filter(({name}) => name.includes("api/v1/metadata")).length`
	eval[int](b, `performance.clearResourceTimings(); 0`)
	await(b, reads+` > 0`, true)
	await(b, `document.querySelector("#scraped input").value`, "sum latency")
	b.pictures("scraped")
	u.follow("#scraped li a", "_sum")
	b.shows(".result", "(ms)", crashed.Pod)
}

func testWarningTimes(b *tab, s *story) {
	const warning = `"warnings":["lost at 2026-03-04T05:06:07Z"],"status":`
	visit(b, s.replacing(`"status":`, warning)+"/#/query?q=1&tz=Asia/Tokyo")
	b.shows(".notes", "Lost at Mar 4, 14:06:07.")

	const unchecked = `"unchecked":[{"types":["oom_kill"],"why":"lost at 2026-03-04T05:06:07Z"}],"problems":`
	visit(b, s.replacing(`"unchecked":`, `"ignored":`, `"problems":`, unchecked)+"/#/?tz=Asia/Tokyo")
	b.shows("#problems", "Not fully checked: OOM kill. Lost at Mar 4, 14:06:07.")

	b.open(s.replacing(`"message":"`, `"message":"it was lost at 2026-03-04T05:06:07Z; `) + "/#/pod/shop/nope?tz=Asia/Tokyo")
	await(b, text("main")+`.includes("was lost at Mar 4, 14:06:07")`, true)
	b.open("about:blank")
}

func testNodeGroups(b *tab, s *story) {
	u := visit(b, s.page+"/#/?group=zone&range=24h")
	await(b, `/\. \S+: \d nodes?, mean \d/.test(document.querySelector(".map canvas").ariaLabel)`, true)
	b.pictures("node-groups")
	eval[any](b, `document.querySelector(".map canvas").focus()`)
	u.navigate(func() { b.write(kb.ArrowDown + kb.ArrowDown + kb.Enter) })
	b.shows("main h1", "node-")

	u = visit(b, s.page)
	eval[any](b, `document.getElementById("group").focus()`)
	b.write("i")
	u.find("#nodes p", "No node has a label for its instance type")
}
