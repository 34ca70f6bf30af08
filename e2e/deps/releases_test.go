package deps

import (
	"regexp"
	"strings"
	"testing"
)

// The manual, the manifests, --help and messages name releases. Only the changelog's table has their commits.
func TestNoCommitsAreNamed(t *testing.T) {
	// The hash in a pod's name follows a hyphen.
	hexWord := regexp.MustCompile(`(?:^|[^\w-])([0-9a-f]{7,12})\b`)
	rowOfRelease := regexp.MustCompile(`(?m)^\| \d+\.\d+ \| [0-9a-f]+ \| \d{4}-.*$`)
	check := func(path, text string) {
		for _, m := range hexWord.FindAllStringSubmatch(text, -1) {
			isHash := strings.ContainsAny(m[1], "abcdef") && strings.ContainsAny(m[1], "0123456789")
			if isHash && m[1] != "ed25519" {
				t.Errorf("%s names the commit %s; name its release instead", path, m[1])
			}
		}
	}
	walk(t, ".", ".md", func(path string) {
		text := readText(t, path)
		if strings.HasSuffix(path, "CHANGELOG.md") {
			text = rowOfRelease.ReplaceAllString(text, "")
		}
		check(path, text)
	})
	for _, ext := range []string{".yaml", ".txt", ".tpl"} {
		walk(t, "manifests", ext, func(path string) { check(path, readText(t, path)) })
	}
	for _, folder := range []string{"agent", "aggregator", "pkg"} {
		walk(t, folder, ".go", func(path string) {
			if strings.HasSuffix(path, "_test.go") || strings.Contains(path, "pkg/testing/") {
				return
			}
			definitions(t, path, func(text string, _ int) { check(path, text) })
		})
	}
}

// The manual's commands name the file that make release writes for the chart's version.
func TestNamedChartIsCurrent(t *testing.T) {
	version := regexp.MustCompile(`(?m)^version: (.*)$`).FindStringSubmatch(readText(t, "../../manifests/chart/Chart.yaml"))[1]
	chart := regexp.MustCompile(`dist/rollcall-([\d.]+)\.tgz`)
	for _, ext := range []string{".md", ".go"} {
		walk(t, ".", ext, func(path string) {
			for _, m := range chart.FindAllStringSubmatch(readText(t, path), -1) {
				if m[1] != version {
					t.Errorf("%s names %s, but the chart's version is %s", path, m[0], version)
				}
			}
		})
	}
}
