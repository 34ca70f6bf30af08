package releases

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"syscall"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/rollcall-metrics/rollcall/e2e/harness/truth"
	"github.com/rollcall-metrics/rollcall/pkg/testing/released"
	"github.com/rollcall-metrics/rollcall/pkg/testing/testenv"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const (
	// patience ends a test that waits in vain.
	patience = 2 * time.Minute
	// queries is the number of random queries of each kind in one check.
	queries = 40
	// maxLag is how long after a measurement a kubelet first serves it, at most, in seconds.
	maxLag = 2 * truth.Slot
)

func TestLastRelease_Slow(t *testing.T) {
	testenv.Slow(t, "builds the last release, and runs it in real time")
	all := released.All()
	testReleases(t, all[len(all)-1:])
}

func TestOlderReleases_Release(t *testing.T) {
	testenv.Slow(t, "builds the older releases, and runs them in real time")
	all := released.All()
	testReleases(t, all[:len(all)-1])
}

// testReleases checks that each release's agents work with today's aggregator, and today's agents with its
// aggregator. Two of the agents are then updated or rolled back, and keep their history. Further fleets cover
// closed blocks and scraping.
func testReleases(t *testing.T, versions []released.Version) {
	var releases []*version
	for _, v := range versions {
		releases = append(releases, buildRelease(t, v))
	}
	today := build(t, "today", root, lacks{})

	// The fleets mostly wait, so they all run at once, whatever -parallel allows.
	var fleets sync.WaitGroup
	started := 0
	start := func(name string, test func(t *testing.T, index int)) {
		index := started
		started++
		fleets.Go(func() {
			t.Run(name, func(t *testing.T) { test(t, index) })
		})
	}
	for _, release := range releases {
		start("agents of "+release.name, func(t *testing.T, index int) { testFleet(t, index, release, today) })
		start("aggregator of "+release.name, func(t *testing.T, index int) { testFleet(t, index, today, release) })
		if !release.lacks.copies {
			start("closed blocks and "+release.name, func(t *testing.T, index int) { testClosedBlocks(t, index, today, release) })
		}
		if release.lacks.scraping {
			continue
		}
		for _, aggregator := range []*version{today, release} {
			name := fmt.Sprintf("scraping with %s and the aggregator of %s", release.name, aggregator.name)
			start(name, func(t *testing.T, index int) { testScraping(t, index, today, release, aggregator) })
		}
	}
	fleets.Wait()
}

func testFleet(t *testing.T, index int, agents, aggregator *version) {
	f := startFleet(t, index, agents, aggregator)
	f.judge.Begin = f.awaitSlot(f.begin)
	last := f.awaitSlot(f.begin + 6*truth.Slot)
	f.check("with agents of "+agents.name, last)

	// A slot has just become visible, so no agent is stopped between a kubelet's response and its disk.
	last = f.awaitSlot(f.awaitSlot(last) + truth.Slot)
	for i, n := range f.nodes[:2] {
		end := n.agent.Stop
		if i == 0 && !agents.lacks.openLogs && !aggregator.lacks.openLogs {
			end = n.agent.Kill // The other version then starts with the log of an open block of series.
		}
		f.must(end())
		f.startAgent(n, aggregator)
	}
	last = f.awaitSlot(last + truth.Slot + maxLag)
	f.check("after two agents were replaced", last)

	if !agents.lacks.copies && !aggregator.lacks.copies {
		f.checkCopies(last - maxLag)
	}
}

// eventually repeats a check until it returns no error.
func (f *fleet) eventually(what string, check func() error) {
	f.t.Helper()
	deadline := time.Now().Add(patience)
	for {
		err := check()
		if err == nil {
			return
		}
		if time.Now().After(deadline) {
			f.t.Fatalf("waiting for %s: %v", what, err)
		}
		time.Sleep(500 * time.Millisecond)
	}
}

// awaitSlot waits until the newest values of all nodes are those of a slot or of a later one, and
// returns their slot. It checks the values of each slot that it sees.
func (f *fleet) awaitSlot(want int64) (slot int64) {
	f.t.Helper()
	f.eventually(fmt.Sprint("the newest values of all nodes in slot ", want), func() (err error) {
		slot, err = f.judge.Latest(f.t.Context())
		if errors.Is(err, syscall.ECONNREFUSED) { // the aggregator is starting
			return err
		}
		f.must(err)
		if slot < want {
			return fmt.Errorf("the newest complete slot is %d", slot)
		}
		return nil
	})
	return slot
}

// check sends random queries of each kind that the aggregator supports. last is the newest visible slot.
func (f *fleet) check(when string, last int64) {
	f.t.Helper()
	j, lacks := f.judge, f.aggregator.lacks
	// The agents keep sampling, so the queries end before any measurement that is still to come.
	j.Now = func() time.Time { return time.Unix(last-maxLag, 0) }
	for _, kind := range []struct {
		name    string
		run     func(context.Context) error
		lacking bool
	}{
		{"/api/v1", j.API, false},
		{"single pods", j.Pod, false},
		{"rankings", j.Top, lacks.rankings},
		{"PromQL", j.PromQL, lacks.promQL},
		{"labelled series", f.checkSeries, lacks.sources || slices.ContainsFunc(f.nodes, func(n *node) bool { return n.version.lacks.sources })},
	} {
		if kind.lacking {
			continue
		}
		before := j.Compared
		var errs []error
		for range queries {
			if err := kind.run(f.t.Context()); err != nil {
				errs = append(errs, err)
			}
		}
		compared := j.Compared - before
		if len(errs) > 0 || compared == 0 {
			f.t.Errorf("%s, %s: %d wrong results, %d right numbers\n%v", when, kind.name, len(errs), compared, errors.Join(errs[:min(len(errs), 3)]...))
			continue
		}
		f.t.Logf("%s, %s: %d right numbers", when, kind.name, compared)
	}
}

// checkSeries checks the source proc at a random time, with an aggregation that the agents compute.
func (f *fleet) checkSeries(ctx context.Context) error {
	j := f.judge
	first := j.Begin + truth.Slot // Every agent has read its source by then.
	at := first + j.Rand.Int64N(max(1, j.Now().Unix()-first))
	got, err := j.Query(ctx, "sum by (node) (node_load1)", at, at, 1)
	if err != nil {
		return err
	}
	want := truth.Values{}
	for _, n := range f.nodes {
		want[truth.Key{Series: fmt.Sprintf("{node=%q}", n.name), Time: at * 1000}] = n.load
	}
	j.Compared += len(want)
	return got.Compare(truth.Tolerance{}, want)
}

// checkCopies kills the last two agents, which have different versions. The first agent must then
// have the history of all nodes until the slot last.
func (f *fleet) checkCopies(last int64) {
	f.t.Helper()
	for _, n := range f.nodes[1:] {
		f.must(n.agent.Kill())
	}
	f.eventually("the history of two nodes from copies", func() error {
		survey, err := f.judge.Survey(f.t.Context(), last)
		f.must(err)
		if !survey.Complete() || survey.FromCopies != 2 {
			return fmt.Errorf("%v, with %d nodes from copies", survey, survey.FromCopies)
		}
		return nil
	})
}
