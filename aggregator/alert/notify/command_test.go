package notify

import (
	"encoding/json"
	"io"
	"strings"
	"testing"

	"github.com/rollcall-metrics/rollcall/aggregator/alert"
)

func currentNames() Names {
	return Names{Namespaces: []string{"AWS/EC2", "bank", "cart", "shop"}, Alerts: []string{"NodeNotReady", "WorkloadDown", "disk full"}}
}

func limitedTo(selector string) string { return "only+" + hookURL + "\n match: " + selector + "\n" }

func TestTestMessageChecksSelectors(t *testing.T) {
	for selector, want := range map[string]string{
		`{namespace=~"shop, cart"}`:                "no namespace can have",
		`{namespace=~"shop | cart"}`:               "no namespace can have",
		`{namespace=~"shop-.*, cart-.*"}`:          "no namespace can have",
		`{namespace="Shop"}`:                       "no namespace can have",
		`{namespace="shop", namespace="cart"}`:     "must hold at once",
		`{namespace=~"shop|cart", namespace=""}`:   "must hold at once",
		`{alertname="WorkloadDown|NodeNotReady"}`:  "for several",
		`{alertname=~"WorkloadDown| JobFailed"}`:   "for several",
		`{alertname="workloaddown"}`:               "write WorkloadDown",
		`{alertname=~"Workload*"}`:                 "write .*",
		`{namespace=""}`:                           "",
		`{namespace=~"|shop"}`:                     "",
		`{namespace="not-created-yet"}`:            "",
		`{namespace=~"(?i)Shop|[Cc]art"}`:          "",
		`{namespace=~"team-\\d*|pr-[0-9]{1,3}"}`:   "",
		`{namespace=~"shop.*", namespace!="shop"}`: "",
		`{namespace!~"kube-.*", alertname!=""}`:    "",
		`{alertname=~"Workload.*|NotWrittenYet"}`:  "",
		`{alertname="disk full"}`:                  "",
	} {
		for _, current := range []*Names{nil, new(currentNames())} {
			err := testReceivers(t.Context(), receiversFile(t, limitedTo(selector)), current, new(mock).dial, io.Discard)
			if (err == nil) != (want == "") || (err != nil && !strings.Contains(err.Error(), want)) {
				t.Errorf("%s with the names %v: got the error %v, want %q", selector, current, err, want)
			}
		}
	}
}

func TestTestMessageShowsWhatTheAggregatorHas(t *testing.T) {
	file := receiversFile(t, limitedTo(`{namespace=~"shop|cart"}`)+`
 match: {namespace="", alertname=~"Node.*"}
 match: {namespace="shpo"}
 match: {namespace="AWS/EC2"}
 min-severity: warning
http://all.localhost/`)
	n := newNotifier(t, alert.Config{NotifyFile: file, Alertmanagers: []string{"http://127.0.0.1:9093"}, Labels: map[string]string{"cluster": "prod"}}, nil)
	n.SetNames(currentNames)
	page, _ := json.Marshal(n.Page().Data())
	running, err := fetchRouting(t.Context(), (&mock{body: string(page)}).dial)
	if err != nil {
		t.Fatal(err)
	}
	var out strings.Builder
	server := &mock{}
	c := &testConfig{file: file, labels: map[string]string{"severity": "critical"}}
	const want = `webhook-1: sent
  match 1 selects 2 of 4 namespaces (cart, shop), and all rules
  match 2 selects the alerts without a namespace, and 1 of 3 rules (NodeNotReady)
  match 3 selects NONE of the 4 current namespaces, and all rules
  match 4 selects 1 of 4 namespaces (AWS/EC2), and all rules
  only from the severity warning
webhook-2: sent
  gets all namespaces and rules
alertmanager-1: sent
`
	if err := c.run(t.Context(), running, server.dial, &out); err != nil || out.String() != want {
		t.Errorf("got the error %v and\n%s", err, &out)
	}
	posted := decode[[]postedAlert](t, server.take()[4])[0].Labels
	if posted["cluster"] != "prod" || posted["severity"] != "critical" {
		t.Errorf("Alertmanager got %v", posted)
	}
}

func TestTestMessageReadsTheHeartbeatsResponse(t *testing.T) {
	for body, passes := range map[string]bool{"": true, "OK": true, `{"ok":true}`: true, "OK (not found)": false, "OK (rate limited)": false} {
		err := testReceivers(t.Context(), receiversFile(t, beatURL), nil, (&mock{body: body}).dial, io.Discard)
		if (err == nil) != passes {
			t.Errorf("%q: got the error %v", body, err)
		}
	}
}
