package recording

import (
	"fmt"
	"strings"
	"testing"
)

func TestOnlyTheRuleAtFaultFails(t *testing.T) {
	type example struct {
		namespace, name, expr string
		problem               string
	}
	all := []example{
		{"", "slo:ratio", "vector(1)", ""},
		{"", "slo:total", "sum(slo:ratio)", ""},
		{"", "a", "b", "a → b → a"},
		{"", "b", "a", "a → b → a"},
		{"", "node_namespace_pod_container:container_memory_working_set_bytes", "vector(1)", ""},
		{"shop", "slo:ratio", "vector(2)", ""},
		{"shop", "slo:share", "slo:ratio / slo:total", ""},
		{"shop", "up", "vector(1)", "a metric of Rollcall"},
		{"blog", "slo:ratio", "vector(3)", ""},
		{"blog", "slo:ratio", "slo:total", "slo:ratio → slo:total → slo:ratio"},
		{"blog", "slo:share", "slo:ratio", "depend on itself"},
		{"bank", "slo:share", "slo:total", ""},
		{"bank", "slo:ratio", "slo:total", "depend on itself"},
		{"wide", "top", "level0", "more than 2048"},
	}
	var rules []Rule
	for _, e := range all {
		rules = append(rules, Rule{Namespace: e.namespace, Name: e.name, Expr: e.expr})
	}
	for i := range 100 { // Ten levels of ten rules each would take 10^10 queries.
		rules = append(rules, Rule{Namespace: "wide", Name: fmt.Sprint("level", i/10), Expr: fmt.Sprint("level", i/10+1)})
	}
	set := NewSet(rules)
	for i, e := range all {
		err := set.Check(rules[i])
		if (err == nil) != (e.problem == "") || !strings.Contains(fmt.Sprint(err), e.problem) {
			t.Errorf("%v: got %v", e, err)
		}
	}
}
