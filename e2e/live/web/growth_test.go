package web

// rewriteQueries rewrites the page's PromQL until it is loaded again. The JavaScript expression may use query, and
// isPast, which is true if the query is evaluated more than 10 minutes ago. The latest rewrite applies first.
func (b *tab) rewriteQueries(expression string) {
	b.t.Helper()
	eval[int](b, `{
		const send = window.fetch;
		window.fetch = (address, options) => {
			const url = new URL(address, location.href);
			const query = url.searchParams.get("query");
			const isPast = url.searchParams.get("time") < Date.now() / 1000 - 600;
			if (query) url.searchParams.set("query", `+expression+`);
			return send(url, options);
		};
	}; 0`)
}

// These are arguments of rewriteQueries.
const (
	// shrinkPast halves earlier scrapes and leaves them one of eight buckets, because no metric of the demo grows.
	shrinkPast = `isPast ? query.replace("({job", '({le=~"|.Inf", job') : query.replace(/offset \d+s\)/g, "$& / 2")`
	// steadyLargest finds no job whose largest target has grown.
	steadyLargest = `query.includes("max by") ? query + " < 0" : query`
	// dropPast removes earlier scrapes.
	dropPast = `isPast ? query + " < 0" : query.replace(/offset \d+s/g, "$& < 0")`
	// appPerPod gives the target of each pod another label app.
	appPerPod = `query.replace(/scrape_samples_post_metric_relabeling(\{.*?\})?( offset \d+s)?/g,
		sizes => "label_replace(" + sizes + ', "app", "$1", "pod", "(.*)")')`
)

func testUnknownGrowth(b *tab, s *story) {
	u := visit(b, s.page+"/#/targets?range=15m")
	u.find("#coverage", targetsUp)
	b.rewriteQueries(dropPast)
	u.follow("#usage a", "shop")
	b.shows("#grown tbody tr", "no data", "unknown")
	await(b, text("#grown tbody")+`.includes("+")`, false)
}

func testGrowthByApplication(b *tab, s *story) {
	rollout := s.incident("rollout")
	u := visit(b, s.page+"/#/targets?range=15m")
	u.find("#coverage", targetsUp)
	b.rewriteQueries(appPerPod)
	b.rewriteQueries(shrinkPast)
	u.follow("#usage a", "shop")
	job := "shop/" + rollout.Workload.Name
	b.shows("#grown tbody", job+" "+rollout.Pod)
	applications := eval[[]string](b, `{
		const names = [...document.querySelectorAll("#grown tbody small")].map(e => e.innerText);
		[...new Set(names)].filter(name => name.startsWith("`+job+` "));
	}`)
	if len(applications) < 2 {
		b.t.Errorf("the job %s has the applications %q, want several", job, applications)
	}
}

func testGrowthInSmallerTarget(b *tab, s *story) {
	u := visit(b, s.page+"/#/targets?range=15m")
	u.find("#coverage", targetsUp)
	b.rewriteQueries(shrinkPast)
	b.rewriteQueries(steadyLargest)
	u.follow("#usage a", "shop")
	b.shows("#grown tbody", "_bucket", "+")
}
