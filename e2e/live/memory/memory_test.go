package memory

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/rollcall-metrics/rollcall/pkg/chunk"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/testing/testenv"
	"github.com/rollcall-metrics/rollcall/pkg/wire"
)

func TestMain(m *testing.M) {
	// memberlist's shutdown does not wait for a probe of a stopped agent, which ends at its timeout.
	goleak.VerifyTestMain(m, goleak.IgnoreTopFunction("github.com/hashicorp/memberlist.(*Memberlist).probeNode"))
}

const (
	// patience ends a wait or a short request that hangs.
	patience = 5 * time.Minute
	// queryPatience ends the long queries if they hang. The agent may run them one after another.
	queryPatience = 20 * time.Minute
	// pollInterval is the pause between two requests for the newest values.
	pollInterval = time.Second
	// memoryInterval is the pause between two readings of the anonymous memory. The kernel keeps no peak of it.
	memoryInterval = 20 * time.Millisecond
	// updateSpan is the time that one update of the change log covers, in seconds. It is the length of
	// the agent's blocks, each of which repeats all pods.
	updateSpan = 6 * hour
)

// An agent with the memory limit of its manifest serves eight queries of its whole history at once. It
// keeps sampling, and keeps serving the newest values.
//
// Three days need not reach that limit, so their bound is lower. It is twice the usual peak, and half of the peak of
// an agent that holds the chunks of all its queries.
func TestLongQueries_Slow(t *testing.T) { testLongQueries(t, 3, 56<<20) }

// With 30 days, garbage may fill the heap up to GOMEMLIMIT, so the only bound is the manifest's limit.
func TestLongQueries_Release(t *testing.T) { testLongQueries(t, 30, manifestLimit(t)) }

// testLongQueries fails if the agent's anonymous memory exceeds maxBytes.
func testLongQueries(t *testing.T, days int, maxBytes int64) {
	testenv.Slow(t, "builds the agent, and queries days of 110 pods")
	in := install(t)
	limit := in.limit

	began := time.Now()
	h := newHistory(1, lastHours(days*24), 0)
	must(t, h.write(t.Context(), in.dataDir(h.node)))
	t.Logf("wrote %d days in %.1f s", days, time.Since(began).Seconds())

	a := in.startAgent(t, h, "--log-level=debug", fmt.Sprint("--metric-duration=", h.retention()),
		fmt.Sprint("--max-disk=", int64(maxDisk)), fmt.Sprint("--max-series-disk=", maxSeriesDisk))
	first := a.awaitHistory(t)
	goMemLimit, err := a.goMemLimit()
	must(t, err)
	if goMemLimit <= 0 || goMemLimit > limit {
		t.Fatalf("GOMEMLIMIT is %d, want it derived from the limit of %d", goMemLimit, limit)
	}

	done := make(chan struct{})
	var watchers sync.WaitGroup
	watchers.Go(func() { a.watchLatest(t, done) })
	watchers.Go(func() { a.watchMemory(t, maxBytes, done) })
	a.runQueries(t)
	close(done)
	watchers.Wait()

	kills, err := a.OOMKills()
	must(t, err)
	if kills > 0 {
		t.Errorf("the kernel killed the agent at its limit of %d MiB", limit>>20)
	}
	must(t, a.Err())

	last, stored := a.awaitSlot(t, max(first+slot, model.SlotOf(time.Now(), resolution)))
	want := period.Of(h.Period, period.Period{From: first, To: last + slot})
	if gaps := want.Subtract(stored); len(gaps) > 0 {
		t.Errorf("the ring lacks %v; the queries began after slot %d", gaps, first)
	}
}

// runQueries sends all queries at once, and checks their results.
func (a *agent) runQueries(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), queryPatience)
	defer cancel()
	truth := truthOf(a.history)
	var queries sync.WaitGroup
	for _, q := range []struct {
		name string
		run  func(context.Context) (values, error)
		want values
	}{
		{"chunks", a.chunks, truth.podMemory},
		{"aggregate of rates", a.rates, truth.namespaceCPU},
		{"aggregate of one window", a.averages, truth.podMemory.means()},
		{"sums", a.sums, truth.namespaceMemory},
		{"series with a join", a.join, truth.workloadMemory},
		{"states with Top", a.top, truth.workloadMemory.means()},
		{"states with Workloads", a.workloads, truth.workloadMemory.means()},
		{"series", a.series, truth.nodeCPU},
	} {
		queries.Go(func() {
			began := time.Now()
			got, err := q.run(ctx)
			t.Logf("%s: %.1f s", q.name, time.Since(began).Seconds())
			if err == nil {
				err = got.compare(q.want)
			}
			if err != nil {
				t.Errorf("%s: %v", q.name, err)
			}
		})
	}
	queries.Wait()
}

// watchLatest requests the newest values until done is closed. Each request must succeed.
func (a *agent) watchLatest(t *testing.T, done <-chan struct{}) {
	var slowest time.Duration
	slots := map[int64]bool{}
	err := repeat(pollInterval, done, func() error {
		began := time.Now()
		newest, _, err := a.latest(t.Context())
		slowest = max(slowest, time.Since(began))
		if err == nil {
			slots[newest] = true
		}
		return err
	})
	if err != nil {
		t.Errorf("newest values during the queries: %v", err)
	}
	t.Logf("newest values: %d slots, and the slowest response took %.1f s", len(slots), slowest.Seconds())
}

// watchMemory checks the peak of the anonymous memory once done is closed.
func (a *agent) watchMemory(t *testing.T, maxBytes int64, done <-chan struct{}) {
	var peak int64
	err := repeat(memoryInterval, done, func() error {
		bytes, err := a.Anonymous()
		peak = max(peak, bytes)
		return err
	})
	if err != nil {
		t.Error(err)
	}
	t.Logf("peak anonymous memory: %d MiB", peak>>20)
	if peak > maxBytes {
		t.Errorf("the anonymous memory reached %d MiB, want at most %d", peak>>20, maxBytes>>20)
	}
}

// repeat calls f until it fails or done is closed.
func repeat(pause time.Duration, done <-chan struct{}, f func() error) error {
	for {
		if err := f(); err != nil {
			return err
		}
		select {
		case <-time.After(pause):
		case <-done:
			return nil
		}
	}
}

// latest returns the slot of the newest values, and the periods of the ring. It fails if the values are stale.
func (a *agent) latest(ctx context.Context) (int64, period.Set, error) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	to := model.NewestSampledSlot(time.Now(), resolution)
	reply, err := a.client.Latest(ctx, a.history.node, wire.Latest{To: to, Since: to - slot}, nil)
	if err != nil {
		return 0, nil, err
	}
	if len(reply.Chunks) == 0 {
		return 0, nil, errors.New("the agent has no newest values")
	}
	c, err := chunk.Parse(reply.Chunks[0])
	if err != nil {
		return 0, nil, err
	}
	var d chunk.Decoder
	d.Reset(c)
	if !d.Next() {
		return 0, nil, errors.Join(errors.New("the node's chunk has no row"), d.Err())
	}
	newest := d.Row().Slot
	// The time is read again, so that a request that waits behind the long queries fails too.
	due := model.NewestSampledSlot(time.Now(), resolution)
	if newest < due-model.StaleSlots*slot {
		return 0, nil, fmt.Errorf("the newest values are those of slot %d, want %d", newest, due)
	}
	return newest, reply.Periods, nil
}

// awaitSlot waits until the newest values are those of a slot or of a later one. Its results are
// those of [agent.latest].
func (a *agent) awaitSlot(t *testing.T, want int64) (newest int64, stored period.Set) {
	t.Helper()
	a.eventually(t, fmt.Sprint("slot ", want), func(ctx context.Context) (err error) {
		newest, stored, err = a.latest(ctx)
		if err == nil && newest < want {
			return fmt.Errorf("the newest slot is %d", newest)
		}
		return err
	})
	return newest, stored
}

// awaitHistory waits until the agent has opened its history, and sends it the change log. It returns
// the newest slot that the agent has sampled.
func (a *agent) awaitHistory(t *testing.T) int64 {
	h := a.history
	a.eventually(t, "the ring", func(ctx context.Context) error {
		report, err := a.client.Report(ctx, a.history.node)
		if err == nil && !report.Ring.Periods.Contains(period.Of(h.Period)) {
			return fmt.Errorf("it has %v, want %v", report.Ring.Periods, h.Period)
		}
		return err
	})
	a.eventually(t, "the labelled series", func(ctx context.Context) error {
		got, err := a.seriesUntil(ctx, h.From+hour)
		return errors.Join(err, got.compare(values{h.node: {cores}}))
	})
	for from := h.From; from < h.To; from += updateSpan {
		update := h.update(period.Period{From: from, To: min(h.To, from+updateSpan)})
		a.eventually(t, "the change log", func(ctx context.Context) error { return a.client.SendChanges(ctx, a.history.node, update) })
	}
	newest, _ := a.awaitSlot(t, h.To)
	return newest
}

// eventually repeats a check until it returns no error. It ends the test if the agent has exited.
func (a *agent) eventually(t *testing.T, what string, check func(context.Context) error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	var previous error
	for ctx.Err() == nil {
		err := check(ctx)
		if err == nil {
			return
		}
		must(t, a.Err())
		if ctx.Err() == nil {
			previous = err
		}
		time.Sleep(pollInterval)
	}
	t.Fatalf("waiting for %s: %v", what, errors.Join(ctx.Err(), previous))
}
