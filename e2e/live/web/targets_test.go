package web

import (
	"fmt"
	"net/http"
	"time"
)

// targetsUp is the status of the demo's targets after their first scrapes.
const targetsUp = "6 of 7 targets up"

func testTargets(b *tab, s *story) {
	down, rollout := s.incident("crash_loop"), s.incident("rollout")
	// The first scrapes take up to a slot.
	const scraped = targetsUp + ", 2 monitors with a problem"
	u := visit(b, s.page)
	u.follow("#views a", "Targets")
	await(b, text("#coverage"), scraped)
	b.shows("#targets li", "shop/mailer", down.Pod+" is down")
	// Once the agent has seen the container run and end, which takes 5 minutes, it no longer tries to connect.
	await(b, `/connection refused|no running container/.test(`+text("#targets li")+`)`, true)
	b.shows("#targets li.warning", "data/postgres", "No Service in data matches")
	b.shows("#largest tbody tr", "http_request_duration_seconds_bucket", "shop/checkout", "72")
	u.click("#targets summary", "3 targets")
	u.find("#targets .target", rollout.Pod)
	b.pictures("targets")
	u.follow("#targets .target a", down.Pod)
	b.shows("main h1", down.Pod)

	// This is the link of the alert ScrapeTargetDown.
	now := time.Now().Unix()
	u = visit(b, fmt.Sprintf("%s/#/targets?start=%d&end=%d", s.page, now-3600, now))
	u.enter("#filter-targets", rollout.Pod)
	await(b, `document.querySelectorAll("#targets li").length`, 1)
	b.shows("#targets li", "shop/checkout", "1 of 1 up")
	if got := b.options().Get("filter"); got != rollout.Pod {
		b.t.Errorf("the link has the filter %q, want %q", got, rollout.Pod)
	}
	u.follow("#largest a", "http_requests_total")
	b.shows(".result", "18 series")

	u = visit(b, s.page+"/#/targets")
	u.follow("#targets .target a", "History")
	b.shows(".result", "1 series", down.Pod)

	b.open(s.tenants)
	await(b, heading, "Sign in")
	eval[any](b, `document.querySelector("main input").value = "data"; `+submitted)
	await(b, heading+`.startsWith("Namespaces")`, true)
	visit(b, s.tenants+"/#/targets")
	await(b, `document.querySelectorAll("#targets li, .notes li.bad").length`, 1) // only its own monitor, and no warning
	b.shows(".notes li.soft", "namespace")
	eval[any](b, `void fetch("api/v1/targets?namespace=shop", {headers: {Authorization: "Bearer data"}}).then(r => { window.refusal = r.status; })`)
	await(b, `window.refusal ?? 0`, http.StatusForbidden)
	eval[any](b, `sessionStorage.clear()`)

	visit(b, s.page+"/#/query")
	b.awaitMetadata()
	b.write("http_requests_t")
	u.find("#completions [role=option]", "Requests that were served")

	visit(b, s.replacing("connection refused", markup, "postgres", markup, "http_requests_total", markup, "/metrics", markup)+"/#/targets")
	b.shows("#targets li", markup)
	b.shows("#largest", markup)
	await(b, `document.images.length`, 0)
	b.open("about:blank")
}

func testSeriesUsage(b *tab, s *story) {
	u := visit(b, s.page+"/#/targets")
	u.find("#coverage", targetsUp)
	u.follow("#grown nav a", "15m")
	b.shows("#usage", "shop", "of 45,000", "node-", "Its fullest node", "without 1 target that is not up")
	b.shows("#grown", "No growth was found")
	b.rewriteQueries(shrinkPast)
	u.follow("#usage a", "shop")
	b.shows("#grown tbody tr", "http_request_duration_seconds_bucket", "shop/")
	await(b, `(([, then, now]) => now.innerText / then.innerText)(document.querySelector("#grown tbody tr").cells)`, 8.0)
	await(b, text("#grown .warm"), "")
	b.pictures("series")

	b.open(s.tenants)
	await(b, heading, "Sign in")
	eval[any](b, `document.querySelector("main input").value = "shop"; `+submitted)
	await(b, heading+`.startsWith("Namespaces")`, true)
	defer eval[any](b, `sessionStorage.clear()`)
	u = visit(b, s.tenants+"/#/targets")
	await(b, `document.querySelectorAll("#usage tbody tr").length`, 1)
	b.shows("#usage", "shop", "of 45,000")
	await(b, `/node-|fullest/.test(`+text("#usage")+`)`, false)
	b.rewriteQueries(shrinkPast)
	u.follow("#usage a", "shop")
	b.shows("#grown tbody tr", "shop/")
}

func testScrapingOff(b *tab, f *fleet) {
	visit(b, f.page+"/#/targets")
	b.shows("main", "scrape.enabled")
	await(b, text("#views")+`.includes("Targets")`, false)
}
