package simulated

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/e2e/harness/truth"
	"github.com/rollcall-metrics/rollcall/pkg/member/roster"
	"github.com/rollcall-metrics/rollcall/pkg/testing/testenv"
)

// The history of a dead node is there up to its last slot: while the node is down, after it is
// deleted, and for new aggregators. Its ring has a closed block and an open one.
func TestHistoryOutlivesItsNode(t *testing.T) {
	t.Parallel()
	withChurn(t, 4, 1, func(c *churn) {
		c.wait(17 * time.Minute)
		c.checkWhole()
		c.powerOff("node-2")
		c.check() // before gossip has noticed
		c.wait(2 * time.Minute)
		c.checkWhole("node-2")
		c.remove("node-2")
		c.checkWhole()
		c.wait(2 * time.Minute)
		c.checkWhole()
		c.restartAggregators()
		c.checkWhole()
	})
}

// fewQueries is for fleets of 100 nodes, whose results take long to check.
func fewQueries(c *churn) { c.queries = 1 }

func TestHistorySurvivesReplacingAllNodes(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		nodes, atOnce int
		warned        bool
	}{{2, 1, false}, {3, 1, false}, {3, 3, true}} {
		t.Run(fmt.Sprintf("%d of %d", tc.atOnce, tc.nodes), func(t *testing.T) {
			t.Parallel()
			withChurn(t, tc.nodes, 2, func(c *churn) { c.replaceAll(tc.atOnce, tc.warned) })
		})
	}
}

func TestHistorySurvivesReplacingAllNodes_Slow(t *testing.T) {
	testenv.Slow(t, "starts 200 agents")
	t.Parallel()
	withChurn(t, 100, 2, func(c *churn) { c.replaceAll(20, true) }, fewQueries)
}

// replaceAll replaces all nodes, and checks that the history stays whole. If warned is set, they are cordoned first.
func (c *churn) replaceAll(atOnce int, warned bool) {
	for old := range slices.Chunk(c.expected.Nodes(), atOnce) {
		c.grow(len(old))
		if warned {
			c.cordon(old...)
		}
		c.wait(repairWithin)
		c.destroy(old...)
		if !warned {
			c.wait(repairWithin)
			c.checkWhole()
		}
	}
	c.wait(repairWithin)
	c.checkWhole()
}

// Each new agent has an empty disk. Afterwards its node's history has a seam, which rates span.
func TestHistorySurvivesUpdatesInPlace(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct{ nodes, atOnce int }{{2, 1}, {20, 2}} {
		t.Run(fmt.Sprintf("%d of %d", tc.atOnce, tc.nodes), func(t *testing.T) {
			t.Parallel()
			withChurn(t, tc.nodes, 3, func(c *churn) {
				for nodes := range slices.Chunk(c.expected.Nodes(), tc.atOnce) {
					c.update(nodes...)
					c.wait(2 * time.Second) // the DaemonSet continues as soon as the agents are ready
				}
				c.checkWhole()
				c.wait(2 * time.Minute)
				c.checkWhole()

				// An agent has restored its node's history, so it needs no holder.
				c.destroy(c.expected.Nodes()[1:]...)
				c.wait(repairWithin)
				for _, s := range c.check() {
					if absent := s.Absent["node-1"]; len(absent) > 0 {
						c.t.Errorf("node-1 lacks its slots %v", absent)
					}
				}
			})
		})
	}
}

// The new agent samples the current slot again, so its first block overlaps the restored one.
func TestHistoryAfterACrashWithoutTheDisk(t *testing.T) {
	t.Parallel()
	withChurn(t, 3, 16, func(c *churn) {
		c.wait(17 * time.Minute)
		c.nodes["node-1"].restart(false)
		c.wait(repairWithin)
		c.checkWhole()
		c.destroy("node-1")
		c.wait(repairWithin)
		c.checkWhole()
	})
}

func TestHistorySurvivesScalingDown_Slow(t *testing.T) {
	testenv.Slow(t, "starts 100 agents")
	t.Parallel()
	withChurn(t, 100, 4, func(c *churn) {
		nodes := slices.Clone(c.expected.Nodes())
		c.random.Shuffle(len(nodes), func(i, j int) { nodes[i], nodes[j] = nodes[j], nodes[i] })
		c.cordon(nodes[5:]...)
		c.wait(time.Minute)
		c.destroy(nodes[5:]...)
		c.wait(repairWithin)
		c.checkWhole()
	}, fewQueries)
}

func TestHistorySurvivesAZone(t *testing.T) {
	t.Parallel()
	withChurn(t, 12, 5, func(c *churn) {
		for _, zone := range []string{"zone-0", "zone-1"} {
			var nodes []string
			for name, n := range c.listed.All() {
				if n.Zone == zone {
					nodes = append(nodes, name)
				}
			}
			slices.Sort(nodes)
			c.powerOff(nodes...)
			c.wait(90 * time.Second)
			c.checkWhole(nodes...)
			c.remove(nodes...)
			c.checkWhole()
		}
	})
}

func TestHistoryOfANameThatComesBack(t *testing.T) {
	t.Parallel()
	for _, pause := range []time.Duration{time.Second, 5 * time.Minute} {
		t.Run(fmt.Sprint("after ", pause), func(t *testing.T) {
			t.Parallel()
			withChurn(t, 4, 6, func(c *churn) {
				for range 2 {
					c.wait(2*time.Minute + 5*time.Second) // the slot has no sample yet
					c.destroy("node-1")
					c.wait(pause)
					c.boot("node-1", "zone-2")
					c.check()
					c.wait(repairWithin)
					c.checkWhole()
				}
				c.destroy("node-1")
				c.wait(repairWithin)
				c.checkWhole()
			})
		})
	}
}

// Each side has an aggregator, which repairs what it can reach. The nodes sample throughout.
func TestHistorySurvivesAPartition(t *testing.T) {
	t.Parallel()
	withChurn(t, 6, 7, func(c *churn) {
		sides := [][]string{{"node-1", "node-2"}, {"node-3", "node-4", "node-5", "node-6"}}
		c.partition(sides, true)
		c.wait(3 * time.Minute)
		for i, s := range c.check() {
			if len(s.Lost) > 0 || len(s.Missing) != len(sides[1-i]) {
				c.t.Errorf("aggregator %d reports %v, want missing %v", i, s, sides[1-i])
			}
		}
		c.partition(sides, false)
		c.wait(repairWithin)
		c.checkWhole()

		c.wait(45 * time.Minute) // surplus copies stay for 40 minutes
		for _, node := range c.expected.Nodes() {
			if holders := c.holders(node); len(holders) != 2 {
				c.t.Errorf("%s has the holders %v, want 2", node, holders)
			}
		}
		c.destroy(sides[0]...)
		c.wait(repairWithin)
		c.checkWhole()
	})
}

// partition separates two groups of nodes, each with one aggregator, or joins them again.
func (c *churn) partition(sides [][]string, cut bool) {
	c.log(fmt.Sprint("partition: ", cut), sides[0]...)
	each := func(do func(l *link, node string)) {
		for i, side := range sides {
			for _, other := range sides[1-i] {
				do(c.all[i].link, other)
				for _, name := range side {
					do(c.nodes[name].link, other)
				}
			}
		}
	}
	each(func(l *link, node string) { l.sever(node, cut) })
	c.wait(noticeAfter)
	state := roster.Alive
	if cut {
		state = roster.Dead
	}
	each(func(l *link, node string) { l.hear(node, state) })
}

// The register outlasts the node, its holders and all aggregators.
func TestLostHistoryIsNamed(t *testing.T) {
	t.Parallel()
	withChurn(t, 7, 8, func(c *churn) {
		c.wait(5 * time.Minute)
		c.checkWhole()
		died := time.Now().Unix()
		c.destroy(append(c.holders("node-1"), "node-1")...)
		c.wait(2 * time.Minute)
		for range 2 {
			for i, s := range c.check() {
				lost := slices.DeleteFunc(slices.Clone(s.Lost), func(l truth.Loss) bool { return l.Node != "node-1" })
				if len(s.Missing) > 0 || len(lost) != 1 || lost[0].From != c.epoch || lost[0].Why != "holders_gone" ||
					lost[0].To < died || lost[0].To > died+2*slotSeconds {
					c.t.Errorf("aggregator %d reports %v, want node-1 lost from %d to %d", i, s, c.epoch, died)
				}
			}
			c.restartAggregators()
		}
	})
}

// Without copies, the register still makes the loss known.
func TestLostHistoryWithoutCopies(t *testing.T) {
	t.Parallel()
	withChurn(t, 3, 9, func(c *churn) {
		c.wait(3 * time.Minute)
		c.destroy("node-1")
		c.update("node-2")
		c.wait(2 * time.Minute)
		c.restartAggregators()
		for i, s := range c.check() {
			if len(s.Lost) != 2 || len(s.Absent) != 2 || len(s.Missing) > 0 || s.Lost[0].Why != "no_copy" {
				c.t.Errorf("aggregator %d reports %v, want node-1 and node-2 lost", i, s)
			}
		}
	}, func(c *churn) { c.flags = []string{"--copies=0"} })
}

// The last node has no room for all history. It keeps the newest, and the rest is reported.
func TestLostHistoryForLackOfRoom(t *testing.T) {
	t.Parallel()
	const budget = 96 << 10 // bytes
	withChurn(t, 4, 15, func(c *churn) {
		c.wait(70 * time.Minute)
		c.cordon("node-2", "node-3", "node-4")
		c.wait(time.Minute)
		c.destroy("node-2", "node-3", "node-4")
		c.wait(repairWithin)
		c.checkLosses()
		for i, s := range c.check() {
			if len(s.Lost) == 0 || slices.ContainsFunc(s.Lost, func(l truth.Loss) bool { return l.Why != "no_room" || l.To > c.epoch+60*60 }) {
				c.t.Errorf("aggregator %d reports %v, want the oldest blocks lost for lack of room", i, s)
			}
		}
		var used int64
		for _, held := range c.report("node-1").Copies {
			used += held.Bytes
		}
		if used > budget {
			c.t.Errorf("the copies take %d bytes", used)
		}
	}, func(c *churn) { c.budget = budget })
}

// Released agents neither hold nor give history. Theirs is reported as lost with them.
func TestHistoryWithReleasedAgents(t *testing.T) {
	t.Parallel()
	withChurn(t, 5, 10, func(c *churn) {
		c.wait(2 * time.Minute)
		c.checkWhole()
		c.destroy("node-3")
		c.wait(repairWithin)
		c.checkWhole()

		c.terminate("node-2") // an update that keeps the disk
		c.nodes["node-2"].lacks = 0
		c.nodes["node-2"].start()
		c.wait(repairWithin)
		c.destroy("node-1", "node-2")
		c.wait(repairWithin)
		for i, s := range c.check() {
			if len(s.Lost) != 1 || s.Lost[0].Node != "node-1" || len(s.Missing) > 0 {
				c.t.Errorf("aggregator %d reports %v, want node-1 lost", i, s)
			}
		}
	}, func(c *churn) { c.released = []string{"node-1", "node-2"} })
}
