package inventory

import (
	"slices"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/copies"
	"github.com/rollcall-metrics/rollcall/pkg/period"
)

func TestBlocksSinceAReportAreAssumed(t *testing.T) {
	for name, c := range map[string]struct{ reported, want period.Set }{
		"some blocks": {set(0, 100, 200, 900), set(0, 100, 200, forever)},
		"none":        {nil, set(1000-firstBlock, forever)},
	} {
		kinds := Kinds{Known: true, Series: copies.Stored{Periods: c.reported}}
		own := Agent{At: time.Unix(epoch+1000, 0), Started: epoch, Kinds: kinds}
		follower, other := Copy{Reported: set(0, 1000), Following: true, Kinds: kinds}, Copy{Kinds: kinds}
		got := []period.Set{own.Has(copies.Series), follower.Has(copies.Series), other.Has(copies.Series)}
		if !slices.EqualFunc(got, []period.Set{c.want, c.want, c.reported}, slices.Equal) {
			t.Errorf("%s: the agent, a follower and another holder have %v", name, got)
		}
	}
}
