package web

import (
	"encoding/json"
	"strings"
)

const (
	heading   = `(document.querySelector("h1")?.innerText ?? "")`
	submitted = `document.querySelector("main form").requestSubmit()`
)

// testTenant looks at the page of somebody who may see one namespace, and has to say who it
// is, once in a tab.
func testTenant(b *tab, f *fleet) {
	enter := func(token string) {
		b.t.Helper()
		text, err := json.Marshal(token)
		b.must(err)
		await(b, heading, "Sign in")
		eval[any](b, `document.querySelector("main input").value = `+string(text)+`; `+submitted)
	}
	b.open(f.tenants + "/#/")
	b.pictures("token")
	enter("foreign")
	await(b, `document.querySelector("main [role=alert]")?.innerText ?? ""`, "This token is not accepted. It may have expired.")
	enter("sh\nop ") // as it is copied from a terminal
	await(b, heading, "Namespaces")
	if rows := b.rows("shop"); len(rows) != 1 {
		b.t.Errorf("a tenant of shop sees the namespaces and nodes %v", rows)
	}
	b.open(f.tenants + "/#/?of=pods")
	for name, row := range b.rows(f.pod("shop")) {
		if !strings.HasPrefix(row["name"], name+"shop") {
			b.t.Errorf("a tenant of shop sees %s: %q", name, row)
		}
	}
	await(b, coverage+`.includes("data is complete")`, true)
	await(b, coverage+`.includes("2 of 3 namespaces are not yours to see")`, true)
	b.pictures("tenant")

	// The tab keeps the token.
	address, _, _ := past()
	for path, want := range map[string]string{
		"/#/": "Namespaces", "/#/" + address: "Namespaces", "/#/ns/shop": "shop", "/#/pod/shop/" + f.pod("shop"): f.pod("shop"), "/#/workloads" + address: "Workloads",
	} {
		b.open(f.tenants + path)
		b.rows()
		await(b, heading+`.split("\n")[0].startsWith("`+want+`")`, true)
	}
	b.open(f.tenants + "/#/workloads" + address)
	b.rows()
	eval[any](b, `URL.createObjectURL = file => { file.text().then(text => { window.csv = text; }); return "#/workloads`+address+`"; }; document.querySelector("#containers .csv").click()`)
	await(b, `typeof csv`, "string")
	if csv := eval[string](b, `csv`); !strings.HasPrefix(csv, "namespace,") || !strings.Contains(csv, "\nshop,") || strings.Contains(csv, "\nbatch,") {
		b.t.Errorf("the file has %.300s", csv)
	}
	visit(b, f.tenants+"/#/health")
	b.shows("#health", "in shop")
	if shown := eval[string](b, text("main")); strings.Contains(shown, "batch") || strings.Contains(shown, "may not see nodes") {
		b.t.Errorf("a tenant of shop sees %s", shown)
	}
	b.open(f.tenants + "/#/node/node-1")
	await(b, `document.querySelector("main [role=alert]").innerText.startsWith("You may not see nodes")`, true)

	// As oauth2-proxy answers when a session has ended.
	eval[any](b, `fetch = async () => new Response("{}", {status: 401}); location.hash = "#/"`)
	await(b, `document.querySelector("main [role=alert]").innerText`, "You are not signed in any more. Reload the page.")
	eval[any](b, `sessionStorage.clear()`)
	b.open(f.tenants + "/#/")
	await(b, heading, "Sign in")
}
