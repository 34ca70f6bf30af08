package web

import (
	"fmt"
	"net/http"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/report/top"
)

// testOneRanking checks the request whose cost e2e/simulated limits.
func testOneRanking(b *tab, s *story) {
	const queries = `[...new Set(performance.getEntriesByType("resource").filter(({name}) => name.includes("/top/%s"))
		.map(({name}) => decodeURIComponent(new URL(name).search)))].join(" ")`
	for _, of := range []string{"namespaces", "workloads"} {
		b.open("about:blank")
		visit(b, s.page+"/#/?range=24h&of="+of)
		await(b, fmt.Sprintf(queries, of), "?step=600&window=86400&sort=memory&by=peak&limit=10&p95=means&also=cpu:mean,memory:peak")
	}
}

// testRowsOnDemand checks that a table with only its first rows is sorted and extended like a table with all.
func testRowsOnDemand(b *tab, s *story) {
	const (
		table = "main .table:has([data-column=memoryPeak])"
		names = `[...document.querySelector("` + table + ` tbody").rows].map(row => row.querySelector("a").textContent)`
	)
	end := time.Now().Add(-10 * time.Minute).Truncate(10 * time.Minute).Unix()
	period := fmt.Sprintf("start=%d&end=%d", end-6*3600, end)
	var all top.Result
	s.do(http.MethodGet, s.page+"/api/v1/top/workloads?limit=0&step=300&sort=cpu&by=mean&"+period, &all)
	var highestFirst []string
	for _, item := range all.Items {
		highestFirst = append(highestFirst, item.Name)
	}
	if len(highestFirst) <= 10 {
		b.t.Fatalf("the story has only the workloads %q", highestFirst)
	}
	open := func() *user {
		b.open("about:blank")
		return visit(b, s.page+"/#/?of=workloads&"+period)
	}

	u := open()
	await(b, names+".length", 10)
	u.click(table+" .more", fmt.Sprintf("Show %d more", len(highestFirst)-10))
	await(b, names+".length", len(highestFirst))

	u = open()
	u.click(table+" [data-column=cpuMean]", "")
	await(b, names+"[9]", highestFirst[9])
	u.click(table+" [data-column=cpuMean]", "")
	await(b, fmt.Sprintf("%s.includes(%q)", names, highestFirst[len(highestFirst)-1]), true)
	await(b, fmt.Sprintf("%s.includes(%q)", names, highestFirst[0]), false)
}
