package problems

import (
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/rollcall-metrics/rollcall/pkg/report/growth"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// traceLimit is the memory for which the JVMs sized their heaps, in MiB.
const traceLimit = 512

// readTraces returns the memory of real programs in MiB, with a sample every 15 s.
func readTraces(t *testing.T) map[string][]float64 {
	t.Helper()
	text, err := os.ReadFile("testdata/heaps/traces.txt")
	if err != nil {
		t.Fatal(err)
	}
	traces := map[string][]float64{}
	for line := range strings.Lines(string(text)) {
		name, samples, _ := strings.Cut(line, " ")
		if name == "#" {
			continue
		}
		for sample := range strings.FieldsSeq(samples) {
			value, err := strconv.ParseFloat(sample, 64)
			if err != nil {
				t.Fatal(err)
			}
			traces[name] = append(traces[name], value)
		}
	}
	return traces
}

// minutesAsLeak replays a trace, and returns for how long it is listed as a leak. Time is stretched by a divisor of 8.
// last is the end of the container's previous run, or nil.
func minutesAsLeak(trace []float64, stretch int, last *state.Termination) (minutes int) {
	var points []growth.Point
	at := int64(now)
	for samples := range slices.Chunk(trace, growth.Step/15/stretch) {
		at += growth.Step
		if at <= now+2*growth.Step { // The start-up and the least rise are those of the package aggregator/report/growth.
			continue
		}
		used := slices.Min(samples)
		points = append(points, growth.Point{Time: at, Value: used})
		g := growth.Find(points, max(8, 0.05*used), traceLimit)
		if g == nil {
			continue
		}
		f := &Facts{Now: at, Pods: map[Name]*state.Object{}}
		f.pod("a", status{Name: "app", Running: now, Last: last}).Pod.Spec.Containers[1].Resources = memory(traceLimit)
		f.Memory = []Memory{{Pod: Name{"shop", "a"}, Container: "app", Node: "n1", Slot: at, Bytes: uint64(used)}}
		f.Growing = []Leak{{Container: growth.Container{Namespace: "shop", Pod: "a", Name: "app", Limit: traceLimit, Growth: *g}}}
		minutes += len(leaks(f)) * growth.Step / 60
	}
	return minutes
}

// The traces last about an hour. Stretching them stands in for programs that allocate more slowly.
func TestLeaksOfRealPrograms(t *testing.T) {
	killed := ended(state.OOMKilled, 137, 4*hour, 0)
	for name, trace := range readTraces(t) {
		t.Run(name, func(t *testing.T) {
			isLeak := strings.HasSuffix(name, "-leak")
			found := false
			for _, stretch := range []int{1, 2, 4, 8} {
				firstRun := minutesAsLeak(trace, stretch, nil)
				afterKill := minutesAsLeak(trace, stretch, killed)
				t.Logf("stretched %d times: listed for %d min, or %d min after a kill", stretch, firstRun, afterKill)
				if !isLeak && firstRun > 0 {
					t.Errorf("stretched %d times: a false alarm", stretch)
				}
				found = found || afterKill > 0
			}
			if isLeak && !found {
				t.Error("the leak is not found after a kill")
			}
		})
	}
}
