package web

func testEndpoint(b *tab, s *story) {
	const errorChart, latencyChart = "#traffic .querychart:nth-child(2)", "#traffic .querychart:nth-child(3)"
	rollout := s.incident("rollout")
	u := visit(b, s.page)
	b.shows("#problems li[data-type=bad_rollout]", "The rollout raised errors and latency", "since")
	u.follow("#problems li[data-type=bad_rollout] a", rollout.Workload.Name)
	b.shows("#verdict", "The rollout raised errors and latency", "CPU per request")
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

	visit(b, s.page+"/#/workloads/shop")
	b.shows("#served tbody tr", rollout.Workload.Name, "/s", "%")
	visit(b, s.page+s.incident("leak").workloadPath())
	b.shows("#traffic", "To see requests, errors and latency")
}
