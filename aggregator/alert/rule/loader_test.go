package rule_test

import (
	"bytes"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/alert/rule"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// expect checks the rules, the origins of the errors, and whether the loader is complete.
func expect(t *testing.T, l *rule.Loader, rules, failing string, complete bool) {
	t.Helper()
	var origins []string
	for _, e := range l.Errors() {
		origins = append(origins, fmt.Sprintf("%s[%s]stale=%t", e.Origin, e.Namespace, e.Stale))
	}
	if got := describe(l.Groups()); got != rules || strings.Join(origins, " ") != failing || l.Complete() != complete {
		t.Errorf("got the rules %q, errors %v %v, complete %t; want %q, %q, %t", got, origins, l.Errors(), l.Complete(), rules, failing, complete)
	}
}

func TestMountedConfigMap(t *testing.T) {
	t.Chdir(t.TempDir())
	synctest.Test(t, func(t *testing.T) {
		generation := 0
		mount := func(files map[string]string) { // as the kubelet does, but without removing old links
			generation++
			data := fmt.Sprint("..", generation)
			must(t, os.MkdirAll(filepath.Join("rules", data), 0o700))
			for name, content := range files {
				must(t, os.WriteFile(filepath.Join("rules", data, name), []byte(content), 0o600))
				_ = os.Symlink(filepath.Join("..data", name), filepath.Join("rules", name)) // It may exist.
			}
			must(t, os.Symlink(data, "rules/..data_tmp"))
			must(t, os.Rename("rules/..data_tmp", "rules/..data"))
			time.Sleep(time.Minute + time.Second)
		}
		var log bytes.Buffer
		l := rule.NewLoader(rule.Config{Paths: []string{"rules/"}}, slog.New(slog.NewTextHandler(&log, nil)))
		expect(t, l, "", "rules[]stale=false", false)
		must(t, os.Mkdir("rules", 0o700))
		go func() { _ = l.Run(t.Context()) }()

		mount(map[string]string{"a.yaml": file("A"), "b": "groups: 1", "README.md": "text"})
		expect(t, l, "rules/a.yaml[]A", "rules/b[]stale=false", false)
		mount(map[string]string{"a.yaml": "groups: [", "b": file("B")})
		expect(t, l, "rules/a.yaml[]A rules/b[]B", "rules/a.yaml[]stale=true", true)
		mount(map[string]string{"a.yaml": file("C")})
		expect(t, l, "rules/a.yaml[]C", "", true)

		must(t, os.Rename("rules", "moved"))
		time.Sleep(time.Minute)
		expect(t, l, "rules/a.yaml[]C", "rules[]stale=true", true)
		must(t, os.Rename("moved", "rules"))
		time.Sleep(time.Minute)
		expect(t, l, "rules/a.yaml[]C", "", true)
		if got := strings.Count(log.String(), "\n"); got != 4 {
			t.Errorf("got %d log lines, want one for each error:\n%s", got, &log)
		}
	})
}

func TestOverlappingPaths(t *testing.T) {
	t.Chdir(t.TempDir())
	must(t, os.MkdirAll("rules/team", 0o700))
	must(t, os.WriteFile("rules/team/a.yml", []byte(file("A")), 0o600))
	l := rule.NewLoader(rule.Config{Paths: []string{"rules", "./rules/team/a.yml"}}, slog.New(slog.DiscardHandler))
	expect(t, l, "rules/team/a.yml[]A", "", true)
}

func TestDisabled(t *testing.T) {
	cfg := rule.Config{Builtin: true, Disabled: []string{rule.Watchdog}}
	must(t, cfg.Validate())
	want := strings.Replace(describe(rule.Builtin()), " builtin[]"+rule.Watchdog, "", 1)
	expect(t, rule.NewLoader(cfg, slog.New(slog.DiscardHandler)), want, "", true)
	if err := (rule.Config{Disabled: []string{"Watchcat"}}).Validate(); err == nil || !strings.Contains(err.Error(), "Watchcat") {
		t.Errorf("an unknown name has the error %v", err)
	}
}

// object returns an object with n rules. age is in seconds.
func object(namespace, name string, age int64, n int, expr string) rule.Object {
	rules := strings.Repeat(fmt.Sprintf(`,{"alert": "A", "expr": %q, "future": 1}`, expr), n)[1:]
	return rule.Object{Namespace: namespace, Name: name, Created: time.Unix(1000-age, 0), Spec: []byte(`{"groups": [{"name": "g", "rules": [` + rules + `]}]}`)}
}

func TestObjects(t *testing.T) {
	l := rule.NewLoader(rule.Config{Objects: true, TrustedNamespaces: []string{"ops"}}, slog.New(slog.DiscardHandler))
	expect(t, l, "", "", false)
	l.ReplaceObjects([]rule.Object{object("shop", "a", 1, 1, "up"), object("ops", "b", 2, 1, "up"), object("shop", "c", 0, 1, "(")})
	const both = "PrometheusRule/ops/b[]A PrometheusRule/shop/a[shop]A"
	expect(t, l, both, "PrometheusRule/shop/c[shop]stale=false", true)
	l.ReplaceObjects([]rule.Object{object("shop", "a", 1, 1, "("), object("ops", "b", 2, 1, "up")})
	expect(t, l, both, "PrometheusRule/shop/a[shop]stale=true", true)
	l.SetObject(object("shop", "a", 0, 1, "(")) // a new object of that name
	l.DeleteObject(object("ops", "b", 2, 1, "up"))
	expect(t, l, "", "PrometheusRule/shop/a[shop]stale=false", true)
}

func TestLimitOfNamespace(t *testing.T) {
	l := rule.NewLoader(rule.Config{Objects: true, TrustedNamespaces: []string{"ops"}}, slog.New(slog.DiscardHandler))
	check := func(want ...string) {
		t.Helper()
		var got []string
		for _, g := range l.Groups() {
			got = append(got, g.Origin)
		}
		for _, e := range l.Errors() {
			got = append(got, e.Error())
		}
		if text := strings.ReplaceAll(strings.Join(got, "\n"), "PrometheusRule/", ""); text != strings.Join(want, "\n") {
			t.Errorf("got\n%s\nwant\n%s", text, strings.Join(want, "\n"))
		}
	}
	const full = ": the objects of this namespace exceed the limit of 1500 rules, 2048 KiB of text or 32 MiB for regular expressions"
	const discarded, large = "shop/third" + full + "; make room, and then create this object again", "web/large: the rules exceed the limit of 1500 rules, 2048 KiB of text or 32 MiB for regular expressions"
	l.ReplaceObjects([]rule.Object{
		object("shop", "third", 3, 1000, "up"), object("shop", "second", 4, 1000, "up"), object("shop", "first", 5, 1000, "up"),
		object("ops", "large", 2, 1501, "up"), object("web", "large", 1, 1501, "up"),
	})
	check("shop/first", "ops/large", "shop/second"+full, discarded, large)
	l.DeleteObject(rule.Object{Namespace: "shop", Name: "first"})
	check("shop/second", "ops/large", discarded, large)
}
