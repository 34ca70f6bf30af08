package fleet

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/testing/labelledtest"
)

// The return of a holder does not change the revision.
func TestCachedCoverageRejectsOutdatedLosses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHolding(t, nil)
		op := labelledtest.OfSummary("node_memory_working_set_bytes", (h.hour.From+600)*1000)
		lost := []coverage.Absence{{Node: "x", From: h.hour.From, To: h.hour.To, Why: coverage.NoCopy}}
		for name, tt := range map[string]struct {
			holders []string
			cached  []coverage.Absence
			valid   bool
		}{
			"still held": {[]string{"a"}, nil, true},
			"still lost": {nil, lost, true},
			"newly lost": {nil, nil, false},
			"restored":   {[]string{"a"}, lost, false},
		} {
			h.hold(map[string][]string{"x": tt.holders})
			c, err := h.Scoped(anonymous).CachedCoverage(t.Context(), op, coverage.Holes{Lost: tt.cached}, time.Minute)
			if err != nil || (c != nil) != tt.valid {
				t.Errorf("%s: got %+v, %v", name, c, err)
			}
		}
		if len(h.requests) > 0 {
			t.Errorf("agents got the requests %q", h.requests)
		}
	})
}
