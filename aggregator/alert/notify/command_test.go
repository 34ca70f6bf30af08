package notify

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/rollcall-metrics/rollcall/aggregator/alert"
	"github.com/rollcall-metrics/rollcall/aggregator/alert/rule"
)

func currentNames() Names {
	return Names{Namespaces: []string{"AWS/EC2", "bank", "cart", "shop"}, Rules: []Rule{{Name: "NodeNotReady"}, {Name: "WorkloadDown"}, {Name: "disk full"}}}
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
  WARNING: match 3: the namespace "shpo" does not exist; check the spelling, unless it is yet to be created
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
	for body, passes := range map[string]bool{
		"": true, "OK": true, `{"ok":true}`: true, `{"id":1}`: true, "<p>Thanks</p>": true, `<?xml version="1.0"?><ok/>`: true,
		"OK (not found)": false, "OK (rate limited)": false, `{"msg":"Monitor not found or not active.","ok":false}`: false,
		"\n<!DOCTYPE html>\n<title>Sign in</title>": false, "<!-- proxy -->\n<html lang=en>": false, `<form action="/login">`: false,
	} {
		err := testReceivers(t.Context(), receiversFile(t, beatURL), nil, (&mock{body: body}).dial, io.Discard)
		if (err == nil) != passes {
			t.Errorf("%q: got the error %v", body, err)
		}
	}
}

func TestOnlyTheTestRefusesAHeartbeatsWebPage(t *testing.T) {
	r, _ := parseReceiver(beatURL)
	if _, err := r.ping(t.Context(), (&mock{body: "<html>Thanks</html>"}).dial); err != nil {
		t.Error(err)
	}
	if err := r.test(t.Context(), (&mock{status: http.StatusFound}).dial); err == nil {
		t.Error("a redirect passes")
	}
}

func TestTestMessageChecksWhatReachesAReceiver(t *testing.T) {
	own := func(name, namespace, severity string) Rule {
		return DescribeRule(rule.Rule{Alert: name, Labels: map[string]string{"severity": severity}}, "", namespace, nil)
	}
	current := &Names{
		Namespaces: []string{"cart", "shop"},
		Rules:      append(builtinRules(), own("Slow", "shop", "warning"), own("Varies", "", "{{ $labels.level }}")),
	}
	const critical = "\n min-severity: critical"
	for _, c := range []struct{ options, failure, warning string }{
		{options: `{alertname="WorkloadDwon"}`, failure: `no rule is named "WorkloadDwon"`},
		{options: `{alertname=~"Kube[A-Z].+"}`, failure: "no rule has such a name"},
		{options: `{namespace="shop",alertname="NodeNotReady"}`, failure: "NodeNotReady never has a namespace"},
		{options: `{namespace!="",alertname=~"NodeNot.*"}`, failure: "NodeNotReady never has a namespace"},
		{options: `{namespace="",alertname="WorkloadDown"}`, failure: "WorkloadDown always has a namespace"},
		{options: `{namespace!~".+",alertname="ContainerCrashLooping"}`, failure: "always has a namespace"},
		{options: `{alertname="Watchdog"}`, failure: "only an Alertmanager"},
		{options: `{alertname="Watchdog"}` + "\n match: " + `{namespace="shop"}`, failure: "only an Alertmanager"},
		{options: `{alertname="JobFailed"}` + critical, failure: "below min-severity"},
		{options: `{alertname="Slow"}` + critical, failure: "below min-severity"},
		{options: `{namespace="cart",alertname="Slow"}`, failure: "only in the namespace shop"},

		{options: `{namespace="later"}`, warning: `"later" does not exist`},
		{options: `{namespace=~"pr-.+"}`, warning: "no namespace has such a name"},
		{options: `{alertname=~"WorkloadDown|Later"}`, warning: `no rule is named "Later"`},
		{options: `{alertname="Later"}` + "\n match: " + `{namespace="shop"}`, warning: `no rule is named "Later"`},
		{options: `{namespace="shop",alertname=~"WorkloadDown|NodeNotReady"}`, warning: "never has a namespace"},

		{options: `{namespace="shop"}` + critical},
		{options: `{namespace=""}` + critical},
		{options: `{namespace=~"|shop",alertname=~"WorkloadDown|NodeNotReady"}`},
		{options: `{namespace!="shop",alertname="WorkloadDown"}`},
		{options: `{namespace="",alertname=~"ScrapeTargetDown|RollcallRulesNotEvaluated"}`},
		{options: `{namespace="shop",alertname=~"ScrapeTargetDown|RollcallRulesNotEvaluated|Slow"}`},
		{options: `{namespace="",alertname="Varies"}` + critical},
		{options: `{alertname!="Watchdog"}`},
	} {
		var out strings.Builder
		err := testReceivers(t.Context(), receiversFile(t, limitedTo(c.options)), current, new(mock).dial, &out)
		_, warning, _ := strings.Cut(out.String(), "WARNING")
		failure := ""
		if err != nil {
			failure = err.Error()
		}
		differs := func(got, want string) bool { return (got == "") != (want == "") || !strings.Contains(got, want) }
		if differs(failure, c.failure) || differs(warning, c.warning) {
			t.Errorf("%s: got the error %v and\n%s", c.options, err, &out)
		}
	}
}

// DescribeRule infers the namespace of a built-in alert. Its templates must agree.
func TestBuiltinRulesWithoutANamespaceUseNone(t *testing.T) {
	for _, g := range slices.Concat(rule.Builtin(), rule.BuiltinOfScraping()) {
		for _, r := range g.Rules {
			d := DescribeRule(r, g.Source, "", nil)
			usesNamespace := strings.Contains(fmt.Sprint(r.Annotations), "$labels.namespace")
			if (d.Namespace != nil && usesNamespace) || (d.Namespaced && !usesNamespace) {
				t.Errorf("got %+v for the annotations %v", d, r.Annotations)
			}
		}
	}
}

func TestUnwatchedNamespacesCauseNoWarning(t *testing.T) {
	var out strings.Builder
	current := &Names{LacksNamespaces: true, Rules: builtinRules()}
	err := testReceivers(t.Context(), receiversFile(t, limitedTo(`{namespace="shop"}`)), current, new(mock).dial, &out)
	if err != nil || strings.Contains(out.String(), "WARNING") {
		t.Errorf("got the error %v and\n%s", err, &out)
	}
}
