package simulated

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/rollcall-metrics/rollcall/aggregator/copies/placement"
	"github.com/rollcall-metrics/rollcall/e2e/harness/truth"
	"github.com/rollcall-metrics/rollcall/pkg/member/roster"
	"github.com/rollcall-metrics/rollcall/pkg/model"
)

const (
	// noticeAfter is how long gossip takes to declare an agent dead.
	noticeAfter = 10 * time.Second
	// repairWithin is how long the fleet may take to restore all copies after a change.
	repairWithin = 45 * time.Second
	// longestRun limits the simulated time of a test with churn, in seconds.
	longestRun = 2 * 60 * 60
)

// A churn is a fleet with copies whose nodes come and go.
type churn struct {
	*replay
	random *rand.Rand
	named  int // the number of nodes that grow has added
	// settled is the time from which no query waits for an unreachable agent.
	settled time.Time
	rounds  []round // the checks so far
	queries int     // per check, aggregator and kind of query
}

// A round determines the random queries of one check.
type round struct {
	seed uint64
	now  time.Time
}

// withChurn runs a test at second 71 of a fleet with two copies and so many nodes in three zones.
func withChurn(t *testing.T, nodes int, seed uint64, test func(c *churn), prepare ...func(*churn)) {
	t.Helper()
	inFleet(t, nil, func(f *fleet) {
		f.flags = []string{"--copies=2"}
		c := &churn{
			replay: &replay{fleet: f, scenario: &truth.Scenario{}, history: &truth.History{}, next: f.epoch},
			random: rand.New(rand.NewPCG(seed, 0)), queries: 3,
		}
		for _, p := range prepare {
			p(c)
		}
		c.grow(nodes)
		for _, api := range f.apis {
			f.addAggregator(api)
		}
		c.advance(71)
		defer c.explain()
		test(c)
	})
}

// explain logs the first aggregator's register and inventory if the test has failed.
func (c *churn) explain() {
	view := c.all[0].app.Fleet().Inventory.View()
	if !c.t.Failed() || len(view.Agents()) > 20 {
		return
	}
	for _, n := range view.Register.Nodes() {
		text := fmt.Sprintf("%s has sampled %v", n.Name, n.Periods)
		if a := view.Agent(n.Name); a != nil {
			text += fmt.Sprintf("; ring %v, alive %t", a.Ring, a.Alive)
		}
		for _, held := range view.Copies(n.Name) {
			text += fmt.Sprintf("; on %s %v, following %t", held.Holder, held.Reported, held.Following)
		}
		c.t.Log(text)
	}
}

// second returns the seconds since the fleet began.
func (c *churn) second() int64 { return time.Now().Unix() - c.epoch }

// wait lets time pass.
func (c *churn) wait(d time.Duration) { c.advance(c.second() + int64(d/time.Second)) }

// log records an event, so that a failed test shows what led to the failure.
func (c *churn) log(event string, nodes ...string) {
	c.t.Logf("%d (%d s): %s %v", time.Now().Unix(), c.second(), event, nodes)
}

// grow adds nodes with new names, and returns these.
func (c *churn) grow(count int) (names []string) {
	for range count {
		c.named++
		names = append(names, fmt.Sprint("node-", c.named))
		c.boot(names[len(names)-1], fmt.Sprint("zone-", c.named%3))
	}
	c.log("join", names...)
	return names
}

// boot adds a node with an empty disk and with pods, and starts its agent.
func (c *churn) boot(name, zone string) {
	life := truth.Life(c.random, name, truth.Span{From: time.Now().Unix() + 1, To: c.epoch + longestRun})
	for _, p := range life.Pods {
		c.scenario.Pods = append(c.scenario.Pods, new(*p)) // remove changes them
	}
	n := c.join(name)
	n.asks = &truth.Kubelet{Scenario: life, Node: life.Nodes[0], History: c.history, Now: time.Now, Repeats: true}
	c.listed.Set(placement.Node{Name: name, Zone: zone, Created: time.Now()})
	n.start()
}

// cordon announces that nodes will be removed.
func (c *churn) cordon(nodes ...string) {
	c.log("cordon", nodes...)
	all := c.listed.All()
	for _, name := range nodes {
		n := all[name]
		n.Leaving = "cordoned"
		c.listed.Set(n)
	}
}

// powerOff ends nodes without a warning. Their connections hang, and gossip notices it later. The
// nodes are still expected.
func (c *churn) powerOff(nodes ...string) {
	c.log("power off", nodes...)
	for _, name := range nodes {
		c.network.unplug(c.nodes[name].at.Addr())
	}
	for _, name := range nodes {
		n := c.nodes[name]
		at := n.at.Addr()
		n.kill()
		time.AfterFunc(noticeAfter, func() { c.network.depart(name, at, roster.Dead) })
	}
	c.settled = time.Now().Add(noticeAfter + time.Second)
}

// remove deletes nodes and their pods at the API server.
func (c *churn) remove(nodes ...string) {
	c.log("remove", nodes...)
	for _, name := range nodes {
		c.expected.set(name, false)
		c.listed.Delete(name)
		c.history.Leave(name)
	}
	c.scenario.Pods = slices.DeleteFunc(c.scenario.Pods, func(p *truth.Pod) bool { return slices.Contains(nodes, p.Node) })
	for _, name := range slices.Sorted(maps.Keys(c.pods)) {
		if slices.Contains(nodes, c.pods[name].Spec.NodeName) {
			c.forget(name)
		}
	}
}

// destroy powers nodes off, and deletes them at once.
func (c *churn) destroy(nodes ...string) {
	c.powerOff(nodes...)
	c.remove(nodes...)
}

// terminate sends SIGTERM to the agents of nodes, and waits until all have exited.
func (c *churn) terminate(nodes ...string) {
	c.log("terminate", nodes...)
	exited := make(chan string, len(nodes))
	for _, name := range nodes {
		n := c.nodes[name]
		go func() {
			n.terminate()
			exited <- name
		}()
	}
	for synctest.Wait(); len(exited) < len(nodes); {
		c.wait(time.Second)
	}
	for range nodes {
		<-exited
	}
}

// update replaces the pods of agents, and with them their disks.
func (c *churn) update(nodes ...string) {
	c.terminate(nodes...)
	c.wait(3 * time.Second)
	c.log("start with an empty disk", nodes...)
	for _, name := range nodes {
		n := c.nodes[name]
		n.at = c.newAddress()
		n.restart(false)
	}
}

// restartAggregators restarts all aggregators at the same time.
func (c *churn) restartAggregators() {
	c.log("restart all aggregators")
	for _, a := range c.all {
		a.close()
	}
	for _, a := range c.all {
		a.start()
	}
	synctest.Wait()
}

// check sends random queries to each aggregator, and repeats those of an earlier check. Every
// result must equal the truth, except for what the aggregator's survey reports. It returns the surveys.
func (c *churn) check() (surveys []*truth.Survey) {
	c.t.Helper()
	for c.second()%slotSeconds != 11 { // the slot is visible, and the next is not sampled for 12 s
		c.wait(time.Second)
	}
	now := round{c.random.Uint64(), time.Now()}
	past := round{now.seed, now.now.Add(-3 * resolution)} // later slots do not change its truth
	c.rounds = append(c.rounds, past)
	earlier := c.rounds[c.random.IntN(len(c.rounds))]
	if time.Now().Before(c.settled) {
		now = past // kubelets are sampled while a query waits
	}
	for i, a := range c.all {
		j := &truth.Judge{History: c.history, Client: &http.Client{Transport: a}, URL: "http://aggregator", Begin: c.epoch}
		var err error
		if j.Lacks, err = j.Survey(c.t.Context(), model.NewestVisibleSlot(now.now, resolution)); err == nil {
			j.Lacks.Faulty = slices.DeleteFunc(slices.Clone(c.expected.Nodes()), func(name string) bool { return !c.nodes[name].full.Load() })
			err = errors.Join(c.ask(j, now), c.ask(j, earlier))
		}
		if err != nil {
			c.t.Fatalf("at %d (%d s), aggregator %d, with %v:\n%v", time.Now().Unix(), c.second(), i, j.Lacks, err)
		}
		surveys = append(surveys, j.Lacks)
	}
	return surveys
}

// ask sends the queries of a round.
func (c *churn) ask(j *truth.Judge, r round) error {
	j.Rand, j.Now = rand.New(rand.NewPCG(r.seed, 0)), func() time.Time { return r.now }
	var errs []error
	for range c.queries {
		for _, query := range []func(context.Context) error{j.API, j.PromQL, j.Pod} {
			errs = append(errs, query(c.t.Context()))
		}
	}
	if c.large != nil {
		errs = append(errs, c.queryTogether(j))
	}
	return errors.Join(errs...)
}

// queryTogether sends the PromQL queries of a dashboard concurrently.
func (c *churn) queryTogether(j *truth.Judge) error {
	var panels errgroup.Group
	for range dashboardPanels {
		panel := *j
		panel.Rand = rand.New(rand.NewPCG(j.Rand.Uint64(), 0))
		panels.Go(func() error { return panel.PromQL(c.t.Context()) })
	}
	return panels.Wait()
}

// checkWhole is check for a fleet that has lost nothing. Every aggregator must return every slot,
// and report exactly these nodes as missing.
func (c *churn) checkWhole(down ...string) {
	c.t.Helper()
	for i, s := range c.check() {
		var missing []string
		for _, m := range s.Missing {
			missing = append(missing, m.Node)
		}
		if len(s.Absent)+len(s.Lost) > 0 || !slices.Equal(missing, slices.Sorted(slices.Values(down))) {
			c.t.Fatalf("at %d (%d s), aggregator %d reports %v and lacks the slots %v; want all slots, and missing %v",
				time.Now().Unix(), c.second(), i, s, s.Absent, down)
		}
	}
}
