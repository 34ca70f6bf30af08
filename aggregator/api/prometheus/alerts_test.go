package prometheus

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/prometheus/client_golang/api/prometheus/v1"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/rollcall-metrics/rollcall/aggregator/alert"
	"github.com/rollcall-metrics/rollcall/aggregator/alert/history"
	"github.com/rollcall-metrics/rollcall/aggregator/alert/rule"
	"github.com/rollcall-metrics/rollcall/aggregator/changelog"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet/budget"
	"github.com/rollcall-metrics/rollcall/aggregator/promql"
	"github.com/rollcall-metrics/rollcall/aggregator/report/alerts"
	"github.com/rollcall-metrics/rollcall/aggregator/silence"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

type fixedRules []rule.Group

func (r fixedRules) Groups() []rule.Group { return r }
func (fixedRules) Complete() bool         { return true }

func (fixedRules) Errors() []rule.Error {
	return []rule.Error{{Origin: "secret.yaml", Err: errors.New("invalid")}, {Origin: "shop/typo", Namespace: "shop", Err: errors.New("invalid")}}
}

// shopRights are those of a tenant of the namespace shop.
type shopRights struct{ query.Rights }

func (shopRights) Nodes(context.Context) (bool, error) { return false, nil }

func (shopRights) Pods(context.Context, string) (query.Namespaces, error) {
	return query.Namespaces{Names: []string{"shop"}}, nil
}

// withAlerts runs a test against a manager that has evaluated its rules. All that a tenant of shop must not
// see contains the word secret.
func withAlerts(t *testing.T, test func(t *testing.T, admin, tenant http.Handler)) {
	about := func(pairs ...string) string {
		text := "vector(1)"
		for i := 0; i < len(pairs); i += 2 {
			text = fmt.Sprintf(`label_replace(%s, %q, %q, "", "")`, text, pairs[i], pairs[i+1])
		}
		return text
	}
	rules := fixedRules{
		{Name: "pods", Origin: "builtin", Source: rule.FromBuiltin, Rules: []rule.Rule{
			{Alert: "Crash", Expr: about("namespace", "shop", "pod", "cart"), Labels: map[string]string{"severity": "critical"}},
			{Alert: "Lacks", Expr: "etcd_server_has_leader == 0"},
		}},
		{Name: "all", Origin: "all.yaml", Source: rule.FromFile, Rules: []rule.Rule{
			{Alert: "Slow", Expr: about("namespace", "shop") + " or " + about("namespace", "secret"), For: time.Hour},
			{Alert: "secretNode", Expr: about("node", "secret")}, {Record: "secret:one", Expr: "vector(1)"},
		}},
		{Name: "own", Origin: "shop/own", Source: rule.FromObject, Namespace: "shop", Rules: []rule.Rule{{Alert: "Own", Expr: "vector(1)"}}},
		{Name: "secret", Origin: "secret/own", Source: rule.FromObject, Namespace: "secret", Rules: []rule.Rule{{Alert: "secretOwn", Expr: "vector(1)"}}},
	}
	synctest.Test(t, func(t *testing.T) {
		log, reg, cfg := slog.New(slog.DiscardHandler), prometheus.NewRegistry(), alert.Config{On: true}
		e := promql.New(promql.Config{Resolution: resolution, Timeout: time.Minute, Memory: budget.NewMemory(1<<30, 1<<30)}, new(fakeFleet), log)
		recorder := changelog.New(changelog.Config{})
		silences := silence.NewIndex(recorder)
		m := alert.New(cfg, alert.Env{Rules: rules, Evaluator: e, Recorder: history.NewWriter(recorder, silences)}, log, reg)
		go m.Run(t.Context())
		time.Sleep(150 * time.Second)
		for _, s := range []silence.Silence{
			{ID: "own", Object: state.Ref{Kind: state.KindPod, Namespace: "shop", Name: "cart"}, Reason: "known"},
			{ID: "secret", Object: state.Ref{Kind: state.KindNamespace, Name: "secret"}, Scope: silence.OfCluster, Alert: "Own", Reason: "secret"},
			{ID: "secret", Object: state.Ref{Kind: state.KindJob, Namespace: "secret", Name: "a"}, Reason: "secret"},
		} {
			silences.Set(s.Object, []silence.Silence{s})
		}
		mux := http.NewServeMux()
		New(e, &alerts.Source{
			Policy: query.Policy{Anonymous: true}, Config: cfg, Manager: m, Index: silences, LoadErrors: rules.Errors, History: e, Replays: new(alerts.ReplayLimit),
			AlertmanagerURLs: []string{"http://secret/api/v2/alerts"}, Past: history.Reader{Log: recorder},
		}, reg).AddTo(mux)
		test(t, mux, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			mux.ServeHTTP(w, r.WithContext(query.WithCaller(r.Context(), query.NewCaller(shopRights{}))))
		}))
	})
}

func decoded[T any](t *testing.T, w *httptest.ResponseRecorder) T {
	t.Helper()
	var body struct{ Data T }
	if err := json.Unmarshal(w.Body.Bytes(), &body); err != nil || w.Code != http.StatusOK {
		t.Fatalf("%d %v: %s", w.Code, err, w.Body)
	}
	return body.Data
}

// ruleNames decodes rules as Prometheus' Go client does.
func ruleNames(t *testing.T, w *httptest.ResponseRecorder) string {
	t.Helper()
	var names []string
	for _, g := range decoded[v1.RulesResult](t, w).Groups {
		for _, r := range g.Rules {
			switch r := r.(type) {
			case v1.AlertingRule:
				names = append(names, fmt.Sprint(r.Name, ":", len(r.Alerts)))
			case v1.RecordingRule:
				names = append(names, r.Name)
			}
		}
	}
	return strings.Join(names, " ")
}

func TestRulesRoute(t *testing.T) {
	withAlerts(t, func(t *testing.T, admin, _ http.Handler) {
		for _, c := range []struct{ parameters, want string }{
			{"", "Crash:1 Lacks:0 Slow:2 secretNode:1 secret:one Own:1 secretOwn:1"},
			{"type record", "secret:one"},
			{"type alert file[] all.yaml", "Slow:2 secretNode:1"},
			{"rule_name[] Own rule_name[] Crash", "Crash:1 Own:1"},
			{"rule_group[] pods exclude_alerts true", "Crash:0 Lacks:0"},
			{`match[] {severity="critical"} match[] {team="none"}`, "Crash:1"},
			{"namespace shop", "Crash:1 Lacks:0 Slow:1 Own:1"},
			{"group_limit 1", "Crash:1 Lacks:0"},
		} {
			if got := ruleNames(t, get(admin, "/api/v1/rules", strings.Fields(c.parameters)...)); got != c.want {
				t.Errorf("%s: got %q, want %q", c.parameters, got, c.want)
			}
		}
		first := decoded[alerts.Rules](t, get(admin, "/api/v1/rules", "group_limit", "2"))
		if got := ruleNames(t, get(admin, "/api/v1/rules", "group_limit", "2", "group_next_token", first.NextToken)); got != "Own:1 secretOwn:1" {
			t.Errorf("the second page has %q", got)
		}
		if r := first.Groups[0].Rules[1]; r.Health != "err" || fmt.Sprint(r.Missing) != "[etcd_server_has_leader]" || !strings.Contains(r.LastError, "etcd_server_has_leader") {
			t.Errorf("a rule that lacks a metric is %+v", r)
		}
		for _, bad := range []string{"type both", "exclude_alerts maybe", "group_limit 0", "group_next_token x", "group_limit 1 group_next_token x", "match[] {"} {
			if w := get(admin, "/api/v1/rules", strings.Fields(bad)...); w.Code != http.StatusBadRequest {
				t.Errorf("%s: %d %s", bad, w.Code, w.Body)
			}
		}
	})
}

func TestAlertsOfTenant(t *testing.T) {
	withAlerts(t, func(t *testing.T, admin, tenant http.Handler) {
		for _, path := range []string{"/api/v1/rules", "/api/v1/alerts", "/api/v1/alerts/history", "/api/v1/silences", "/api/v1/alertmanagers"} {
			if w := get(tenant, path); w.Code != http.StatusOK || strings.Contains(w.Body.String(), "secret") || !strings.Contains(get(admin, path).Body.String(), "secret") {
				t.Errorf("%s: the tenant gets %s\nand the administrator %s", path, w.Body, get(admin, path).Body)
			}
		}
		var got []string
		for _, a := range decoded[v1.AlertsResult](t, get(tenant, "/api/v1/alerts")).Alerts {
			got = append(got, fmt.Sprint(a.Labels["alertname"], " ", a.State, " ", a.Value))
		}
		if want := "[Crash firing 1e+00 Own firing 1e+00 Slow pending 1e+00]"; fmt.Sprint(got) != want {
			t.Errorf("got %v, want %s", got, want)
		}
		if list := decoded[alerts.List](t, get(tenant, "/api/v1/alerts", "limit", "1")); len(list.Alerts) != 1 || list.Total != 3 || list.Alerts[0].Object.Name != "cart" {
			t.Errorf("with a limit: %+v", list)
		}
		listed := decoded[alerts.List](t, get(tenant, "/api/v1/alerts")).Alerts
		if own, hidden := listed[0].Silence, listed[1].Silence; own == nil || own.Reason != "known" || hidden == nil || *hidden != (silence.Silence{}) {
			t.Errorf("the silences are %+v and %+v", own, hidden)
		}
		if errs := decoded[alerts.Rules](t, get(tenant, "/api/v1/rules")).LoadErrors; len(errs) != 1 {
			t.Errorf("the errors are %v", errs)
		}
		for _, path := range []string{"/api/v1/rules", "/api/v1/alerts", "/api/v1/alerts/history", "/api/v1/silences", "/api/v1/rules/replay"} {
			if w := get(tenant, path, "namespace", "secret"); w.Code != http.StatusForbidden {
				t.Errorf("%s of another namespace: %d %s", path, w.Code, w.Body)
			}
		}
	})
}

func TestAlertHistoryRoute(t *testing.T) {
	withAlerts(t, func(t *testing.T, _, tenant http.Handler) {
		const path = "/api/v1/alerts/history"
		for params, want := range map[string]int{"": 3, "only_fired true": 2, "limit 1": 1, `match[] {pod="cart"}`: 1, "end 100000": 0} {
			list := decoded[alerts.History](t, get(tenant, path, strings.Fields(params)...))
			if len(list.Alerts) != want || len(list.Unrecorded) != 1 {
				t.Errorf("%s: %+v", params, list)
			}
		}
		for _, bad := range []string{"start x", "start -1", "start 2 end 1", "start 1.1 end 1.2", "limit -1", "only_fired x", "match[] {"} {
			if w := get(tenant, path, strings.Fields(bad)...); w.Code != http.StatusBadRequest {
				t.Errorf("%s: %d %s", bad, w.Code, w.Body)
			}
		}
	})
}

func TestUnreadAlertsAreReported(t *testing.T) {
	e := promql.New(promql.Config{Resolution: resolution, Timeout: time.Minute, Memory: budget.NewMemory(1<<30, 1<<30)}, new(fakeFleet), slog.New(slog.DiscardHandler))
	source := &alerts.Source{
		Policy: query.Policy{Anonymous: true}, Config: alert.Config{On: true}, Manager: (*alert.Manager)(nil), Incomplete: func() bool { return true },
	}
	mux := http.NewServeMux()
	New(e, source, prometheus.NewRegistry()).AddTo(mux)
	for _, path := range []string{"/api/v1/alerts", "/api/v1/rules"} {
		if w := get(mux, path); w.Code != http.StatusOK || !strings.Contains(w.Body.String(), "some may be missing") {
			t.Errorf("%s: %d %s", path, w.Code, w.Body)
		}
	}
	if _, _, err := source.Problems(t.Context(), ""); err == nil {
		t.Error("the problems count as complete")
	}
}

func TestReplayRoute(t *testing.T) {
	withAlerts(t, func(t *testing.T, h, _ http.Handler) {
		// Each alert fires for 10 minutes of an hour. They overlap by 5 minutes.
		const file = `{groups: [{name: g, rules: [{alert: Lacks, expr: etcd_server_has_leader}, {alert: Hourly, for: 5m, expr:
			'label_replace(minute() < 15, "node", "a", "", "") or label_replace(minute() >= 5 < 20, "node", "b", "", "")'}]}]}`
		rules := decoded[alerts.Replay](t, get(h, "/api/v1/rules/replay", "rules", file, "start", "1999-12-31T22:00:00Z")).Rules
		if r := rules[0]; fmt.Sprint(r.Missing) != "[etcd_server_has_leader]" || r.Error == "" {
			t.Errorf("a rule that lacks a metric is %+v", r)
		}
		if r := rules[1]; r.Fired != 4 || r.Seconds != 2*15*60 || r.Total != 2 || r.Alerts[0].Seconds != 2*10*60 || r.Alerts[0].Object.Name != "a" {
			t.Errorf("got %+v", r)
		}
		for want, parameters := range map[string][]string{
			"no rules": nil, "unknown field": {"rules", "group: []"}, "128 KiB": {"rules", strings.Repeat(" ", 129<<10)},
			"7 days": {"rules", file, "start", "0"}, "before its end": {"rules", file, "start", "20", "end", "10"},
		} {
			if w := get(h, "/api/v1/rules/replay", parameters...); w.Code != http.StatusBadRequest || !strings.Contains(w.Body.String(), want) {
				t.Errorf("got %d %s, want %q", w.Code, w.Body, want)
			}
		}
	})
}
