package web

import "strings"

// testCapacity finds out whether the requests fit the cluster and each pool, and what each team has requested.
func testCapacity(b *tab, s *story) {
	u := visit(b, s.page)
	u.follow("#views a", "Capacity")
	b.shows("#fit", "Pods lack a node", "No node has room for 1 pending pod", "Largest pod that fits")
	b.shows("#capacity-nodes", "allocatable, ready or not", "requested", "used by pods", "It ignores taints, affinities")
	b.shows("#capacity-hours tbody", "shop", "kube-system")

	await(b, `performance.getEntriesByType("resource").find(({name}) => name.includes("v1/capacity")).name.includes("history=false")`, true)

	choose := func(option, label string) {
		eval[any](b, `document.getElementById("`+option+`").focus()`)
		u.navigate(func() { b.write(label[:1]) })
		await(b, `location.hash.includes("`+option+`=`+label+`")`, true)
		await(b, `document.activeElement.id`, option)
	}
	choose("nodeLabel", "pool")
	choose("namespaceLabel", "team")
	b.shows("#capacity-nodes tbody", "(all)", "data", "general")
	b.shows("#capacity-hours", "platform", "storefront", "the last value of \"team\"")
	u.click("#capacity-nodes tbody button", "data")
	b.shows("#fit", "pool data", "After the loss of the largest node, node-2")
	await(b, `location.hash.includes("group=data")`, true)
	b.pictures("story-capacity")

	visit(b, s.replacing(`"expected":`, `"expected":100`)+"/#/health")
	await(b, `[...document.querySelectorAll("#views a")].find(a => a.textContent === "Capacity").hash`, "#/capacity")

	visit(b, s.page+"/#/node/node-2")
	b.shows("#requests", "of 3.92 cores", "of 15.0 GiB")
	b.shows("main", "mean latency of a request", "vda write", "packets dropped per second")

	b.open(s.tenants + "/#/capacity")
	await(b, heading, "Sign in")
	eval[any](b, `document.querySelector("main input").value = "shop"; `+submitted)
	u.find("#capacity-hours", "the pods of 1 namespace")
	b.shows("main", "needs the right to see nodes")
	if shown := eval[string](b, text("main")); strings.Contains(shown, "kube-system") || strings.Contains(shown, "node-") {
		b.t.Errorf("a tenant of shop sees:\n%s", shown)
	}
	eval[any](b, `sessionStorage.clear()`)
}
