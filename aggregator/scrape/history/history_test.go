package history

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/scrape/discovery"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/state"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

// A cluster has one node, and all collaborators of its history.
type cluster struct {
	history      *History
	epoch        int64
	wanted       []discovery.Wanted
	agent, watch error
	undelivered  bool
	ready        state.Condition
	log          map[state.Ref]*state.History
	// watched is the time for which earlier aggregators have kept the log.
	watched period.Set
	// sighting describes any pod. The agent has reported sightings at the time sighted.
	sighting  discovery.Sighting
	sightings targets.Sightings
	sighted   time.Time
	// agentsAreSteady is set if no change of an agent is signalled. checks counts the checks of node-1's agent.
	agentsAreSteady bool
	checks          int
}

func withCluster(t *testing.T, test func(*cluster)) {
	t.Helper()
	synctest.Test(t, func(*testing.T) {
		c := &cluster{epoch: time.Now().Unix(), log: map[state.Ref]*state.History{}, ready: state.Condition{Type: "Ready", Status: "True"}}
		c.history = New(Config{
			Discovery: c, Objects: c, Log: c, Agent: c.checkAgent, Undelivered: func(string) bool { return c.undelivered },
			Sightings: c.takeSightings, Restoring: func() bool { return false },
			WatchAgents: func() func() bool { return func() bool { return !c.agentsAreSteady } },
		})
		test(c)
	})
}

func (c *cluster) checkAgent(node string) error {
	if node != AnyNode {
		c.checks++
	}
	return c.agent
}

func (c *cluster) Sighting(string, string) (discovery.Sighting, bool) {
	return c.sighting, !c.sighting.First.IsZero()
}

func (c *cluster) takeSightings(node string) (all targets.Sightings, _ time.Time) {
	if node != AnyNode {
		all = c.sightings
	}
	return all, c.sighted
}

func (c *cluster) IsCurrent() bool                    { return c.watch == nil }
func (c *cluster) Settled() bool                      { return true }
func (c *cluster) Revision(string) discovery.Revision { return discovery.Revision{} }
func (c *cluster) AssignedTo(string) string           { return discovery.NoNode }
func (c *cluster) Nodes() []string                    { return []string{"node-1"} }

func (c *cluster) Wanted(node string) []discovery.Wanted {
	if node == discovery.NoNode {
		return nil
	}
	return c.wanted
}

func (c *cluster) Current(state.Kind, string, string) (state.Ref, *state.Object, bool) {
	return state.Ref{}, &state.Object{Created: c.epoch, Node: &state.Node{Conditions: []state.Condition{c.ready}}}, true
}

func (c *cluster) Begin(all map[state.Ref]*state.Object) {
	for ref, o := range all {
		c.Set(ref, o)
	}
}

func (c *cluster) Set(ref state.Ref, o *state.Object) {
	if c.log[ref] == nil {
		c.log[ref] = &state.History{Ref: ref}
	}
	c.log[ref].Versions = append(c.log[ref].Versions, state.Version{At: time.Now().Unix(), Object: o})
}

func (c *cluster) Read(*state.Filter) (log state.Log) {
	log.Watched = c.watched
	for _, ref := range slices.SortedFunc(maps.Keys(c.log), state.Ref.Compare) {
		log.Histories = append(log.Histories, *c.log[ref])
	}
	return log
}

// runs sets the node's pods. Each has one target, with a refusal that may be empty.
func (c *cluster) runs(refusal string, pods ...string) {
	c.wanted = nil
	for _, pod := range pods {
		outline := targets.Outline{Labels: labels.FromStrings("job", "web", "namespace", "shop", "pod", pod, "instance", pod), Fixed: targets.FixedAll}
		c.wanted = append(c.wanted, discovery.Wanted{Outline: outline, Namespace: "shop", Interval: 30 * time.Second, Refusal: refusal})
	}
	for _, n := range c.history.nodes {
		n.listed = false // as after a new revision
	}
}

// until updates the history once a second.
func (c *cluster) until(second int64) {
	for time.Now().Unix() < c.epoch+second {
		c.history.update(time.Now().Unix())
		time.Sleep(time.Second)
	}
}

func (c *cluster) format(p period.Period) string {
	if p.To == forever {
		return fmt.Sprintf("%d-", p.From-c.epoch)
	}
	return fmt.Sprintf("%d-%d", p.From-c.epoch, p.To-c.epoch)
}

// records describes the whole log.
func (c *cluster) records() (all []string) {
	records := c.history.Read(period.Period{To: forever})
	for _, p := range records.Down["node-1"] {
		all = append(all, "down "+c.format(p))
	}
	for _, t := range slices.Concat(records.Targets["node-1"], records.Targets[""]) {
		all = append(all, fmt.Sprintf("%s %s %s", t.Labels.Get("pod"), c.format(t.Period), t.Why))
	}
	return all
}

func TestRecords(t *testing.T) {
	noAgent := errors.New("no agent")
	for name, c := range map[string]struct {
		events func(*cluster)
		want   []string
	}{
		"a restart of the agent": {events: func(c *cluster) {
			c.agent = noAgent
			c.until(120)
			c.agent = nil
		}},
		"an agent that is down": {
			func(c *cluster) {
				c.agent = noAgent
				c.until(200)
				c.runs("", "web-1")
				c.until(300)
				c.agent = nil
			},
			[]string{"web-0 10-200 no agent", "web-1 200-300 no agent"},
		},
		"a pod that is deleted soon after its node has stopped": {
			func(c *cluster) {
				c.agent = noAgent
				c.until(120)
				c.runs("")
			},
			[]string{"web-0 10-120 no agent"},
		},
		"a refusal": {
			func(c *cluster) {
				c.runs("no Secret", "web-0")
				c.until(200)
				c.runs("", "web-0")
			},
			[]string{"web-0 70-200 no Secret"}, // It is due 30 s later.
		},
		"a new target whose Secret is being read": {events: func(c *cluster) {
			c.runs("unread", "web-1")
			c.until(102)
			c.runs("", "web-1")
		}},
		"a node that is down": {
			func(c *cluster) { c.ready = state.Condition{Type: "Ready", Status: "Unknown", Since: c.epoch + 99} },
			[]string{"down 99-", "web-0 10- "},
		},
		"a new aggregator, just after a target has begun": {
			func(c *cluster) {
				c.ready = state.Condition{Type: "Ready", Status: "Unknown", Since: c.epoch + 99}
				c.runs("", "web-1")
				c.until(105)
				c.history = New(c.history.cfg)
			},
			[]string{"down 99-", "web-1 100- ", "web-1 100- "},
		},
		"a node that has never been ready": {events: func(c *cluster) { c.ready = state.Condition{Type: "Ready", Status: "False", Since: c.epoch} }},
	} {
		t.Run(name, func(t *testing.T) {
			withCluster(t, func(cluster *cluster) {
				cluster.until(10)
				cluster.runs("", "web-0")
				cluster.until(100)
				c.events(cluster)
				cluster.until(400)
				if got := cluster.records(); !slices.Equal(got, c.want) {
					t.Errorf("got %q, want %q", got, c.want)
				}
			})
		})
	}
}

func TestChangesAreLoggedOnlyNearAPause(t *testing.T) {
	withCluster(t, func(c *cluster) {
		c.until(10)
		c.runs("", "early")
		c.until(100)
		c.runs("", "web-0")
		c.until(200)
		c.runs("", "web-0", "web-1")
		c.until(220)
		c.agent = errors.New("no agent")
		c.until(225)
		c.runs("", "web-1")
		c.until(230)
		c.agent = nil
		c.until(240)
		c.runs("", "web-1", "web-2")
		c.until(400)
		c.runs("")
		c.until(500)
		var got []string
		for _, change := range c.history.Read(period.Period{To: forever}).Changes["node-1"] {
			got = append(got, fmt.Sprint(change.At-c.epoch, change.Removed))
		}
		if want := []string{"10 false", "200 false", "225 true", "240 false"}; !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}

func TestChangesOfANamespaceAreLimited(t *testing.T) {
	withCluster(t, func(c *cluster) {
		c.until(1)
		c.agent = errors.New("no agent")
		for second := range int64(maxChanges) {
			c.runs("", fmt.Sprint("web-", second))
			c.until(2 + second)
		}
		if got := len(c.history.Read(period.Period{To: forever}).Changes["node-1"]); got != maxChanges {
			t.Errorf("got %d changes, want %d", got, maxChanges)
		}
	})
}

func TestRecordsOfANamespaceAreLimited(t *testing.T) {
	withCluster(t, func(c *cluster) {
		var pods []string
		for i := range maxRecords + 10 {
			pods = append(pods, fmt.Sprint("web-", i))
		}
		c.runs("no Secret", pods...)
		c.until(10)
		c.runs("", pods...)
		c.until(20)
		got := c.records()
		if want := " 0-10 " + whyTooMany; len(got) != maxRecords+1 || got[maxRecords] != want {
			t.Errorf("got %d records, the last %q; want %d and %q", len(got), got[len(got)-1], maxRecords+1, want)
		}
	})
}

func TestRemovedTargetsAreRememberedForAWhile(t *testing.T) {
	withCluster(t, func(c *cluster) {
		c.runs("", "web-0")
		c.until(100)
		c.runs("")
		c.until(100 + recentFor)
		if all, known := c.history.Recent("node-1"); len(all) != 1 || c.format(known) != "100-" {
			t.Errorf("got %v, known %s", all, c.format(known))
		}
		c.until(102 + recentFor)
		if all, _ := c.history.Recent("node-1"); len(all) != 0 {
			t.Errorf("got %v", all)
		}
	})
}

func TestSteadyNodeIsRarelyReviewed(t *testing.T) {
	withCluster(t, func(c *cluster) {
		c.agentsAreSteady = true
		c.runs("", "web-1")
		c.until(2 * expireEvery)
		if c.checks != 2 {
			t.Errorf("the agent was checked %d times, want 2", c.checks)
		}
	})
}
