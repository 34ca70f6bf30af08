package kubectl

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/alert/rule"
	"github.com/rollcall-metrics/rollcall/aggregator/report/alerts"
	"github.com/rollcall-metrics/rollcall/pkg/testing/golden"
)

// alertingAggregator returns the URL of a stand-in for an aggregator. Alerts are off for the namespace off, and
// replays time out for the namespace slow.
func alertingAggregator(t *testing.T) string {
	const (
		pod   = `"labels":{"alertname":"Large","namespace":"shop","pod":"cart-0"},"object":{"kind":"Pod","namespace":"shop","name":"cart-0"}`
		since = `"activeAt":"2026-11-21T03:12:00Z","value":"1e+00"`
	)
	data := map[string]string{
		"alerts": `"enabled":true,"total":3,"alerts":[
			{` + pod + `,` + since + `,"state":"firing","firedAt":"2026-11-21T03:17:00Z","held":"its node is missing","silence":{"until":"2026-11-21T06:00:00Z","reason":"known"},"annotations":{"summary":"Red \u001b[31mtext\u009b.","action":"Look."}},
			{"labels":{"alertname":"Slow\u001b]0;x\u0007","severity":"critical","queue":"mail"},` + since + `,"state":"pending"}]`,
		"alerts/history": `"enabled":true,"unrecorded":[{"from":"2026-11-20T00:00:00Z","to":"2026-11-20T01:00:00Z"}],
			"total":2,"alerts":[{` + pod + `,"fired":1,"seconds":1800,"silencedSeconds":600,"periods":[
			{"state":"pending","from":"2026-11-21T02:55:00Z","to":"2026-11-21T03:00:00Z"},
			{"state":"firing","from":"2026-11-21T03:00:00Z","to":"2026-11-21T03:20:00Z"},
			{"state":"firing","from":"2026-11-21T03:20:00Z","to":"2026-11-21T03:30:00Z","silenced":true}]}]`,
		"rules": `"enabled":true,"loadErrors":[{"file":"b.yaml","error":"line 3: unknown field","stale":true}],"groups":[{"name":"g","file":"a.yaml","rules":[
			{"type":"alerting","name":"Large","query":"a\n> 1","state":"firing","duration":300,"health":"ok","warning":"1 node is missing"},
			{"type":"alerting","name":"NoLeader","query":"b","state":"inactive","health":"err","missing":["b"],"lastError":"Rollcall does not have b"},
			{"type":"alerting","name":"JobFailed","query":"j","state":"inactive","health":"ok","replacedBy":["KubeJobFailed"]},
			{"type":"recording","name":"c:d","query":"c","health":"ok"}]}]`,
		"Large": `"rules":[{"fired":3,"seconds":5400,"total":2,"warnings":["node-3 is missing"],"alerts":[
			{` + pod + `,"fired":2,"seconds":3600,"periods":[{"from":"2026-11-21T03:12:00Z"}]}]}]`,
		"rules/replay": `"rules":[{"name":"NodeNotReady","total":1,"alerts":[{"labels":{"node":"node-4"},"object":{"kind":"Node","name":"node-4"},
			"fired":1,"seconds":300,"periods":[{"from":"2026-11-21T03:15:00Z","to":"2026-11-21T03:20:00Z"}]}]},{"name":"NodeHot","warnings":["node-3 is missing"]}]`,
		"NoLeader": `"rules":[{"missing":["etcd_server_has_leader"],"error":"Rollcall does not have etcd_server_has_leader"}]`,
	}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		key := strings.TrimPrefix(r.URL.Path, "/api/v1/")
		if groups, err := rule.Parse("", []byte(r.FormValue("rules"))); err == nil && len(groups) > 0 {
			key = groups[0].Rules[0].Alert
		}
		switch r.FormValue("namespace") {
		case "off":
			fmt.Fprint(w, `{"data":{"groups":[],"alerts":[]}}`)
		case "slow":
			http.Error(w, `{"errorType":"timeout","error":"context deadline exceeded"}`, http.StatusServiceUnavailable)
		default:
			fmt.Fprintf(w, `{"data":{%s}}`, data[key])
		}
	}))
	t.Cleanup(server.Close)
	return server.URL
}

func TestAlertsGolden(t *testing.T) {
	server := alertingAggregator(t)
	const check = "alerts check testdata/rules.yaml"
	var all strings.Builder
	for _, line := range []string{
		"alerts", "alerts -o wide", "alerts -o csv", "alerts -n off", "alerts rules", "alerts rules -o csv", "alerts rules -n off",
		check, check + " -A -o csv", check + " -n slow", check + " --offline", check + " testdata/invalid.yaml", check + " -w",
		"alerts check testdata", "alerts --since 3d", "alerts --since 3d -o csv", "alerts --since 1h -n off", "alerts --since 1s",
		"alerts --since 3d --replay", "alerts --replay -o csv", "alerts --replay -n off",
	} {
		out := call(t.Context(), false, append(strings.Fields(line), "--server", server)...)
		if strings.ContainsAny(out, "\x1b\a\u009b") {
			t.Errorf("%s prints a control character: %q", line, out)
		}
		fmt.Fprintf(&all, "# kubectl rollcall %s\n%s\n", line, out)
	}
	golden.Compare(t, "alerts.txt", all.String())
}

func TestAlertHistoryNamesItsBeginning(t *testing.T) {
	data, err := json.Marshal(alerts.History{Enabled: true, Begins: now.Add(-time.Hour)})
	if err != nil {
		t.Fatal(err)
	}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(w, `{"data":%s}`, data)
	}))
	defer server.Close()
	out := call(t.Context(), false, "alerts", "--since", "1d", "--server", server.URL)
	if strings.Contains(out, "Warning") || !strings.Contains(out, "begins at 2026-11-21 08:30") {
		t.Errorf("got %s", out)
	}
}

// A replay gets the rule as it is in the file, with only the recording rules that it needs.
func TestRuleFileOfReplay(t *testing.T) {
	found, err := new(options).readRuleFiles([]rule.File{{Name: "testdata/rules.yaml"}}, nil, false)
	if err != nil {
		t.Fatal(err)
	}
	all := found.rules
	large := all[2]
	groups, err := large.withRecordings(recordingsOf(all, large.namespace))
	if err != nil {
		t.Fatal(err)
	}
	got, err := rule.Parse(large.group.Origin, []byte(ruleFile(groups)))
	want := large.group
	want.Rules = []rule.Rule{large.Rule}
	if err != nil || len(got) != 2 || !reflect.DeepEqual(got[0], want) || large.namespace != "shop" {
		t.Fatalf("got %+v in %q, %v; want %+v in shop, and one more group", got, large.namespace, err, want)
	}
	if used := got[1]; used.Rules[0].Expr != all[0].Expr || used.Interval != all[0].group.Interval {
		t.Errorf("got %+v, want %+v", used, all[0])
	}
}

// callWithData runs a command against a server that returns the same data for each request.
func callWithData(t *testing.T, data string, args ...string) string {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(w, `{"data":{%s}}`, data)
	}))
	defer server.Close()
	return call(t.Context(), false, append(args, "--server", server.URL)...)
}

func TestRulesMarkPartialStates(t *testing.T) {
	const data = `"enabled":true,"groups":[{"name":"g","file":"a.yaml","rules":[
		{"type":"alerting","name":"Watchdog","state":"inactive","health":"ok","partialState":true},
		{"type":"alerting","name":"Large","state":"firing","health":"ok","partialState":true},
		{"type":"alerting","name":"Own","state":"inactive","health":"ok"},
		{"type":"recording","name":"c:d","health":"ok"}]}]`
	out := callWithData(t, data, "alerts", "rules", "-n", "monitoring")
	if strings.Count(out, " here") != 1 || !strings.Contains(out, "inactive here") || !strings.Contains(out, "-A") {
		t.Errorf("got %s", out)
	}
}

func TestCheckStatesACommonWarningOnce(t *testing.T) {
	// The file needs two requests, so the response stands for four rules.
	const data = `"rules":[{"warnings":["the history is short"]},{"warnings":["the history is short","a node is missing"]}]`
	out := callWithData(t, data, "alerts", "check", "testdata/rules.yaml")
	if strings.Count(out, "history is short") != 1 || !strings.Contains(out, "Warning for 4 rules: the history is short.") {
		t.Errorf("the common warning is not stated once:\n%s", out)
	}
	if !strings.Contains(out, "Warning: a node is missing.") {
		t.Errorf("the rare warning is not in its rows:\n%s", out)
	}
	wide := callWithData(t, data, "alerts", "check", "testdata/rules.yaml", "-o", "wide")
	if strings.Count(wide, "history is short") != 4 {
		t.Errorf("the wide table lacks warnings:\n%s", wide)
	}
}
