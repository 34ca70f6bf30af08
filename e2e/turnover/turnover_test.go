package turnover

import (
	"flag"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/rollcall-metrics/rollcall/pkg/report/problems"
	"github.com/rollcall-metrics/rollcall/pkg/testing/testenv"
)

var turnover = flag.Duration("turnover", time.Hour, "simulated time in which the 100 nodes are replaced; an hour takes about a minute")

const fourHours = 4 * time.Hour

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// Simulating two weeks would take hours, so most cases begin with that much history. Once every node has been replaced,
// placement has chosen the holder of each copy. The load of an agent does not depend on the number of nodes.
func TestFourHourNodesKeepTwoWeeks(t *testing.T) {
	simulate(t, shape{4, fourHours, retention}, func(c *cluster) { c.staysWhole(fourHours / 2) })
}

func TestFourHourNodesKeepTwoWeeks_Slow(t *testing.T) {
	testenv.Slow(t, "moves thousands of copies")
	for name, tt := range map[string]struct {
		shape    shape
		duration time.Duration
	}{
		"10 nodes from the installation": {shape{10, fourHours, 0}, 3 * fourHours},
		"20 nodes replaced twice":        {shape{20, fourHours, retention}, 2 * fourHours},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			simulate(t, tt.shape, func(c *cluster) { c.staysWhole(tt.duration) })
		})
	}
}

func TestFourHourNodesKeepTwoWeeks_Release(t *testing.T) {
	testenv.Slow(t, "moves the copies of 100 nodes")
	simulate(t, shape{100, fourHours, retention}, func(c *cluster) { c.staysWhole(*turnover) })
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

// warnsOfCount reports whether the forecast's only shortage is the number of copies.
func (c *cluster) warnsOfCount() bool {
	shortages, err := c.forecast.Shortages()
	c.must(err)
	return len(shortages) == 1 && shortages[0].Limit == problems.CopiesCount
}

// Three nodes that live 15 minutes leave 4032 names in two weeks, but have places for two copies of only 1536.
func TestShortLivesAreReportedOnTheSecondDay(t *testing.T) {
	simulate(t, shape{nodes: 3, life: 15 * time.Minute, past: 32 * time.Hour}, func(c *cluster) {
		c.replaceOldest()
		if !c.warnsOfCount() || c.lost() > 0 {
			c.t.Errorf("warning %t, %d nodes lost", c.warnsOfCount(), c.lost())
		}
	})
}

// The same nodes lose history after five days.
func TestShortLivesAreReportedBeforeTheFirstLoss_Slow(t *testing.T) {
	testenv.Slow(t, "moves thousands of copies")
	simulate(t, shape{nodes: 3, life: 15 * time.Minute, past: 114 * time.Hour}, func(c *cluster) {
		replaced := 0
		for ; c.lost() == 0; replaced++ {
			if !c.warnsOfCount() || replaced > 50 {
				c.t.Fatalf("after %d replacements: warning %t, and no loss", replaced, c.warnsOfCount())
			}
			c.replaceOldest()
		}
		if replaced <= c.nodes {
			c.t.Errorf("history was lost after only %d replacements", replaced)
		}
	})
}
