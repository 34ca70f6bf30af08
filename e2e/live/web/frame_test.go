package web

import (
	"fmt"
	"strings"
	"time"

	"github.com/chromedp/chromedp/kb"
)

// testTimeField types times into a page whose zone is 5:30 ahead of UTC all year.
func testTimeField(b *tab, s *story) {
	zone := time.FixedZone("", 5*3600+1800)
	year, month, day := time.Now().In(zone).AddDate(0, 0, -1).Date()
	at := time.Date(year, month, day, 3, 12, 0, 0, zone)
	date, second := at.Format(time.DateOnly), at.Unix()
	around := func(at int64) string { return fmt.Sprintf("start=%d&end=%d&at=%d", at-900, at+900, at) }
	submit := func(text string) {
		b.t.Helper()
		eval[any](b, `document.activeElement.blur()`)
		b.press("t")
		b.write(text + kb.Enter)
	}
	u := visit(b, s.page+"/#/events?tz=Asia/Colombo")
	for _, c := range []struct{ typed, want string }{
		{"90m", "range=90m"},
		{"yesterday 03:12", around(second)},
		{"1w", "range=1w"},
		{date + " 03:12:30", around(second + 30)},
		{date + " 03:12-04:12", fmt.Sprintf("start=%d&end=%d", second, second+3600)},
		{at.In(time.FixedZone("", 3600)).Format(time.RFC3339), around(second)},
		{fmt.Sprint(second + 60), around(second + 60)},
	} {
		u.navigate(func() {
			submit(c.typed)
			await(b, hash, "#/events?"+c.want+"&tz=Asia%2FColombo")
		})
	}
	before := eval[string](b, hash)
	for typed, want := range map[string]string{
		"25:00":                      "25:00 does not exist",
		"soon":                       "soon",
		"3M":                         "minutes or months",
		"2999-01-01 03:12":           "in the future",
		"03:00-":                     "not a time",
		date + " to 2020-01-01 1:00": "not after its start",
	} {
		submit(typed)
		b.shows("#when-error", want)
		await(b, hash, before)
	}
}

// testSharedLink opens a copied link, and the same link as from another time zone.
func testSharedLink(b *tab, s *story) {
	const sorted = `document.querySelector("main [aria-sort=descending] button").dataset.column`
	died := s.incident("node_died")
	u := visit(b, s.page+"/#/node/"+died.Node+died.around())
	u.click("main [data-column=cpuMean]", "")
	eval[any](b, `navigator.clipboard.writeText = async text => { window.copied = text; }`)
	u.click("#copy", "")
	await(b, `typeof copied`, "string")
	link := eval[string](b, `copied`)
	visit(b, link)
	await(b, sorted, "cpuMean")
	await(b, `Intl.DateTimeFormat().resolvedOptions().timeZone`, b.options().Get("tz"))

	link, _, _ = strings.Cut(link, "tz=")
	u = visit(b, link+"tz=Asia/Tokyo")
	inTokyo := time.Unix(died.At, 0).In(time.FixedZone("", 9*3600)).Format(time.TimeOnly)
	b.shows("#zone", "Asia/Tokyo", "UTC+09:00")
	b.shows(".fate", inTokyo)
	u.follow(firstRow, died.Pod)
	b.shows("#verdict", inTokyo)
}

// testMessages puts markup into the messages of events and of problems.
func testMessages(b *tab, s *story) {
	page := s.replacing("Insufficient cpu", markup)
	for view, selector := range map[string]string{"/#/": "#problems", "/#/events": ".timeline", s.incident("pending").podPath(): ".timeline"} {
		visit(b, page+view)
		eval[any](b, `document.querySelectorAll("main details").forEach(details => { details.open = true; })`)
		b.showProblemDetails()
		b.shows(selector, markup)
		await(b, `document.images.length`, 0)
	}
	b.open("about:blank")
}

// testStoryTenant checks that a tenant sees the incidents of its namespace, and no others.
func testStoryTenant(b *tab, s *story) {
	b.open(s.tenants)
	await(b, heading, "Sign in")
	eval[any](b, `document.querySelector("main input").value = "shop"; `+submitted)
	await(b, heading+`.startsWith("Namespaces")`, true)
	await(b, text("#summary")+`.includes("Running pods")`, true)
	b.shows("#summary", "CPU")
	await(b, text("#summary")+`.includes("Nodes")`, false)
	rollout := s.incident("rollout")
	for view, want := range map[string]string{
		"/#/?of=pods&range=24h":               s.incident("crash_loop").Pod,
		"/#/events?range=24h":                 "shop/" + rollout.Workload.Name,
		rollout.workloadPath() + "?range=24h": "more CPU",
		"/#/query?q=kube_pod_info":            s.incident("spike").Pod,
	} {
		visit(b, s.tenants+view)
		eval[any](b, `for (let more; more = document.querySelector("main .more");) more.click()`)
		b.shows("main", want)
		shown := eval[string](b, text("main"))
		for _, i := range s.incidents {
			if i.Namespace != "shop" && strings.Contains(shown, i.Workload.Name) {
				b.t.Errorf("%s shows %s/%s to a tenant of shop", view, i.Namespace, i.Workload.Name)
			}
		}
		if strings.Contains(shown, "failed:") {
			b.t.Errorf("%s shows a failure:\n%s", view, shown)
		}
	}
}

// testStoryPictures checks the width and the accessibility of each view on each screen.
func testStoryPictures(b *tab, s *story) {
	died := s.incident("node_died")
	for name, view := range map[string]string{
		"home":        "/#/",
		"night":       "/#/" + died.around() + fmt.Sprintf("&at=%d&of=pods", died.At),
		"dead-node":   "/#/node/" + died.Node + died.around(),
		"namespace":   "/#/ns/shop",
		"workload":    s.incident("rollout").workloadPath() + "?range=6h&by=endpoint",
		"workloads":   "/#/workloads/shop?range=6h",
		"events":      "/#/events?range=24h",
		"leak":        s.incident("leak").podPath() + "?range=6h",
		"pending-pod": s.incident("pending").podPath(),
		"query":       "/#/query?q=kube_pod_container_status_restarts_total",
	} {
		visit(b, s.page+view)
		b.pictures("story-" + name)
	}
}
