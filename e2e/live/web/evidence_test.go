package web

import (
	"fmt"
	"math"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/alert/rule"
	"github.com/rollcall-metrics/rollcall/aggregator/report/alerts"
)

// testAlertLinks follows the link of each built-in alert. TestBuiltinAlertsAndProblems in e2e/simulated checks that the
// charts of those that do not fire in the demo have series too.
func testAlertLinks(b *tab, s *story) {
	var response struct{ Data alerts.List }
	s.do(http.MethodGet, s.page+"/api/v1/alerts", &response)
	for _, g := range slices.Concat(rule.Builtin(), rule.BuiltinOfScraping()) {
		for _, r := range g.Rules {
			link := s.exampleLink(r)
			i := slices.IndexFunc(response.Data.Alerts, func(a alerts.Alert) bool { return a.Labels.Get("alertname") == r.Alert })
			if i >= 0 {
				_, link, _ = strings.Cut(response.Data.Alerts[i].Annotations.Get("link"), "#")
			}
			visit(b, s.page+"/#"+link)
			if strings.HasPrefix(link, "/alerts") { // This view lists the alerts with their charts, and their rules.
				await(b, title, "Alerts")
				b.shows("main", "rules")
				continue
			}
			if path, _, _ := strings.Cut(link, "?"); strings.Count(path, "/") > 1 {
				await(b, title, path[strings.LastIndex(path, "/")+1:])
			}
			b.shows("#evidence", r.Alert, alerts.ChartOf(g.Origin, r.Alert, r.Expr).Title)
			if shown := eval[string](b, text("main")); strings.Contains(shown, "failed:") {
				b.t.Errorf("the link of %s shows a failure:\n%s", r.Alert, shown)
			}
			if i >= 0 && r.Alert != rule.Watchdog && eval[string](b, text("#evidence .legend b")) == "" {
				b.t.Errorf("the chart of %s is empty", r.Alert)
			}
			if r.Alert == "VolumeAlmostFull" {
				b.shows("#evidence", r.Annotations["summary"], s.incident("volume_full").Claim)
				b.pictures("evidence")
			}
		}
	}
}

// exampleLink returns the fragment of a built-in alert's link, for an object of the demo.
func (s *story) exampleLink(r rule.Rule) string {
	link := regexp.MustCompile(`/#(.*)\?start=.*(&alert=\w+)`).FindStringSubmatch(r.Annotations["link"])
	namespace, name := "shop", ""
	for label, example := range map[string]string{
		"pod": "shop/" + s.incident("leak").Pod, "deployment": "shop/checkout", "statefulset": "data/postgres", "daemonset": "logging/fluent-bit",
		"job_name": "analytics/train-model", "cronjob": "analytics/nightly-report", "node": "/node-1", "workload": "shop/Deployment/checkout",
	} {
		if strings.Contains(link[1], "$labels."+label) {
			namespace, name, _ = strings.Cut(example, "/")
		}
	}
	path := strings.Replace(link[1], "{{ $labels.namespace }}", namespace, 1)
	path = regexp.MustCompile(`{{.*}}`).ReplaceAllString(path, name)
	now := time.Now().Unix()
	return fmt.Sprintf("%s?start=%d&end=%d%s", path, now-3600, now, link[2])
}

func testVolume(b *tab, s *story) {
	full := s.incident("volume_full")
	u := visit(b, s.page)
	u.follow("#problems li[data-type=volume_full] a", full.Claim)
	b.shows("#problems", full.Claim, "VolumeAlmostFull")
	// The volume has 50 GiB, and gains 3 % of that a day.
	b.shows("#volumes tbody tr", full.Claim, "96%", "Grows by 64.0 MiB an hour, and is full at about")
	b.shows("#volumes .legend", full.Claim)
	b.pictures("volume")

	visit(b, s.page+full.podPath())
	b.shows("#volumes h2", "1 volume")
	visit(b, s.page+"/#/node/"+full.Node)
	b.shows("#volumes", full.Namespace+"/"+full.Claim)
	visit(b, s.page+"/#/ns/shop")
	await(b, `document.getElementById("volumes").hidden`, true)
}

func testLeak(b *tab, s *story) {
	leak := s.incident("leak")
	u := visit(b, s.page)
	b.showProblemDetails()
	b.shows("#problems li[data-type=memory_leak]", leak.Workload.Name, "at about")
	b.growsBy("#problems li[data-type=memory_leak]", 230*time.Minute)

	u.follow("#problems li[data-type=oom_kill] a", leak.Pod)
	b.shows("#growth", "reaches its limit at about")
	b.growsBy("#growth", 190*time.Minute)
	b.shows("#problems", "OOM kill")
	b.shows(".commands", "logs "+leak.Pod+" -c cart --previous", "describe pod "+leak.Pod)

	// Other pods have started, have had a spike, or follow the time of day.
	visit(b, s.page+"/#/?of=pods&range=24h")
	b.rows(leak.Pod) // It loads further rows, whose growth is checked next.
	await(b, text("main")+`.includes("an hour, and reaches its limit at about")`, true)
	for pod, row := range b.rows(leak.Pod) {
		if strings.Contains(row["memoryChange"], "grows by") && !strings.HasPrefix(pod, "cart-") {
			b.t.Errorf("%s is marked as growing: %s", pod, row["memoryChange"])
		}
	}
}

// growsBy checks the estimated rate of a pod of cart, which leaks 372 MiB in a cycle. Its memory also has noise.
func (b *tab) growsBy(selector string, cycle time.Duration) {
	b.t.Helper()
	_, shown, _ := strings.Cut(eval[string](b, text(selector)), "grows by ")
	var got float64
	_, err := fmt.Sscanf(shown, "%f MiB an hour", &got)
	if want := 372 / cycle.Hours(); err != nil || math.Abs(got-want) > want/20 {
		b.t.Errorf("%s says that the memory grows by %q, want %.0f MiB an hour", selector, shown, want)
	}
}

func testWaste(b *tab, s *story) {
	died := s.incident("node_died")
	u := visit(b, s.page+"/#/"+died.around())
	u.follow("#views a", "Workloads")
	u.follow("main nav a", "Right-sizing")
	b.shows("#ranges [aria-current]", "24h")
	b.shows("#sum", "Pods request", "of the nodes' 15.7 cores", "is unused")
	b.shows("#namespaces tbody tr", "shop")
	b.shows("#containers tbody tr", "recommender", "over-provisioned")
	u.follow("#containers a", "recommender")
	await(b, text("#recommendation pre")+`.includes("limits")`, false)
	u = &user{tab: b} // The task is done, and the limits are another.
	u.click("#recommendation input", "")
	await(b, text("#recommendation pre")+`.includes("limits")`, true)

	u = visit(b, s.page+s.incident("spike").workloadPath()+"?range=24h")
	b.shows("#recommendation", "its memory request is not lowered")
	u.click("#recommendation summary", "How the recommendations are computed")
	u.click("#recommendation input", "") // The section is drawn again.
	await(b, text("#recommendation pre")+`.includes("limits")`, true)
	b.shows("#recommendation details[open]", "95th percentile")

	visit(b, s.page+s.incident("hot_node").workloadPath()+"?range=24h")
	b.shows("#recommendation", "fits no current node")

	u = visit(b, s.page+s.incident("rollout").workloadPath())
	// Aggregators learn the names of metrics some time after the first scrape.
	b.reopenUntil(s.page+s.incident("rollout").workloadPath(), "http_requests_total")
	u.follow("#scraped a", "http_request_duration_seconds_bucket")
	b.shows(".result", "3 series", "ms")
}
