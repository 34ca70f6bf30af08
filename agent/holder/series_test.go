package holder

import (
	"fmt"
	"os"
	"regexp"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-metrics/rollcall/agent/changelog"
	"github.com/rollcall-metrics/rollcall/agent/clusterlog"
	"github.com/rollcall-metrics/rollcall/agent/ring"
	"github.com/rollcall-metrics/rollcall/agent/series"
	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/testing/labelledtest"
)

// origin is the time at which simulated clocks begin, in Unix seconds.
const origin = 946684800

// collect appends a reading with a series for each metric.
func (a *agent) collect(v float64, metrics ...string) {
	var samples []labelled.Sample
	for _, metric := range metrics {
		samples = append(samples, labelledtest.Sample(metric, v))
	}
	a.Series().Append(labelledtest.Batch(labelled.Proc, time.Now().Unix(), slot, samples...))
	synctest.Wait()
}

func (a *agent) expectSeries(node, want string) {
	a.f.t.Helper()
	synctest.Wait()
	if got := fmt.Sprint(labelledtest.Describe(a.f.t, a.Series().Reader(node), origin, 0, 3600)); got != want {
		a.f.t.Fatalf("series of %s on %s:\ngot  %s\nwant %s", node, a.name, got, want)
	}
}

func TestSeriesAreCopied(t *testing.T) {
	simulate(t, func(t *testing.T, f *fleet) {
		a, b, c := f.start("a").fill(time.Minute, 0), f.start("b"), f.start("c")
		a.collect(1, "m")
		b.mustHold("a", "a")
		b.expectSeries("a", "[m{} 0=1]")
		a.live(time.Minute)
		a.collect(2, "m")
		a.live(slot)
		b.expectSeries("a", "[m{} 0=1 60=2]")
		b.expectSeries("b", "[]")

		a.collect(3, "m")
		a.stop()
		c.mustHold("a", "b")
		c.expectSeries("a", "[m{} 0=1 60=2 75=3]")

		time.Sleep(slot)
		empty := f.start("a")
		empty.collect(4, "n")
		empty.mustHold("a", "c")
		empty.expectSeries("a", "[m{} 0=1 60=2 75=3 90=stale n{} 90=4]")
	})
}

func TestSeriesAreHandedOver(t *testing.T) {
	simulate(t, func(t *testing.T, f *fleet) {
		old := f.start("a").fill(time.Minute, 0)
		for range 3 {
			time.Sleep(slot)
			old.collect(1, "m", "n")
		}
		time.Sleep(time.Second)
		next := f.start("a")
		next.collect(2, "m")
		f.must(next.Inherit(t.Context(), old.address))
		old.stop()
		next.expectSeries("a", "[m{} 15=1 30=1 45=1 46=2 n{} 15=1 30=1 45=1 46=stale]")
		if r := next.Report(); len(r.Copies) > 0 || len(next.ownSeries.Blocks("a", "samples")) > 0 {
			t.Errorf("the series have changed the report or have samples: %+v", r)
		}
	})
}

// The kubelet evicts an agent that exceeds the limit of its volume. The margin is for the stores that the
// ring sets aside, and for temporary files.
func TestBudgetsFitTheVolume(t *testing.T) {
	manifest, err := os.ReadFile("../../manifests/base/agent.yaml")
	if err != nil {
		t.Fatal(err)
	}
	limits := regexp.MustCompile(`name: data\s+emptyDir:\s+sizeLimit: (\d+)Mi`).FindAllSubmatch(manifest, -1)
	if len(limits) != 1 {
		t.Fatalf("the manifest has %d limits", len(limits))
	}
	limit, _ := strconv.ParseInt(string(limits[0][1]), 10, 64)
	const margin = ring.DefaultMaxDisk / 2
	if need := ring.DefaultMaxDisk + changelog.Budget(ring.DefaultMaxDisk) + clusterlog.Budget(ring.DefaultMaxDisk) + series.DefaultBudget + DefaultBudget + margin; need > limit<<20 {
		t.Errorf("the budgets need %d MiB, and the volume has %d MiB", need>>20, limit)
	}
}
