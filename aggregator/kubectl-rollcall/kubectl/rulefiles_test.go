package kubectl

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/rollcall-metrics/rollcall/aggregator/alert/rule"
)

func TestRecordingRuleWithTooManyLabels(t *testing.T) {
	for labels, valid := range map[int]bool{128: true, 129: false} {
		var pairs []string
		for i := range labels {
			pairs = append(pairs, fmt.Sprintf("l%d: x", i))
		}
		file := "groups: [{name: g, rules: [{record: 'a:b', expr: up, labels: {" + strings.Join(pairs, ", ") + "}}]}]"
		_, err := readRuleFile(rule.File{Name: "-"}, strings.NewReader(file))
		if (err == nil) != valid || !valid && !strings.Contains(err.Error(), "at most 128 labels") {
			t.Errorf("%d labels: error %v", labels, err)
		}
	}
}

func TestCheckDirectory(t *testing.T) {
	t.Chdir(t.TempDir())
	const rules = `groups: [{name: g, rules: [{alert: Blind, expr: 'up{service="a"}'}, {alert: Partial, expr: 'up or up{pod="a"}'}]}]`
	for _, step := range []struct {
		name, content string
		want          []string
	}{
		{"service.yaml", "kind: Service", []string{"found no rules in 1 file", "(1)"}},
		{"node.alerts", rules, []string{"Not evaluated: the rule needs up{", "Warning: the rule is evaluated without", "2 valid rules in 1 file", "(0)"}},
		{"node.alerts.bak", rules, []string{"node.alerts.bak: the file is skipped", "2 valid rules", "(0)"}},
		{"vm.yaml", "kind: VMRule\nspec:\n  " + rules, []string{"vm.yaml#VMRule: ", "2 valid rules", "(1)"}},
	} {
		err := os.WriteFile(step.name, []byte(step.content), 0o600)
		if err != nil {
			t.Fatal(err)
		}
		out := call(t.Context(), false, "alerts", "check", "--offline", ".")
		for _, want := range step.want {
			if !strings.Contains(out, want) {
				t.Errorf("with %s, the output lacks %q:\n%s", step.name, want, out)
			}
		}
	}
}

func TestCheckNamesArgumentWithoutRules(t *testing.T) {
	t.Chdir(t.TempDir())
	for name, content := range map[string]string{
		"rules.yaml":   "groups: [{name: g, rules: [{alert: A, expr: up}]}]",
		"service.yaml": "kind: Service",
	} {
		err := os.WriteFile(name, []byte(content), 0o600)
		if err != nil {
			t.Fatal(err)
		}
	}
	out := call(t.Context(), false, "alerts", "check", "--offline", "rules.yaml", "service.yaml")
	if !strings.Contains(out, "service.yaml: the file has no rules") || !strings.Contains(out, "(0)") {
		t.Errorf("want a success that names service.yaml:\n%s", out)
	}
	out = call(t.Context(), false, "alerts", "check", "--offline", ".")
	if strings.Contains(out, "service.yaml") {
		t.Errorf("the output for the directory names service.yaml:\n%s", out)
	}
}

func TestCheckOfflineWithScraping(t *testing.T) {
	t.Chdir(t.TempDir())
	const rules = `groups: [{name: g, rules: [
		{alert: Errors, expr: 'rate(http_requests_total{code="500"}[5m]) > 1'},
		{alert: Down, expr: 'up{job="cart", service="cart"} == 0'},
		{alert: Unrecorded, expr: 'job:errors:rate5m > 1'}]}]`
	err := os.WriteFile("rules.yaml", []byte(rules), 0o600)
	if err != nil {
		t.Fatal(err)
	}
	out := call(t.Context(), false, "alerts", "check", "--offline", "rules.yaml")
	if !strings.Contains(out, "http_requests_total") || !strings.Contains(out, "add --scrape") {
		t.Errorf("want the missing metric and a hint:\n%s", out)
	}
	out = call(t.Context(), false, "alerts", "check", "--offline", "--scrape", "rules.yaml")
	if strings.Contains(out, "Not evaluated") || !strings.Contains(out, "job:errors:rate5m") || strings.Contains(out, "add --scrape") {
		t.Errorf("want only a hint for the rule that lacks a recording rule:\n%s", out)
	}
}
