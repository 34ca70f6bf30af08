package rule_test

import (
	"fmt"
	"log/slog"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/alert/rule"
)

// unloadedOf returns a function that describes the recording rules which a loader lacks.
func unloadedOf(l *rule.Loader) func() string {
	var texts []string
	l.Observe(func(_ []rule.Group, unloaded []rule.Unloaded) {
		texts = nil
		for _, u := range unloaded {
			texts = append(texts, u.Namespace+"/"+u.Name+u.Labels["slo"])
		}
	})
	return func() string { return strings.Join(texts, " ") }
}

func TestUnloadedObjects(t *testing.T) {
	l := rule.NewLoader(rule.Config{Objects: true}, slog.New(slog.DiscardHandler))
	unloaded := unloadedOf(l)
	set := func(name string, age int64, alerts int, expr string, records ...string) {
		o := object("shop", name, age, alerts, expr)
		for _, record := range records {
			added := fmt.Sprintf(`"rules": [{"record": %q, "expr": "1", "labels": {"slo": "=1"}},`, record)
			o.Spec = []byte(strings.Replace(string(o.Spec), `"rules": [`, added, 1))
		}
		l.SetObject(o)
	}
	for _, step := range []struct {
		name   string
		change func()
		want   string
	}{
		{"not listed", func() {}, "/"},
		{"listed", func() { l.ReplaceObjects(nil) }, ""},
		{"the watch fails later", func() { l.SetWatchError(os.ErrDeadlineExceeded) }, ""},
		{"invalid without records", func() { set("a", 9, 1, "(") }, ""},
		{"invalid", func() { set("a", 9, 1, "(", "a:old") }, "shop/a:old"},
		{"valid", func() { set("a", 9, 1000, "up", "a:old") }, ""},
		{"invalid edit", func() { set("a", 9, 1, "(", "a:old", "a:new") }, "shop/a:new"},
		{"beyond the limit", func() { set("b", 8, 1000, "up", "b:c") }, "shop/a:new shop/b:c=1"},
		{"discarded", func() { set("c", 7, 1000, "up", "c:d") }, "shop/a:new shop/b:c=1 shop/c:d"},
		{"room again", func() { l.DeleteObject(rule.Object{Namespace: "shop", Name: "a"}) }, "shop/c:d"},
		{"too many names", func() { set("c", 7, 1, "(", strings.Repeat("a", 20_000)) }, "shop/"},
	} {
		step.change()
		if got := unloaded(); got != step.want {
			t.Errorf("%s: got %q, want %q", step.name, got, step.want)
		}
	}
}

func TestUnloadedFiles(t *testing.T) {
	t.Chdir(t.TempDir())
	for content, want := range map[string]string{
		"groups: [\n  - record: a:b\n    expr: 1\n  - expr: 2\n    record: 'c'": "/a:b /c",
		"groups: [\n  - alert: A\n  # - record: a:b":                            "",
		"groups: [\n  - record: *alias":                                         "/",
		"groups: [{name: g, rules: [{record: 'a:b', expr: 1}]}]":                "",
	} {
		must(t, os.WriteFile("rules.yaml", []byte(content), 0o600))
		if got := unloadedOf(rule.NewLoader(rule.Config{Paths: []string{"rules.yaml"}}, slog.New(slog.DiscardHandler)))(); got != want {
			t.Errorf("%q: got %q, want %q", content, got, want)
		}
	}
	if got := unloadedOf(rule.NewLoader(rule.Config{Paths: []string{"absent"}}, slog.New(slog.DiscardHandler)))(); got != "/" {
		t.Errorf("a missing path: got %q, want unknown rules", got)
	}
}

func TestReadinessWaitsForObjects(t *testing.T) {
	for name, end := range map[string]func(*rule.Loader){
		"listed":       func(l *rule.Loader) { l.ReplaceObjects(nil) },
		"never listed": func(*rule.Loader) { time.Sleep(time.Minute) },
	} {
		synctest.Test(t, func(t *testing.T) {
			l := rule.NewLoader(rule.Config{Objects: true}, slog.New(slog.DiscardHandler))
			l.SetWatchError(os.ErrDeadlineExceeded)
			time.Sleep(30 * time.Second)
			before := l.Ready()
			end(l)
			if after := l.Ready(); before == nil || after != nil {
				t.Errorf("%s: got %v and then %v, want an error and then none", name, before, after)
			}
		})
	}
}

// The alerts of an object must not run before its recording rules can be queried, and readers must not wait for those.
func TestObserverPrecedesReaders(t *testing.T) {
	l := rule.NewLoader(rule.Config{Objects: true}, slog.New(slog.DiscardHandler))
	l.Observe(func(groups []rule.Group, _ []rule.Unloaded) {
		if len(groups) > 0 && (len(l.Groups()) > 0 || l.Ready() == nil) {
			t.Error("the loader reports a change before its observer has it")
		}
	})
	l.ReplaceObjects([]rule.Object{object("shop", "a", 1, 1, "up")})
}
