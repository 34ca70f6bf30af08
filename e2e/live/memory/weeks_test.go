package memory

import (
	"context"
	"path/filepath"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/rollcall-metrics/rollcall/e2e/harness/child"
	"github.com/rollcall-metrics/rollcall/pkg/testing/testenv"
)

// Queries of the whole retention equal the truth with the default settings, also while a new agent restores
// its history, and after a node and the aggregator have been replaced.
func TestTwoWeeks_Release(t *testing.T) { testWholeHistory(t, 14) }

// Queries of more than 26 hours take the same paths as those of two weeks.
func TestTwoDays_Slow(t *testing.T) { testWholeHistory(t, 2) }

func testWholeHistory(t *testing.T, days int) {
	testenv.Slow(t, "builds the agent, and queries days of 330 pods")
	in := install(t)
	plugin := filepath.Join(in.dir, "kubectl-rollcall")
	must(t, child.BuildIn(t.Context(), root, plugin, "./aggregator/kubectl-rollcall"))
	f := in.startFleet(t, 1, days, twoWeeksFlags(t)...)
	checks := f.checks(plugin)
	verify := func(name string) {
		t.Run(name, func(t *testing.T) { runChecks(t, checks) })
	}
	verify("before")

	f.kill(t, "node-2")
	f.agents["node-2"] = f.startAgent(t, f.histories[1], f.agentFlags...)
	f.agents["node-2"].awaitSlot(t, f.To)
	verify("agent replaced")
	f.awaitCopies(t, 3)

	f.kill(t, "node-3")
	empty := &history{node: "node-4"}
	empty.From = time.Now().Unix()
	f.agents[empty.node] = f.startAgent(t, empty, f.agentFlags...)
	f.agents[empty.node].awaitSlot(t, f.To)
	f.startAggregator(t)
	verify("node replaced")

	f.awaitCopies(t, 2)
	for _, a := range f.agents {
		must(t, a.Err())
	}
}

// A check is a query with its right result.
type check struct {
	name string
	run  func(context.Context) (values, error)
	want values
}

// runChecks runs two checks at a time, so that they wait for each other at the agents.
func runChecks(t *testing.T, checks []check) {
	var running errgroup.Group
	running.SetLimit(2)
	for _, c := range checks {
		running.Go(func() error {
			began := time.Now()
			got, err := c.run(t.Context())
			t.Logf("%s: %.1f s", c.name, time.Since(began).Seconds())
			if err == nil {
				err = got.compare(c.want)
			}
			if err != nil {
				t.Errorf("%s: %v", c.name, err)
			}
			return nil
		})
	}
	must(t, running.Wait())
}
