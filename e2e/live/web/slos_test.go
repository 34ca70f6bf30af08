package web

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"time"
)

// sloResponses returns the data of a cluster with 500 SLOs, by the path of its route.
func sloResponses() map[string]any {
	type object = map[string]any
	ago := func(minutes time.Duration) time.Time { return time.Now().Add(-minutes * time.Minute) }
	silencedAt := ago(6)
	periods := []object{
		{"state": "firing", "from": ago(12), "to": silencedAt},
		{"state": "firing", "from": silencedAt, "silenced": true},
	}
	var rules, alerts []object
	for i := range 500 {
		for j := range 17 {
			rule := object{"type": "recording", "name": fmt.Sprint("slo:period_error_budget_remaining:ratio", j), "query": "up", "health": "ok"}
			if j < 4 {
				rule["warning"] = "the rule reads 30d into the past, but the retention is 1d"
			}
			rules = append(rules, rule)
		}
		labels := object{
			"alertname": "ErrorBudgetBurn", "namespace": "shop", "severity": "critical",
			"slo": fmt.Sprint("web-", i/2), "short": []string{"5m", "30m"}[i%2], "long": []string{"1h", "6h"}[i%2],
		}
		switch i {
		case 2, 3:
			labels["pod"] = "cart-0"
		case 4:
			labels["slo"] = markup
		case 30:
			labels["alertname"] = "Linked"
		}
		alerts = append(alerts, object{
			"labels": labels, "annotations": object{}, "object": object{"namespace": "shop"},
			"state": "firing", "activeAt": ago(12), "value": "1", "periods": periods,
		})
	}
	list := object{"enabled": true, "total": len(alerts), "alerts": alerts, "begins": ago(20)}
	group := object{"name": "slos", "file": "PrometheusRule/shop/slos", "rules": rules}
	return object{
		"/api/v1/alerts":         list,
		"/api/v1/alerts/history": list,
		"/api/v1/rules":          object{"enabled": true, "groups": []object{group}},
	}
}

func testManySLOs(b *tab, s *story) {
	mux := http.NewServeMux()
	mux.Handle("/", s.proxy(func(*http.Response) error { return nil }))
	for path, data := range sloResponses() {
		body, err := json.Marshal(map[string]any{"status": "success", "data": data})
		b.must(err)
		mux.HandleFunc(path, func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", "application/json")
			fmt.Fprintf(w, "%s", body)
		})
	}
	server := httptest.NewServer(mux)
	defer server.Close()
	defer b.open("about:blank")

	u := visit(b, server.URL+"/#/alerts")
	b.shows("#coverage", "8,500 of 8,500 rules evaluated, 2,000 with a warning")
	b.shows("#alerts ol", "long=1h, short=5m, slo=web-0", "long=6h, short=30m, slo=web-0", markup)
	b.shows("#alert-history", "long=1h, short=5m, slo=web-0", "shop/cart-0, partly silenced\nlong=6h, short=30m\n")
	b.shows("#alert-history", "Nothing is known about alerts before")
	u.find("#alert-history .strip .silenced", "")
	if height := eval[int](b, `document.documentElement.scrollHeight`); height > 3000 {
		b.t.Errorf("the page is %d pixels tall", height)
	}
	b.pictures("slos")

	u.click("#alerts summary", "Rules such as")
	u.find("#alerts details button", "Show 1,980 more")
	await(b, `document.body.innerText.match(/the retention is 1d/g).length`, 1)
	b.pictures("slos-rules")
	u.click("#alerts button", "Show 480 more")
	u.find("#alerts li", "slo=web-249")

	// A link opens its alert even beyond the first rows.
	u = visit(b, server.URL+"/#/alerts?alert=Linked")
	u.find("#alerts details[open]", "--alert=Linked")
}
