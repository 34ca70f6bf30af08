package state

import (
	"math"
	"slices"
	"testing"

	"github.com/rollcall-metrics/rollcall/pkg/period"
)

func TestAlertKeepsThePastOfEarlierVersions(t *testing.T) {
	open := period.Period{From: 60, To: math.MaxInt64}
	ended := period.Period{From: 60, To: 600}
	h := History{Versions: []Version{
		{At: 90, Object: &Object{Alert: &Alert{Active: open, Silenced: period.Of(open)}}},
		{At: 300, Object: &Object{Alert: &Alert{Active: ended}}},
		{At: 630},
	}}
	if got := h.Alert(); got.Active != ended || !slices.Equal(got.Silenced, period.Set{{From: 60, To: 300}}) {
		t.Errorf("got %+v", got)
	}
}
