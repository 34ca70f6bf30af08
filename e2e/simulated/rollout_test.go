package simulated

import (
	"context"
	"net/http"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/agent/holder"
	"github.com/rollcall-metrics/rollcall/pkg/process/sleep"
	"github.com/rollcall-metrics/rollcall/pkg/testing/testenv"
)

// These are the chart's settings for two weeks.
const twoWeeks, longStopTimeout = 14 * 24 * time.Hour, 10 * time.Minute

// throttled limits a response with blocks to the fleet's bandwidth.
func (f *fleet) throttled(w http.ResponseWriter, r *http.Request) http.ResponseWriter {
	if r.URL.Path != "/peer/v1/blocks" || f.bandwidth.Load() == 0 {
		return w
	}
	return slowWriter{w, r.Context(), &f.bandwidth}
}

// A slowWriter writes at a limited rate. The source is slow, so that nothing arrives after it has exited.
type slowWriter struct {
	http.ResponseWriter
	ctx       context.Context
	bandwidth *atomic.Int64
}

// Flush implements [http.Flusher].
func (w slowWriter) Flush() { _ = http.NewResponseController(w.ResponseWriter).Flush() }

func (w slowWriter) Write(b []byte) (int, error) {
	for rest := b; len(rest) > 0; {
		size := len(rest)
		if rate := int(w.bandwidth.Load()); rate > 0 {
			size = min(size, rate)
			sleep.For(w.ctx, time.Duration(size)*time.Second/time.Duration(rate))
		}
		if _, err := w.ResponseWriter.Write(rest[:size]); err != nil {
			return len(b) - len(rest), err
		}
		w.Flush()
		rest = rest[size:]
	}
	return len(b), nil
}

// withSlowTransfers runs a test with six nodes and a departed one. The transfer of a node's history takes about
// a minute.
func withSlowTransfers(t *testing.T, stopTimeout time.Duration, test func(c *churn)) {
	t.Helper()
	withChurn(t, 7, 1, func(c *churn) {
		c.wait(50 * time.Minute)
		c.destroy("node-7")
		c.wait(repairWithin)
		c.bandwidth.Store(c.report("node-1").Ring.Bytes / 60)
		test(c)
	}, func(c *churn) { c.retention, c.stopTimeout, c.queries = twoWeeks, stopTimeout, 1 })
}

// rollOut replaces all agents as a DaemonSet does. The first batch is the worst: a node and both its holders.
func (c *churn) rollOut() {
	const readyAfter = 15 * time.Second // the delay of the readiness probe
	first := append(c.holders("node-1"), "node-1")
	rest := slices.DeleteFunc(slices.Clone(c.expected.Nodes()), func(node string) bool { return slices.Contains(first, node) })
	for _, batch := range [][]string{first, rest} {
		began := time.Now()
		c.update(batch...)
		if time.Since(began) >= longStopTimeout {
			c.t.Errorf("%v were not released", batch)
		}
		c.wait(readyAfter)
		if got := c.retentionProblems(); len(got) > 0 {
			c.t.Errorf("the rollout causes the problems %+v", got)
		}
	}
	c.bandwidth.Store(0)
	c.wait(2 * repairWithin)
}

func TestRolloutWaitsForSlowTransfers(t *testing.T) {
	t.Parallel()
	withSlowTransfers(t, longStopTimeout, func(c *churn) {
		c.rollOut()
		c.checkWhole()
	})
}

// The same rollout with the default timeout shows that the transfers are slow enough to matter.
func TestRolloutOutrunsSlowTransfersByDefault_Slow(t *testing.T) {
	testenv.Slow(t, "only checks the premise of another test")
	t.Parallel()
	withSlowTransfers(t, holder.DefaultStopTimeout, func(c *churn) {
		c.rollOut()
		for i, s := range c.check() {
			if len(s.Lost) == 0 {
				c.t.Errorf("aggregator %d reports no loss", i)
			}
		}
	})
}

// The holders' last reports are from before the fault, and show them as following.
func TestStoppingAgentWaitsForInterruptedHolders(t *testing.T) {
	t.Parallel()
	closed := func(c *churn, holder string, on bool) { c.nodes[holder].link.lose("node-1", on) }
	hanging := func(c *churn, holder string, on bool) { c.nodes[holder].link.sever("node-1", on) }
	unreachable := func(c *churn, holder string, on bool) {
		closed(c, holder, on)
		c.all[0].lose(holder, on)
	}
	for name, tt := range map[string]struct {
		retention time.Duration
		fault     func(c *churn, holder string, on bool)
	}{
		"a day, closed streams":      {retention, closed},
		"a day, hanging streams":     {retention, hanging},
		"weeks, closed streams":      {twoWeeks, closed},
		"weeks, hanging streams":     {twoWeeks, hanging},
		"weeks, unreachable holders": {twoWeeks, unreachable},
	} {
		t.Run(name, func(t *testing.T) {
			withChurn(t, 3, 1, func(c *churn) {
				setFault := func(on bool) {
					tt.fault(c, "node-2", on)
					tt.fault(c, "node-3", on)
				}
				c.advance(185) // just after a routine poll
				setFault(true)
				c.wait(22 * time.Second)
				time.AfterFunc(5*time.Second, func() { setFault(false) })
				c.terminate("node-1")
				c.remove("node-1")
				c.wait(2 * repairWithin)
				c.checkWhole()
			}, func(c *churn) { c.retention, c.stopTimeout, c.apis = tt.retention, longStopTimeout, c.apis[:1] })
		})
	}
}

// If its data cannot be moved, an agent serves current values until its timeout, and then exits.
func TestStoppingAgentServesUntilItsTimeout(t *testing.T) {
	t.Parallel()
	const timeout = 3 * time.Minute
	withChurn(t, 1, 1, func(c *churn) {
		c.bandwidth.Store(1)
		c.grow(1)
		var exited atomic.Bool
		began := time.Now()
		go func() {
			c.nodes["node-1"].terminate()
			if took := time.Since(began); took < timeout {
				c.t.Errorf("the agent exited after only %v", took)
			}
			exited.Store(true)
		}()
		c.wait(timeout - time.Minute)
		c.checkWhole()
		c.wait(time.Minute + 5*time.Second)
		if !exited.Load() {
			c.t.Error("the agent has not exited")
		}
	}, func(c *churn) { c.retention, c.stopTimeout = twoWeeks, timeout })
}
