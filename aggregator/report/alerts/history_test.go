package alerts

import (
	"testing"

	"github.com/rollcall-metrics/rollcall/pkg/period"
)

func TestTimeBeforeAllHistoryIsNotMissing(t *testing.T) {
	requested := period.Period{From: 1000, To: 9000}
	for _, tt := range []struct {
		name       string
		unrecorded period.Set
		oldest     int64
		// begins is 0 if the history must name no beginning.
		begins int64
		gaps   int
	}{
		{"a complete history", nil, 500, 0, 0},
		{"a new installation", period.Set{{From: 1000, To: 5060}}, 5000, 5060, 0},
		{"a later outage", period.Set{{From: 1000, To: 5060}, {From: 7000, To: 8000}}, 5000, 5060, 1},
		{"only an outage", period.Set{{From: 5000, To: 5100}}, 5000, 0, 1},
		{"samples long before the alerts", period.Set{{From: 1000, To: 5060}}, 2000, 0, 1},
		{"a request before the installation", period.Set{requested}, 20000, 20000, 0},
		{"no record of alerts at all", period.Set{requested}, 8950, 0, 1},
		{"unknown samples", period.Set{{From: 1000, To: 5060}}, 0, 0, 1},
	} {
		t.Run(tt.name, func(t *testing.T) {
			var h History
			for _, p := range tt.unrecorded {
				h.Unrecorded = append(h.Unrecorded, newPeriod(p))
			}
			h.findBeginning(requested, tt.oldest)
			if begins := max(0, h.Begins.Unix()); begins != tt.begins || len(h.Unrecorded) != tt.gaps {
				t.Errorf("it begins at %d and lacks %v, want %d and %d periods", begins, h.Unrecorded, tt.begins, tt.gaps)
			}
		})
	}
}
