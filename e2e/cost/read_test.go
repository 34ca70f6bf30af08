package cost

import (
	"iter"
	"slices"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/rollcall-metrics/rollcall/agent/ring"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
)

const (
	cpu    = "container_cpu_usage_seconds_total"
	memory = "container_memory_working_set_bytes"
)

// sumOf returns the operation for the sum of a gauge by some labels.
func sumOf(metric string, matchers model.Matchers, by ...string) eval.Operation {
	return eval.Operation{
		Kind: eval.Aggregate, Summary: true, Scope: eval.Scope{AllNamespaces: true, Nodes: true},
		Matchers: matchers.With(model.Equal(model.NameLabel, metric)),
		Lookback: 3 * resolution, DefaultLookback: true, Operator: aggregate.Sum, Grouping: by,
	}
}

// sumOfRates is like sumOf for a counter.
func sumOfRates(metric string, matchers model.Matchers, by ...string) eval.Operation {
	o := sumOf(metric, matchers, by...)
	o.Lookback = 0
	o.DefaultLookback = false
	o.Function = "rate"
	o.Window = 135 * time.Second
	return o
}

// countOf is like sumOf, but counts the series.
func countOf(metric string, matchers model.Matchers, by ...string) eval.Operation {
	o := sumOf(metric, matchers, by...)
	o.Operator = aggregate.Count
	return o
}

// panels returns the operations of the graphs in the dashboards of the fleet and of one namespace. Two more graphs show
// requests, which are in the change log and not in the ring.
func panels() (ofFleet, ofNamespace []eval.Operation) {
	containers := model.Matchers{model.Present(model.ContainerLabel)}
	pods := model.Matchers{model.Present(model.PodLabel), model.Equal(model.ContainerLabel, "")}
	ofFleet = []eval.Operation{
		sumOfRates(cpu, containers, "namespace"),
		sumOf(memory, containers, "namespace"),
		countOf(memory, pods, "namespace"),
		sumOfRates("node_cpu_usage_seconds_total", nil, "node"),
		sumOf("node_memory_working_set_bytes", nil, "node"),
		sumOfRates("node_network_receive_bytes_total", nil),
		sumOfRates("node_network_transmit_bytes_total", nil),
	}
	team := model.Equal(model.NamespaceLabel, "team-02")
	ofNamespace = []eval.Operation{
		sumOfRates(cpu, containers.With(team)),
		sumOf(memory, containers.With(team)),
		sumOfRates(cpu, containers.With(team), "namespace", "pod"),
		sumOf(memory, containers.With(team), "namespace", "pod"),
		sumOfRates(cpu, containers.With(team), "pod"),
		sumOf(memory, containers.With(team), "pod"),
		sumOfRates("container_network_receive_bytes_total", model.Matchers{team}),
		sumOfRates("container_network_transmit_bytes_total", model.Matchers{team}),
		countOf(memory, pods.With(team)),
	}
	return ofFleet, ofNamespace
}

// run runs an operation with a step of 2 minutes from begin until end, in Unix seconds.
func run(t *testing.T, r *ring.Ring, o eval.Operation, end int64) {
	t.Helper()
	o.Step = 2 * time.Minute
	o.Start = begin*1000 + o.Step.Milliseconds()
	o.End = end * 1000
	if err := o.Validate(); err != nil {
		t.Fatal(err)
	}
	chunks := func(q model.Query) iter.Seq2[[]byte, error] { return r.Chunks(t.Context(), q) }
	node := eval.Node{Name: nodeName, Resolution: resolution, Summary: &query.Stored{Node: nodeName, Chunks: chunks}}
	groups := 0
	err := node.Aggregate(t.Context(), &o, 0, func(*eval.Group) error {
		groups++
		return nil
	})
	if err != nil || groups == 0 {
		t.Fatalf("%v returned %d groups and the error %v", o.Matchers, groups, err)
	}
}

// bytesRead returns the bytes that some operations read from a disk, one after the other, once the ring has opened.
func bytesRead(t *testing.T, disk vfs.FS, operations []eval.Operation, end int64) int64 {
	t.Helper()
	fs := &countingFS{FS: disk}
	r := openRing(fs)
	defer r.Close()
	before := fs.bytes.Load()
	for _, o := range operations {
		run(t, r, o, end)
	}
	return fs.bytes.Load() - before
}

func TestDayTakesHalfTheBytes(t *testing.T) {
	const end = begin + 24*3600
	disk := writeHistory(t, end)
	// The first start moves the log into a table, and may compact tables while the bytes are counted.
	bytesRead(t, disk, nil, end)

	t.Run("allocations", func(t *testing.T) { checkAllocations(t, disk, end) })

	ofFleet, ofNamespace := panels()
	for _, c := range []struct {
		name       string
		operations []eval.Operation
		// released is the count of 9bb9f453. To repeat it, copy this package to that commit and run the test with -v.
		released int64
	}{
		{"dashboard", slices.Concat(ofFleet, ofNamespace), 78_238_925},
		{"CPU of one namespace", ofNamespace[:1], 3_055_536},
		{"memory of one namespace", ofNamespace[1:2], 3_644_574},
	} {
		t.Run(c.name, func(t *testing.T) {
			got := bytesRead(t, disk, c.operations, end)
			t.Logf("%d bytes, %.2f of the release's", got, float64(got)/float64(c.released))
			if got == 0 || got > c.released/2 {
				t.Errorf("read %d bytes, want 1 to %d", got, c.released/2)
			}
		})
	}
}
