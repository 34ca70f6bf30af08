package manifests

import (
	"strings"
	"testing"
)

// Each value turns alerts on, and adds only its own flags and rights.
func TestAlertValues_Slow(t *testing.T) {
	t.Parallel()
	for values, want := range map[string][]string{
		"secret: hooks": {"--notify-file=/etc/rollcall/notify", "secretName: hooks"},
		"alertmanagers: ['http://a:9093', 'http://b:9093/prefix']":     {"--alertmanager=http://a:9093", "--alertmanager=http://b:9093/prefix"},
		"alertmanagers: ['http://a:9093'], alertmanagerSilences: true": {"--alertmanager-silences"},
		"prometheusRules: true, trustedNamespaces: [a, b]":             {"--alert-prometheus-rules", "--alert-trusted-namespaces=a,b"},
		"prometheusRules: true, ruleSelector: {matchLabels: {a: b}, matchExpressions: [{key: c, operator: NotIn, values: [d, e]}, {key: f, operator: DoesNotExist}]}": {
			"--alert-rule-selector=a=b,c notin (d,e),!f",
		},
		"enabled: true, builtin: false, disabled: [A, B], labels: {cluster: prod}, externalURL: 'https://r.example'": {
			"--alert-builtin=false", "--alert-disable=A,B", "--alert-labels=cluster=prod", "--external-url=https://r.example",
		},
		"rules: [{name: g, rules: [{alert: A, expr: up, annotations: {summary: '{{ $value }}'}}]}]": {"--alert-rules=/etc/rollcall/chart-rules"},
	} {
		all := rendered(t, "alerts: {"+values+"}")
		deployment := text(t, all["Deployment rollcall/rollcall-aggregator"])
		for _, part := range append(want, "--alerts\n") {
			if !strings.Contains(deployment, part) {
				t.Errorf("%s: the Deployment lacks %q", values, part)
			}
		}
		if mirrors := strings.Contains(deployment, "--alertmanager-silences"); mirrors != strings.Contains(values, "Silences") {
			t.Errorf("%s: silences are mirrored: %v", values, mirrors)
		}
		for _, name := range []string{"rollcall-alerts", "rollcall-notifications"} {
			// An update would overwrite any data that the manifest has.
			if c := all["ConfigMap rollcall/"+name]; c == nil || c["data"] != nil || c["binaryData"] != nil {
				t.Errorf("%s: the ConfigMap %s is %v, want an empty one", values, name, c)
			}
		}
		if has := all["ClusterRole /rollcall-prometheus-rules"] != nil; has != strings.HasPrefix(values, "prometheusRules") {
			t.Errorf("%s: may read PrometheusRules: %v", values, has)
		}
		rules, _ := field(all["ConfigMap rollcall/rollcall-chart-rules"], "data", "rules.yaml").(string)
		if has := strings.HasPrefix(rules, "groups:\n") && strings.Contains(rules, "{{ $value }}"); has != strings.HasPrefix(values, "rules") {
			t.Errorf("%s: the rule file is %q", values, rules)
		}
	}
}

// The label cluster names the cluster on the page, so it applies without alerts.
func TestClusterNameWithoutAlerts_Slow(t *testing.T) {
	t.Parallel()
	deployment := text(t, rendered(t, "alerts: {labels: {cluster: prod}}")["Deployment rollcall/rollcall-aggregator"])
	if !strings.Contains(deployment, "--alert-labels=cluster=prod") || strings.Contains(deployment, "--alerts\n") {
		t.Errorf("want the label and no alerts, got\n%s", deployment)
	}
}
