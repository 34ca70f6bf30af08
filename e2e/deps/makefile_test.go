package deps

import (
	"path/filepath"
	"regexp"
	"slices"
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
	folders := map[string][]string{} // by the name of a test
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
				folders[m[1]] = append(folders[m[1]], filepath.Dir(path))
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

	// These lists run in one package. A test of the same name in another package does not count.
	for folder, lists := range map[string][]string{
		"agent/remotewrite": {"REMOTE_WRITE"},
		"e2e/cluster":       {"CLUSTER_TESTS", "RARE_CLUSTER_TESTS", "UPDATE_TESTS"},
		"e2e/fleet":         {"UNRACED"},
		"e2e/simulated":     {"MAIN_JOB", "RACING"},
	} {
		for _, list := range lists {
			for _, name := range wordsOfVariable(t, text, list) {
				if !slices.Contains(folders[name], filepath.Join("..", "..", folder)) {
					t.Errorf("%s names %s, but %s has no such test", list, name, folder)
				}
			}
		}
	}
}

// wordsOfVariable returns the words that a makefile assigns to a variable with :=.
func wordsOfVariable(t *testing.T, makefile, variable string) []string {
	t.Helper()
	joined := strings.ReplaceAll(makefile, "\\\n", " ")
	m := regexp.MustCompile(`(?m)^` + variable + ` *:= (.+)$`).FindStringSubmatch(joined)
	if m == nil {
		t.Fatalf("the variable %s is not assigned", variable)
	}
	return strings.Fields(m[1])
}
