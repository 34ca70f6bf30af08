package rule_test

import (
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/rollcall-metrics/rollcall/aggregator/alert/rule"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// describe returns the origin, scope and name of each rule.
func describe(groups []rule.Group) string {
	var all []string
	for _, g := range groups {
		for _, r := range g.Rules {
			all = append(all, fmt.Sprintf("%s[%s]%s", g.Origin, g.Namespace, r.Name()))
		}
	}
	return strings.Join(all, " ")
}

func file(alert string) string {
	return "groups:\n- name: " + alert + "\n  rules:\n  - alert: " + alert + "\n    expr: up == 0\n"
}

func TestParseFields(t *testing.T) {
	got, err := rule.Parse("f", []byte(`
groups:
- name: g
  interval: 30s
  query_offset: 1m
  limit: 7
  partial_response_strategy: warn
  labels: {team: a, severity: info}
  rules:
  - &base {alert: A, expr: 1, for: 1d, keep_firing_for: 5m, labels: {severity: page, tier: 1}, annotations: {summary: "{{ $value }}"}}
  - {<<: *base, alert: B, for: ""}
  - {record: "a:b", expr: "up\n"}
`))
	labels, annotations := map[string]string{"team": "a", "severity": "page", "tier": "1"}, map[string]string{"summary": "{{ $value }}"}
	want := []rule.Group{{Name: "g", Source: rule.FromFile, Origin: "f", Interval: 30 * time.Second, Offset: time.Minute, Limit: 7, Rules: []rule.Rule{
		{Alert: "A", Expr: "1", For: 24 * time.Hour, KeepFiringFor: 5 * time.Minute, Labels: labels, Annotations: annotations},
		{Alert: "B", Expr: "1", KeepFiringFor: 5 * time.Minute, Labels: labels, Annotations: annotations},
		{Record: "a:b", Expr: "up", Labels: map[string]string{"team": "a", "severity": "info"}},
	}}}
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, %v\nwant %+v", got, err, want)
	}
}

func TestParse(t *testing.T) {
	manifest := func(name string) string {
		return `{"apiVersion": "monitoring.coreos.com/v1", "kind": "PrometheusRule", "metadata": {"namespace": "shop", "name": "` + name +
			`", "labels": {"a": "b"}}, "spec": {"groups": [{"name": "g", "rules": [{"alert": "A", "expr": "up \u003c 1"}]}]}}`
	}
	one := func(fields string) string { return "groups:\n- name: g\n  rules:\n  - " + fields + "\n" }
	for _, c := range []struct{ name, content, want, wantErr string }{
		{name: "empty"},
		{name: "comments", content: "# none\n---\n"},
		{name: "no groups", content: "groups:\n"},
		{name: "BOM and CRLF", content: "\ufeff" + strings.ReplaceAll(file("A"), "\n", "\r\n"), want: "f[]A"},
		{name: "documents", content: "---\n" + file("A") + "---\n---\n" + file("B"), want: "f[]A f[]B"},
		{name: "manifests", content: manifest("a") + "\n---\nkind: Service\nspec: {}\n---\n" + manifest("b"), want: "f#shop/a[]A f#shop/b[]A"},
		{name: "list", content: `{"kind": "List", "items": [` + manifest("a") + ",\n\t" + manifest("b") + "]}", want: "f#shop/a[]A f#shop/b[]A"},
		{name: "ConfigMap", content: "kind: ConfigMap\ndata: {}", wantErr: `no rules, but a manifest of the kind "ConfigMap"`},
		{name: "nested list", content: `{"kind": "List", "items": [{"kind": "List", "items": [` + manifest("a") + "]}]}", want: "f#shop/a[]A"},
		{name: "rules of another kind", content: file("A") + "---\n" + strings.Replace(manifest("a"), "PrometheusRule", "VMRule", 1), wantErr: "f#VMRule/shop/a: "},
		{name: "line in JSON", content: "{\"groups\": [\n\n{\"name\": \"g\", \"rule\": []}]}", wantErr: `line 3: group "g": unknown field "rule"`},
		{name: "no spec", content: "kind: PrometheusRule\ngroups: []", wantErr: `line 1: the field "spec" is missing`},
		{name: "bare rules", content: "- alert: A\n  expr: up", wantErr: `line 1: expected a mapping with the field "groups"`},
		{name: "syntax", content: "groups:\n- name: g\n\trules: []", wantErr: "line 2: found a tab"},
		{name: "binary", content: "\x00\x01", wantErr: "control characters"},
		{name: "expression", content: "# one\n---\n" + one("{alert: A, expr: 'sum('}"), wantErr: `line 6: group "g", rule 1 "A": could not parse expression`},
		{name: "template", content: one("{alert: A, expr: up, annotations: {a: '{{ $lables }}'}}"), wantErr: `rule 1 "A": annotation "a"`},
		{name: "duration", content: one("{alert: A, expr: up, for: 5}"), wantErr: `line 4: group "g", rule 1 "A": for: `},
		{name: "misspelt field", content: one("alert: A\n    expr: up\n    anotations: {}"), wantErr: `line 6: group "g", rule 1 "A": unknown field "anotations"`},
		{name: "unquoted template", content: one("alert: A\n    expr: up\n    labels:\n      a: {{ $value }}"), wantErr: `rule 1 "A": line 7: `},
		{name: "empty rule", content: one(""), wantErr: `line 4: group "g", rule 1: expected a mapping`},
		{name: "no name", content: one("expr: up"), wantErr: "one of 'record' or 'alert'"},
		{name: "repeated group", content: file("A") + "---\n" + file("A"), wantErr: `line 8: group "A": an earlier group has the same name`},
		{name: "long expression", content: one("{alert: A, expr: " + strings.Repeat("1+", 20_000) + "1}"), wantErr: "longer than 32 KiB"},
		{name: "large file", content: strings.Repeat("#", rule.MaxFileBytes+1), wantErr: "larger than 4 MiB"},
		{
			name: "many aliases", wantErr: "exceed the limit of 15000 rules",
			content: one("&r {record: a, expr: up}") + strings.Repeat("  - *r\n", 15_000),
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			groups, err := rule.Parse("f", []byte(c.content))
			if got := describe(groups); got != c.want || (err == nil) != (c.wantErr == "") || err != nil && !strings.Contains(err.Error(), c.wantErr) {
				t.Errorf("got %q and the error %v, want %q and %q", got, err, c.want, c.wantErr)
			}
		})
	}
}
