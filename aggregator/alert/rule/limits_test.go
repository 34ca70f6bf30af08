package rule_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/rollcall-metrics/rollcall/aggregator/alert/rule"
	"github.com/rollcall-metrics/rollcall/pkg/testing/testenv"
)

// maxAllocation limits what Parse may allocate for a small file, including its garbage.
const maxAllocation = 256 << 20

// parseMeasured returns the results of Parse, and the bytes that it has allocated.
func parseMeasured(content string) (groups []rule.Group, allocated uint64, err error) {
	allocated = testenv.Allocated(func() { groups, err = rule.Parse("f", []byte(content)) })
	return groups, allocated, err
}

// repeated returns a file in which aliases repeat a rule with a regular expression.
func repeated(pattern string, aliases int) string {
	return `groups: [{name: g, rules: [&a {alert: A, expr: 'up{a=~"` + pattern + `"}'}` + strings.Repeat(",*a", aliases) + "]}]"
}

func manyKeys(n int) string {
	var b strings.Builder
	for i := range n {
		fmt.Fprintf(&b, "k%d: v,", i)
	}
	return "{" + b.String() + "}"
}

func TestLimitsApplyBeforeTheWork(t *testing.T) {
	for name, c := range map[string]struct{ content, wantErr string }{
		"expression beyond the limits of a query": {repeated(strings.Repeat("(a{1000})", 3000), 10), ""},
		"aliases of a large expression":           {repeated(strings.Repeat("(a{1000})", 9), 4000), "for regular expressions"},
		"large mapping":                           {manyKeys(20_000), "too many keys"},
		"aliases of a large mapping":              {"{kind: List, items: [&a " + manyKeys(2000) + strings.Repeat(",*a", 1000) + "]}", "too many aliases"},
		"repeated keys":                           {"{" + strings.Repeat("a,", 16_000) + "}", "repeated ones"},
		"aliases of binary data": {
			"{a: &a !!binary " + strings.Repeat("AAAA", 16<<10) + ", groups: [{name: g, labels: " + strings.ReplaceAll(manyKeys(6000), ": v", ": *a") + "}]}", "too many aliases",
		},
		"aliases of repeated keys": {
			"{a: &a {" + strings.Repeat(strings.Repeat("k", 400)+": v,", 11) + "}, <<: [" + strings.Repeat("*a,", 20_000) + "]}", "repeated ones",
		},
		"aliases of a long number":         {"{a: &a {? 0." + strings.Repeat("1", 60_000) + "}, <<: [" + strings.Repeat("*a,", 20_000) + "]}", "too many aliases"},
		"aliases of a long tag":            {"{a: &a {? !" + strings.Repeat("x", 64_000) + " [] : v}, <<: [" + strings.Repeat("*a,", 12_000) + "]}", "too many aliases"},
		"directive after a line separator": {"#\u2028%TAG ! x\n---\n{}", "%TAG directive"},
		"text that resembles a directive":  {"groups: [{name: g, rules: [{alert: A, expr: up, annotations: {a: „%TAG “}}]}]", ""},
		"tags in UTF-16":                   {"\xff\xfe#\x00\x28\x20%\x00T\x00A\x00G\x00 \x00", "%TAG directive"},
		"long prefix of tags":              {"%TAG ! " + strings.Repeat("x", 64_000) + "\n---\n[" + strings.Repeat("!a ,", 16_000) + "]", "%TAG directive"},
		"many rules in a group with a long name": {
			"groups: [{name: " + strings.Repeat("g", 480_000) + ", rules: [&a {alert: A, expr: up}" + strings.Repeat(",*a", 198) + "]}]", "exceed the limit",
		},
		"slow classes":          {repeated(strings.Repeat(`\\S`, 200), 10), "for regular expressions"},
		"too many slow classes": {repeated(strings.Repeat(`\\S`, 10_000), 1), ""},
		"slow classes in label_replace": {
			`groups: [{name: g, rules: [{alert: A, expr: 'label_replace(up, "a", "", "b", "` + strings.Repeat("[^a]", 250) + `")'}` +
				`, &a {alert: B, expr: 'label_replace(up, "a", "", "b", "` + strings.Repeat("[^b]", 250) + `")'}, *a, *a, *a]}]`, "for regular expressions",
		},
		"cycle": {"&a {kind: List, items: [*a]}", "too many aliases"},
		"long template": {
			"groups: [{name: g, rules: [{alert: A, expr: up, labels: {a: '" + strings.Repeat("{{if 1}}", 10_000) + "'}}]}]", "longer than 64 KiB",
		},
	} {
		t.Run(name, func(t *testing.T) {
			_, allocated, err := parseMeasured(c.content)
			if (err == nil) != (c.wantErr == "") || err != nil && !strings.Contains(err.Error(), c.wantErr) {
				t.Errorf("error %v, want %q", err, c.wantErr)
			}
			if allocated > maxAllocation {
				t.Errorf("%d MiB allocated", allocated>>20)
			}
		})
	}
}

func TestParseStopsWithItsContext(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := rule.ParseContext(ctx, "f", []byte(file("A"))); !errors.Is(err, context.Canceled) {
		t.Errorf("error %v, want %v", err, context.Canceled)
	}
}

func FuzzParse(f *testing.F) {
	f.Add(file("A"))
	f.Add("{a,a,a,a}")
	f.Add(repeated("(a{1000})[[:alpha:]]", 3))
	f.Add("{kind: List, items: [&a {spec: {groups: [{<<: {name: g}, rules: [{record: a, expr: up}]}]}}, *a]}")
	f.Add("groups: [{name: g, labels: {a: b}, rules: [{alert: A, expr: up, for: 1m, annotations: {a: '{{range .Labels}}{{.}}{{end}}'}}]}]")
	f.Fuzz(func(t *testing.T, content string) {
		groups, allocated, err := parseMeasured(content)
		if allocated > maxAllocation || err != nil && len(groups) > 0 {
			t.Errorf("%d groups, error %v, %d MiB allocated", len(groups), err, allocated>>20)
		}
	})
}
