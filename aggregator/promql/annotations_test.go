package promql

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"testing"

	"github.com/prometheus/prometheus/promql/parser/posrange"
	"github.com/prometheus/prometheus/util/annotations"
)

func TestTexts(t *testing.T) {
	var all annotations.Annotations
	at := posrange.PositionRange{Start: 2, End: 3}
	for i := range 50 {
		all.Add(annotations.NewBadBucketLabelWarning("", fmt.Sprintf("x%02d", i), at))
		all.Add(annotations.NewPossibleNonCounterInfo(fmt.Sprintf("m%02d", i), at))
	}
	all.Add(annotations.NewInvalidQuantileWarning(2, at))
	all.Add(ErrTruncated)
	all.Add(beforeHistory(0))
	warnOfMissing(&all, []string{"the nodes are down", "a source is off"})

	warnings, infos := Texts(all, "a + b")
	wantWarnings := []string{
		"PromQL warning: the nodes are down",
		"PromQL warning: a source is off",
		`PromQL warning: bucket label "le" is missing or has a malformed value of "x00" (1:3), and 49 more of this kind`,
		"PromQL warning: quantile value should be between 0 and 1, got 2 (1:3)",
		"results truncated due to limit",
	}
	if !slices.Equal(warnings, wantWarnings) {
		t.Errorf("warnings %q, want %q", warnings, wantWarnings)
	}
	wantInfos := []string{
		`PromQL info: metric might not be a counter, name does not end in _total/_sum/_count/_bucket: "m00" (1:3), and 49 more of this kind`,
		"PromQL info: the query reaches before the history, which begins at 1970-01-01T00:00:00Z; earlier data may be missing",
	}
	if !slices.Equal(infos, wantInfos) {
		t.Errorf("infos %q, want %q", infos, wantInfos)
	}
}

// Prometheus' protocol has only the texts of infos, so the page finds the start of the history by its words.
func TestPageRecognizesTheStartOfTheHistory(t *testing.T) {
	script, err := os.ReadFile("../../pkg/web/page/queryrun.js")
	if err != nil {
		t.Fatal(err)
	}
	literal := regexp.MustCompile(`const beforeHistory = /(.+)/;`).FindSubmatch(script)
	if literal == nil {
		t.Fatal("the page has no pattern for the info")
	}
	info := beforeHistory(0).Error()
	found := regexp.MustCompile(string(literal[1])).FindStringSubmatch(info)
	if len(found) != 2 || found[1] != "1970-01-01T00:00:00Z" {
		t.Errorf("the pattern %s finds %q in %q", literal[1], found, info)
	}
}
