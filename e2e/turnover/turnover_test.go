package turnover

import (
	"flag"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/rollcall-metrics/rollcall/pkg/report/problems"
)

var turnover = flag.Duration("turnover", time.Hour, "simulated time in which the 100 nodes are replaced; an hour takes about a minute")

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// Simulating two weeks would take hours, so most cases begin with that much history. Once every node has been replaced,
// placement has chosen the holder of each copy. The load of an agent does not depend on the number of nodes.
func TestFourHourNodesKeepTwoWeeks(t *testing.T) {
	const life = 4 * time.Hour
	for _, tt := range []struct {
		name     string
		shape    shape
		duration time.Duration
		slow     bool
	}{
		{"4 nodes", shape{4, life, retention}, life / 2, false},
		{"10 nodes from the installation", shape{10, life, 0}, 3 * life, true},
		{"20 nodes replaced twice", shape{20, life, retention}, 2 * life, true},
		{"100 nodes", shape{100, life, retention}, *turnover, true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			if tt.slow && testing.Short() {
				t.Skip("moves thousands of copies")
			}
			t.Parallel()
			simulate(t, tt.shape, func(c *cluster) { c.staysWhole(tt.duration) })
		})
	}
}

// staysWhole replaces nodes for some time, and checks after each that there is neither a loss nor a warning.
func (c *cluster) staysWhole(duration time.Duration) {
	for i := range int(duration / c.interval()) {
		c.replaceOldest()
		shortages, err := c.forecast.Shortages()
		c.must(err)
		_, bytes := c.fullest()
		if lost := c.lost(); lost > 0 || len(shortages) > 0 || bytes > budget {
			c.t.Fatalf("after %d replacements: %d nodes lost, shortages %+v, up to %d MiB on an agent", i+1, lost, shortages, bytes>>20)
		}
	}
	count, bytes := c.fullest()
	c.t.Logf("%d nodes in %d KiB of register; up to %d copies and %d MiB on an agent",
		len(c.inventory.View().Register.Nodes()), c.inventory.RegisterBytes()>>10, count, bytes>>20)
}

// Three nodes that live 15 minutes leave 4032 names in two weeks, but have places for two copies of only 1536.
func TestShortLivesAreReportedBeforeTheFirstLoss(t *testing.T) {
	warns := func(c *cluster) bool {
		shortages, err := c.forecast.Shortages()
		c.must(err)
		return len(shortages) == 1 && shortages[0].Limit == problems.CopiesCount
	}
	t.Run("warning on the second day", func(t *testing.T) {
		simulate(t, shape{nodes: 3, life: 15 * time.Minute, past: 32 * time.Hour}, func(c *cluster) {
			c.replaceOldest()
			if !warns(c) || c.lost() > 0 {
				c.t.Errorf("warning %t, %d nodes lost", warns(c), c.lost())
			}
		})
	})
	t.Run("loss after five days", func(t *testing.T) {
		if testing.Short() {
			t.Skip("moves thousands of copies")
		}
		simulate(t, shape{nodes: 3, life: 15 * time.Minute, past: 114 * time.Hour}, func(c *cluster) {
			replaced := 0
			for ; c.lost() == 0; replaced++ {
				if !warns(c) || replaced > 50 {
					c.t.Fatalf("after %d replacements: warning %t, and no loss", replaced, warns(c))
				}
				c.replaceOldest()
			}
			if replaced <= c.nodes {
				c.t.Errorf("history was lost after only %d replacements", replaced)
			}
		})
	})
}
