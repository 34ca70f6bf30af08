package rule_test

import (
	"bytes"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/rollcall-metrics/rollcall/aggregator/alert/rule"
)

func TestFilesOfDirectory(t *testing.T) {
	const (
		loaded, named, failed, ignored = "loaded", "named", "failed", ""
		// configMap has a rule file in its data.
		configMap = "kind: ConfigMap\nmetadata: {name: a}\ndata:\n  a.yaml: |\n    groups: [{name: g, rules: [{alert: B, expr: up}]}]\n"
		// panels is a dashboard whose fields resemble a rule's.
		panels = `{"panels": [{"alert": null, "expr": "up"}, {"alert": true, "record": false, "expr": "up"}]}`
	)
	rules := file("A")
	for name, c := range map[string]struct{ content, want string }{
		"node.alerts":         {rules, loaded},
		"kube-1.30":           {rules, loaded},
		"readme.yaml":         {rules, loaded},
		"a.yaml.rules":        {rules, loaded},
		"typo.alerts":         {"# ours\n" + rules + "    fro: 5m\n", failed},
		"typo.yaml":           {strings.Replace(rules, "groups", "Groups", 1), failed},
		"unmarked.yaml":       {strings.Join(strings.Split(rules, ""), "\x00"), failed},
		"configmap.yaml":      {configMap, failed},
		"mixed.yaml":          {rules + "---\n" + configMap, loaded + failed},
		"a.yaml.bak":          {rules, named},
		"a.yml.2026-01-01":    {rules, named},
		"a.yaml~":             {rules, named},
		"#a.yaml#":            {rules, named},
		".a.yaml":             {rules, named},
		"a.alerts.orig":       {rules, named},
		"node.rules.1":        {rules, named},
		"node.rules.20260101": {rules, named},
		"node.rules-old":      {rules, named},
		"node.rules.dist":     {rules, named},
		"a.template":          {rules, named},
		"a.gotmpl":            {rules, named},
		"a.jinja":             {rules, named},
		"a.in":                {rules, named},
		"node.rules.yaml":     {rules, loaded},
		"node.rules.TXT":      {rules, loaded},
		"node.rules.alerts":   {rules, loaded},
		"a.yaml.bak.txt":      {rules, named},
		"a.yaml.gz":           {"\x1f\x8b\x08\x00", named},
		"v1.rules":            {"# nodes: down\nALERT Down\n  IF up == 0\n", named},
		"gzip.yaml":           {"\x1f\x8b\x08\x00: \xff", named},
		"lfs.rules":           {"version https://git-lfs.github.com/spec/v1\noid sha256:4d7a\nsize 12\n", named},
		"vault.yml":           {"$ANSIBLE_VAULT;1.1;AES256\n6162\n", named},
		"sops.yaml":           {`{"data": "ENC[AES256_GCM,data:YQ==]", "sops": {}}`, named},
		"panels.json":         {panels, ignored},
		"panels.yaml":         {"kind: ConfigMap\ndata:\n  a.json: '" + panels + "'", ignored},
		"grafana.yaml":        {"kind: Dashboard\nspec: " + panels, ignored},
		"README.md":           {"# Example\n\n" + rules, named},
		"install.sh":          {"cat <<EOF\n" + rules + "EOF\n", named},
		"README":              {"Rules of the shop: see a.yaml.", ignored},
		"LICENSE":             {"Do as you like.", ignored},
		"logo.png":            {"\x89PNG\x00", ignored},
		"kustomization.yaml":  {"resources: [a.yaml]", ignored},
		"Chart.yaml":          {"name: shop", ignored},
		"service.yaml":        {"kind: Service", ignored},
		"dashboard.json":      {`{"panels": [{"alert": {}, "targets": [{"expr": "up"}]}]}`, ignored},
		"crd.yaml":            {"kind: CustomResourceDefinition\nspec: {alert: {type: string}, expr: {type: string}}", ignored},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			must(t, os.WriteFile(filepath.Join(dir, name), []byte(c.content), 0o600))
			var log bytes.Buffer
			l := rule.NewLoader(rule.Config{Paths: []string{dir}}, slog.New(slog.NewTextHandler(&log, nil)))
			got := ignored
			if len(l.Groups()) > 0 {
				got += loaded
			}
			if len(l.Errors()) > 0 {
				got += failed
			} else if log.Len() > 0 {
				got += named
			}
			if got != c.want || got != failed && !l.Complete() {
				t.Errorf("the file is %q, want %q; complete: %t; log: %s", got, c.want, l.Complete(), &log)
			}
		})
	}
}

func TestHiddenFilesAreBounded(t *testing.T) {
	dir := t.TempDir()
	for i := range 150 {
		must(t, os.WriteFile(filepath.Join(dir, fmt.Sprintf(".%d", i)), nil, 0o600))
	}
	visible := filepath.Join(dir, "a.yaml")
	must(t, os.WriteFile(visible, nil, 0o600))
	names, err := rule.List(dir)
	must(t, err)
	if len(names) != 101 || names[100] != visible {
		t.Errorf("got %q, want 100 hidden files and a.yaml", names)
	}
}

func TestNamedFileIsNeverSkipped(t *testing.T) {
	t.Chdir(t.TempDir())
	must(t, os.WriteFile("a.yaml.bak", []byte(file("A")), 0o600))
	must(t, os.WriteFile("service.yaml", []byte("kind: Service"), 0o600))
	l := rule.NewLoader(rule.Config{Paths: []string{".", "./a.yaml.bak", "service.yaml"}}, slog.New(slog.DiscardHandler))
	expect(t, l, "a.yaml.bak[]A", "service.yaml[]stale=false", false)
}
