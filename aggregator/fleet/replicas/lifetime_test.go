package replicas

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/copies/register"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query"
)

// createdAt returns an expected node whose current Node was created in a minute.
func createdAt(minute int64, entry register.Node) Node {
	w := world{entry: entry}
	n := w.node()
	n.ReadCreation(func(string) int64 { return origin + 60*minute })
	return n
}

func TestTimeBeforeTheCreation(t *testing.T) {
	for name, c := range map[string]struct {
		entry  register.Node
		stored period.Set
		// needed is that of the minutes 0 to 100, and existed concerns the minutes 60 to 70.
		needed  period.Set
		existed bool
	}{
		"no agent yet":                  {needed: minutes(80, 100)},
		"a disk has survived":           {stored: minutes(50, 100), needed: minutes(80, 100), existed: true},
		"a new agent without reports":   {entry: register.Node{Periods: minutes(81, open), Unreported: true}, needed: minutes(80, 100)},
		"an old agent without reports":  {entry: register.Node{Periods: minutes(75, open), Unreported: true}, needed: minutes(0, 100), existed: true},
		"a surviving agent":             {entry: register.Node{Periods: minutes(10, open), Listed: minutes(10, 50)}, needed: minutes(10, 100), existed: true},
		"a reused name":                 {entry: register.Node{Periods: minutes(10, 50), Listed: minutes(10, 50)}, needed: minutes(10, 50, 80, 100)},
		"a reused name with its agent":  {entry: register.Node{Periods: minutes(10, 50, 81, open), Listed: minutes(10, 50, 80, open)}, needed: minutes(10, 50, 81, 100)},
		"a Node that outlived its node": {entry: register.Node{Periods: minutes(10, 50), Listed: minutes(10, 65)}, needed: minutes(10, 50, 80, 100), existed: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := createdAt(80, c.entry)
				if c.stored != nil {
					n.Observe("n", c.stored)
				}
				if got := n.Needed(minutes(0, 100)[0]); !slices.Equal(got, c.needed) {
					t.Errorf("needed %v, want %v", got, c.needed)
				}
				if got := n.Existed(minutes(60, 70)[0]); got != c.existed {
					t.Errorf("existed before the creation: %t", got)
				}
				if !n.Existed(minutes(70, 90)[0]) {
					t.Error("it did not exist after the creation")
				}
			})
		})
	}
}

func TestCreationInTheFuture(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := createdAt(110, register.Node{})
		if !n.Existed(minutes(99, 101)[0]) {
			t.Error("an expected node does not exist now")
		}
	})
}

func TestGapBetweenTwoNodes(t *testing.T) {
	const slot = 15
	gap := func(from, to int64) []query.Gap {
		return []query.Gap{{From: origin + 60*from, To: origin + 60*to - slot}}
	}
	for name, c := range map[string]struct {
		listed period.Set
		want   []query.Gap
	}{
		"one Node":                  {minutes(10, open), gap(50, 80)},
		"two Nodes":                 {minutes(10, 50, 80, open), nil},
		"the first was down":        {minutes(10, 60, 80, open), nil},
		"the second started slowly": {minutes(10, 50, 77, open), nil},
		"the second began to fail":  {minutes(10, 50, 70, open), gap(70, 80)},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := createdAt(0, register.Node{Periods: minutes(10, 50, 80, open), Listed: c.listed})
				for _, reported := range [][]query.Gap{nil, gap(50, 80)} {
					if got := n.Gaps(minutes(0, 100)[0], slot*time.Second, reported); !slices.Equal(got, c.want) {
						t.Errorf("gaps %v, want %v", got, c.want)
					}
				}
			})
		})
	}
}
