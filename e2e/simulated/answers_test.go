package simulated

import (
	"context"
	"math/rand/v2"
	"testing"

	"github.com/rollcall-metrics/rollcall/agent/holder"
	"github.com/rollcall-metrics/rollcall/e2e/harness/truth"
)

// In a fleet with rollouts, restarts, moved pods, short Jobs, a failed kubelet and at last a dead
// node, every protocol returns what the kubelets served, or reports what is missing.
func TestAnswersAreTrue(t *testing.T) { withFirstSeeds(t, testAnswersAreTrue) }

func TestAnswersAreTrue_Slow(t *testing.T) { withMoreSeeds(t, testAnswersAreTrue) }

func testAnswersAreTrue(t *testing.T, seed uint64) {
	inFleet(t, nil, func(f *fleet) {
		f.actLargeFor(seed)
		judgeAnswers(f, rand.New(rand.NewPCG(seed, 0)))
	})
}

func judgeAnswers(f *fleet, random *rand.Rand) {
	const length, death = 25 * 60, 22 * 60 // seconds; the history crosses a block
	f.apis = f.apis[:1]                    // one aggregator
	r := f.play(truth.Random(random, 4, truth.Span{From: f.epoch, To: f.epoch + length}))
	j := r.judge(random)
	ignored := f.nodes["node-2"].ignoreShortlists()
	checks := []struct {
		name            string
		run             func(context.Context) error
		times           int // per round
		compared, wrong int
	}{
		{name: "/api/v1", run: j.API, times: 3},
		{name: "/api/v1/top", run: j.Top, times: 1},
		{name: "/api/v1/top/namespaces", run: j.TopNamespaces, times: 1},
		{name: "PromQL", run: j.PromQL, times: 6},
		{name: "remote read", run: j.RemoteRead, times: 1},
		{name: "federation", run: j.Federate, times: 2},
		{name: "the plugin", run: func(context.Context) error { return j.Plugin(f.all[0].plugin) }, times: 1},
	}
	for slot := int64(60); slot < length; slot += slotSeconds * (1 + random.Int64N(5)) {
		if r.advance(slot + 11); random.IntN(8) == 0 {
			// The agent of node-1 restarts. Without capabilities, it is queried like a released one.
			n := f.node()
			n.lacks ^= holder.Capabilities
			n.restart(true)
		}
		// Query between the time at which a slot is visible, and the sample of the next one.
		r.advance(slot + 11 + random.Int64N(12))
		if slot >= death && j.Down == nil {
			j.Down = []string{"node-3"}
			r.lose("node-3")
		}
		for i := range checks {
			c, before := &checks[i], j.Compared
			for range c.times {
				if err := c.run(f.t.Context()); err != nil {
					if c.wrong++; c.wrong <= 3 {
						f.t.Errorf("at %d: %v", j.Now().Unix(), err)
					}
				}
			}
			c.compared += j.Compared - before
		}
	}
	for _, c := range checks {
		if c.wrong > 0 || c.compared == 0 {
			f.t.Errorf("%s: %d wrong results, %d right numbers", c.name, c.wrong, c.compared)
		}
	}
	if ignored.Load() == 0 {
		f.t.Error("no ranking has requested synopses")
	}
	if j.Incomplete == 0 {
		f.t.Error("no result reported missing nodes")
	}
	f.t.Logf("compared %d numbers; %d results reported missing nodes", j.Compared, j.Incomplete)
}
