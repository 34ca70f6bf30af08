package coverage

import "testing"

func TestWholeAndItsExceptions(t *testing.T) {
	type verdicts struct{ whole, exceptSampleGaps, allResponded, final, finalExceptGaps bool }
	node := []Missing{{Node: "a", Outcome: NoSamples}}
	absence := []Absence{{Node: "a", From: 1, To: 2}}
	for name, tt := range map[string]struct {
		coverage Coverage
		want     verdicts
	}{
		"nothing is lacking": {Coverage{KnownSince: 1, LeftOut: []string{"nodes"}}, verdicts{true, true, true, true, true}},
		"provisional":        {Coverage{Provisional: true}, verdicts{true, true, true, false, false}},
		"a gap":              {Coverage{Gaps: node}, verdicts{false, true, true, false, true}},
		"behind":             {Coverage{Behind: node}, verdicts{false, true, true, false, false}},
		"lost":               {Coverage{Lost: absence}, verdicts{false, false, true, true, true}},
		"unwatched":          {Coverage{Unwatched: absence}, verdicts{false, false, true, true, true}},
		"uncollected":        {Coverage{Uncollected: absence}, verdicts{false, false, true, true, true}},
		"missing":            {Coverage{Expected: 1, Missing: node}, verdicts{}},
	} {
		t.Run(name, func(t *testing.T) {
			var sum Coverage
			sum.Add(&tt.coverage)
			hidden := tt.coverage
			hidden.HideNodes()
			var union Union
			union.Add(&hidden)
			union.Add(new(Coverage))
			for form, c := range map[string]Coverage{"alone": tt.coverage, "added": sum, "hidden": hidden, "united": union.Coverage()} {
				got := verdicts{c.Whole(), c.WholeExceptSampleGaps(), c.AllResponded(), c.Final(), c.FinalExceptGaps()}
				if got != tt.want {
					t.Errorf("%s: got %+v, want %+v", form, got, tt.want)
				}
			}
		})
	}
}
