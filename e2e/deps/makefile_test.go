package deps

import (
	"regexp"
	"strings"
	"testing"
)

// Each test that the Makefile or .ci/tests.mk names exists. Otherwise go test -run would pass without running it.
func TestListedTestsExist(t *testing.T) {
	var (
		declaration = regexp.MustCompile(`(?m)^func (Test\w+)\(`)
		mention     = regexp.MustCompile(`\bTest[A-Z(]\w*`)
		// The targets of such a rule are other names for the test after the colon.
		aliases = regexp.MustCompile(`(?m)^(Test[\w ]+): Test\w+$`)
	)
	known := map[string]bool{
		"TestReference": true, // a prefix, by which make reference selects tests
	}
	for _, folder := range []string{"agent", "aggregator", "pkg", "e2e", "manifests"} {
		walk(t, folder, ".go", func(path string) {
			if !strings.HasSuffix(path, "_test.go") {
				return
			}
			for _, m := range declaration.FindAllStringSubmatch(readText(t, path), -1) {
				known[m[1]] = true
			}
		})
	}
	text := readText(t, "../../Makefile") + readText(t, "../../.ci/tests.mk")
	for _, m := range aliases.FindAllStringSubmatch(text, -1) {
		for _, alias := range mention.FindAllString(m[1], -1) {
			known[alias] = true
		}
	}
	names := mention.FindAllString(text, -1)
	if len(names) < 30 {
		t.Errorf("only %d names of tests found", len(names))
	}
	for _, name := range names {
		if !known[name] {
			t.Errorf("the Makefile or .ci/tests.mk names %s, but there is no such test", name)
		}
	}
}
