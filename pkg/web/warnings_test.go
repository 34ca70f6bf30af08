package web_test

import (
	"os"
	"regexp"
	"testing"

	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

// Prometheus' protocol has only the texts of warnings, so the page recognizes the one about a source by its words.
func TestPageRecognizesTheWarningAboutASource(t *testing.T) {
	covered := coverage.Coverage{Uncollected: []coverage.Absence{{Source: "cadvisor", Node: "b", To: 60, Why: "the source is off"}}}
	warning := covered.Sentences()[0]
	literal := regexp.MustCompile(`/([^/\n]*lacks series[^/\n]*)/`)
	for _, file := range []string{"page/collected.js", "page/querychart.js"} {
		script, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		found := literal.FindSubmatch(script)
		if found == nil {
			t.Fatalf("%s has no pattern for the warning", file)
		}
		if pattern := string(found[1]); !regexp.MustCompile(pattern).MatchString(warning) {
			t.Errorf("the pattern %s of %s does not match %q", pattern, file, warning)
		}
	}
}
