package web

import (
	"fmt"
	"net/url"
	"time"
)

// testAbsence checks views that have nothing to show, but must not look healthy.
func testAbsence(b *tab, s *story) {
	before := time.Now().AddDate(0, 0, -3).Unix()
	period := fmt.Sprintf("start=%d&end=%d", before-900, before)
	for _, view := range []string{"/#/?", "/#/events?type=rollout&", "/#/query?q=up&"} {
		visit(b, s.page+view+period)
		await(b, status, "partial")
		b.shows("#coverage", "Nothing is known about this time", "the history begins at")
	}

	visit(b, s.page+"/#/ns/nope")
	b.shows("#problems", "has no pods now", "check its name")

	visit(b, s.page+"/#/query?q=no_such_metric")
	await(b, status, "partial")
	b.shows(".notes", "no metric no_such_metric")
}

// testLostAggregator stops the aggregator under an open page.
func testLostAggregator(b *tab, s *story) {
	visit(b, s.page)
	s.order("/aggregators/aggregator-1?action=kill")
	await(b, status, "offline")
	b.shows("#coverage", "The aggregator does not respond. The data is from")
	await(b, text("#problems h2")+`.includes("problems at")`, true)
	b.shows("#problems", s.incident("pending").Pod)
	b.pictures("offline")
	b.open("about:blank")
}

func testFilter(b *tab, s *story) {
	u := visit(b, s.page+"/#/?of=pods")
	u.enter("main .table input", "shop/cart")
	await(b, `document.querySelector("main tbody").rows.length`, 2)
	eval[int](b, `navigator.clipboard.writeText = async text => { window.copied = text; }; 0`)
	u.click("#copy", "")
	await(b, `typeof copied`, "string")
	visit(b, eval[string](b, `copied`))
	await(b, `document.querySelector("main tbody").rows.length`, 2)
	b.shows("main [aria-sort]", "Memory peak")
	b.shows("#problems", "problems at")
}

func testQueryKinds(b *tab, s *story) {
	const memory = `container_memory_working_set_bytes{container="redis"}`
	for query, want := range map[string]string{
		memory:                  "Result (MiB)",
		"count(" + memory + ")": "Result",
		memory + " / 1024":      "Result (millions)",
		memory + " / " + memory: "Result (%)",
		`sum(rate(node_cpu_usage_seconds_total[5m]))`: "Result (cores)",
	} {
		visit(b, s.page+"/#/query?q="+url.QueryEscape(query))
		await(b, text(".result .chart h2"), want)
	}
	u := visit(b, s.page+"/#/query?q="+url.QueryEscape(memory))
	u.follow("#instant", "")
	await(b, `document.querySelectorAll(".result thead th").length`, 2)

	visit(b, s.page+"/#/query?q="+url.QueryEscape(memory+"[1m]"))
	await(b, status, "complete")
	b.shows(".result", "Samples", "MiB")
}
