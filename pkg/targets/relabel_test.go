package targets

import (
	"slices"
	"strings"
	"testing"

	"github.com/prometheus/prometheus/model/labels"
)

func relabelled(rules []Rule, limited bool, pairs ...string) string {
	r, err := NewRelabeler(rules, limited)
	if err != nil {
		return err.Error()
	}
	b := labels.NewBuilder(labels.FromStrings(pairs...))
	switch keep, err := r.Apply(b); {
	case err != nil:
		return err.Error()
	case !keep:
		return "dropped"
	}
	return b.Labels().String()
}

func TestRelabeler(t *testing.T) {
	a := []string{"a"}
	doubling := Rule{SourceLabels: []string{"a", "a"}, TargetLabel: "a"}
	for name, c := range map[string]struct {
		rules   []Rule
		trusted bool
		value   string
		want    string
	}{
		"defaults":            {rules: []Rule{{SourceLabels: a, TargetLabel: "b"}}, value: "x", want: `{a="x", b="x"}`},
		"empty replacement":   {rules: []Rule{{TargetLabel: "a", Replacement: new("")}}, value: "x", want: `{}`},
		"capitalized action":  {rules: []Rule{{Action: "LabelDrop", Regex: "a"}}, value: "x", want: `{}`},
		"explicit defaults":   {rules: []Rule{{Action: "dropequal", SourceLabels: a, TargetLabel: "a", Regex: "(.*)", Separator: new(";")}}, value: "x", want: "dropped"},
		"unknown action":      {rules: []Rule{{Action: "explode"}}, want: `rule 1: unknown action "explode"`},
		"invalid pattern":     {rules: []Rule{{Action: "drop", Regex: "("}}, want: "missing closing )"},
		"hashmod of zero":     {rules: []Rule{{Action: "hashmod", TargetLabel: "b"}}, want: "non-zero modulus"},
		"too many rules":      {rules: slices.Repeat([]Rule{{Action: "keep"}}, maxRules+1), want: "more than 64 rules"},
		"many rules, trusted": {rules: slices.Repeat([]Rule{{Action: "keep"}}, maxRules+1), trusted: true, value: "x", want: `{a="x"}`},
		"large pattern":       {rules: []Rule{{Action: "drop", Regex: "(abcde){1000}"}}, want: "more than 4096 characters"},
		"long replacement":    {rules: []Rule{{TargetLabel: "b", Replacement: new(strings.Repeat("$1", 200))}}, want: "more than 256 bytes"},
		"slow match":          {rules: []Rule{{Action: "drop", SourceLabels: a, Regex: "(x?){500}"}}, value: strings.Repeat("x", 1000), want: "too much work"},
		"growth":              {rules: slices.Repeat([]Rule{doubling}, 60), trusted: true, value: "x", want: "or 32 KiB"},
		"many copies":         {rules: []Rule{{SourceLabels: a, TargetLabel: "b", Replacement: new(strings.Repeat("$0", 128))}}, value: strings.Repeat("x", 5000), want: "or 32 KiB"},
	} {
		t.Run(name, func(t *testing.T) {
			if got := relabelled(c.rules, !c.trusted, "a", c.value); !strings.Contains(got, c.want) {
				t.Errorf("got %.200s, want %s", got, c.want)
			}
		})
	}
}
