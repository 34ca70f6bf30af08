package simulated

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/period"
)

// After random deaths, joins, restarts and full disks, every result about the past equals the
// truth or reports what it lacks. In the end, only what no agent has is reported as lost.
func TestHistoryIsTrueOrReported(t *testing.T) { withFirstSeeds(t, testHistoryIsTrueOrReported) }

func TestHistoryIsTrueOrReported_Slow(t *testing.T) { withMoreSeeds(t, testHistoryIsTrueOrReported) }

func testHistoryIsTrueOrReported(t *testing.T, seed uint64) {
	withChurn(t, 5, seed, func(c *churn) {
		c.queries = 1
		c.wait(time.Duration(c.random.IntN(15)) * time.Minute) // so that blocks end at any event
		compared := 0
		for range 12 {
			c.wait(time.Duration(c.random.IntN(15)) * time.Second) // at any time within a slot
			for range 1 + c.random.IntN(4)/3 {
				c.disturb()
			}
			disturbed := time.Now()
			c.wait(time.Duration(1+c.random.IntN(90)) * time.Second)
			c.check()
			compared += c.compareCachedAfter(disturbed)
		}
		if compared == 0 {
			c.t.Error("no cached result was compared")
		}
		for _, name := range c.expected.Nodes() {
			c.nodes[name].full.Store(false)
			if c.nodes[name].agent == nil {
				c.remove(name)
			}
		}
		c.wait(3 * time.Minute)
		c.checkLosses()
		c.requireSharedRequests()
	}, func(c *churn) { c.actLargeFor(seed) })
}

// disturb causes one random event. At least two agents remain.
func (c *churn) disturb() {
	var up, down []string
	for _, name := range c.expected.Nodes() {
		if c.nodes[name].agent != nil {
			up = append(up, name)
		} else {
			down = append(down, name)
		}
	}
	c.random.Shuffle(len(up), func(i, j int) { up[i], up[j] = up[j], up[i] })
	n, some := c.nodes[up[0]], up[:min(1+c.random.IntN(3), len(up)-2)]
	switch event := c.random.IntN(11); {
	case event == 0 || len(some) == 0:
		c.grow(1 + c.random.IntN(3))
	case event == 1:
		c.destroy(some...)
	case event == 2:
		c.powerOff(some...)
	case event <= 4 && len(down) > 0:
		keep := event == 3
		c.log(fmt.Sprint("power on, with its disk: ", keep), down[0])
		n = c.nodes[down[0]]
		n.at = c.newAddress()
		n.restart(keep)
	case event <= 5:
		keep := c.random.IntN(2) == 0
		c.log(fmt.Sprint("crash, and keep the disk: ", keep), n.name)
		n.restart(keep)
	case event == 6:
		c.update(some...)
	case event == 7:
		c.restartAggregators()
	case event == 8:
		c.log("restart one aggregator")
		c.all[c.random.IntN(len(c.all))].restart()
	case event == 9:
		c.log("fill the disk", n.name)
		n.full.Store(true)
	default:
		c.remove(down...)
	}
}

// checkLosses is check for a fleet in which all agents are reachable. No node may be missing, and
// no agent may have a period that is reported as lost.
func (c *churn) checkLosses() {
	c.t.Helper()
	surveys, stored := c.check(), map[string]period.Set{}
	for _, name := range c.expected.Nodes() {
		report := c.report(name)
		stored[name] = stored[name].Union(report.Ring.Periods)
		for _, held := range report.Copies {
			stored[held.Node] = stored[held.Node].Union(held.Periods)
		}
	}
	for i, s := range surveys {
		if len(s.Missing) > 0 || !slices.Equal(s.Lost, surveys[0].Lost) {
			c.t.Errorf("aggregator %d reports %v, and aggregator 0 reports %v", i, s, surveys[0])
		}
		for _, l := range s.Lost {
			if there := stored[l.Node].Within(period.Period{From: l.From, To: l.To}); len(there) > 0 {
				c.t.Errorf("aggregator %d reports %v as lost, but agents have %v", i, l, there)
			}
		}
	}
}
