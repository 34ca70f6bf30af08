package search

import (
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

func TestOnlyAWholeResultGivesNotFound(t *testing.T) {
	const since, resolution = 1000, 15 * time.Second
	until := func(end int64) []coverage.Absence { return []coverage.Absence{{Node: "a", To: end}} }
	for name, tt := range map[string]struct {
		covered coverage.Coverage
		// onA and onB are the outcomes for the nodes a and b.
		onA, onB Outcome
	}{
		"whole":                    {coverage.Coverage{Expected: 2, Answered: 2}, NotFound, NotFound},
		"a missing node":           {coverage.Coverage{Expected: 2, Answered: 1, Missing: []coverage.Missing{{Node: "a"}}}, Unknown, NotFound},
		"a node without a name":    {coverage.Coverage{Expected: 2, Answered: 1}, Unknown, Unknown},
		"a late sample":            {coverage.Coverage{Behind: []coverage.Missing{{Node: "a", Age: resolution}}}, NotFound, NotFound},
		"a silent kubelet":         {coverage.Coverage{Behind: []coverage.Missing{{Node: "a", Age: 2 * time.Minute}}}, Unknown, NotFound},
		"a recent gap":             {coverage.Coverage{Gaps: []coverage.Missing{{Node: "a", GapEnd: since + 1}}}, Unknown, NotFound},
		"an earlier gap":           {coverage.Coverage{Gaps: []coverage.Missing{{Node: "a", GapEnd: since}}}, NotFound, NotFound},
		"a loss":                   {coverage.Coverage{Lost: until(since + 1)}, Unknown, NotFound},
		"an earlier loss":          {coverage.Coverage{Lost: until(since)}, NotFound, NotFound},
		"an unwatched kind":        {coverage.Coverage{Unwatched: []coverage.Absence{{Kind: "Pod", To: since + 1}}}, Unknown, Unknown},
		"a source that fails":      {coverage.Coverage{Uncollected: until(since + 1)}, Unknown, NotFound},
		"a source that has failed": {coverage.Coverage{Uncollected: until(since)}, NotFound, NotFound},
	} {
		gaps := GapsOf(&tt.covered, time.Unix(since, 0), resolution)
		if a, b := gaps.Outcome("a"), gaps.Outcome("b"); a != tt.onA || b != tt.onB {
			t.Errorf("%s: got the outcomes %d and %d, want %d and %d", name, a, b, tt.onA, tt.onB)
		}
	}
}
