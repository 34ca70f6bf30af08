package alert

import (
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

func TestSourceStaysOffAfterANodeHasLeft(t *testing.T) {
	uncollected := []coverage.Absence{{Node: "a", Source: "cadvisor", From: 100, To: 1000}, {Node: "b", Source: "cadvisor", From: 100, To: 500}}
	for name, c := range map[string]struct {
		covered coverage.Coverage
		want    int
	}{
		"b has left":          {coverage.Coverage{Answered: 2, FromCopies: 1}, 1},
		"b has turned it on":  {coverage.Coverage{Answered: 2}, 0},
		"a third node has it": {coverage.Coverage{Answered: 3, FromCopies: 2}, 0},
	} {
		c.covered.Uncollected = uncollected
		if got := sourcesOff(&c.covered, time.Unix(1000, 0)); len(got) != c.want {
			t.Errorf("%s: got %v, want %d sources", name, got, c.want)
		}
	}
}
