package workload

import (
	"iter"
	"slices"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/hardware"
	"github.com/rollcall-metrics/rollcall/aggregator/report/podlog/podlogtest"
	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

func cores(n float64) func(*state.Object) {
	return func(o *state.Object) { o.Node.Allocatable = state.Amounts{{Resource: "cpu", Value: n}} }
}

func TestAllocatableIsThatAtTheEndOfThePeriod(t *testing.T) {
	for name, c := range map[string]struct {
		end        int64
		missing    string
		millicores uint64
	}{
		"past":                      {end: t0 + hour - 1, millicores: 3000},
		"after changes":             {end: t0 + hour, millicores: 12_000},
		"past, with a missing node": {end: t0 + hour, missing: "resized"},
		"now":                       {end: time.Now().Unix() + hour, missing: "resized", millicores: 16_000},
	} {
		t.Run(name, func(t *testing.T) {
			f := &podlogtest.Fleet{Since: t0, Missing: c.missing}
			f.AddNode(t0, "deleted", cores(1)).Change(t0 + hour)
			f.AddNode(t0, "resized", cores(2)).Change(t0+hour, cores(4))
			f.AddNode(t0+hour, "added", cores(8))
			current := &hardware.Node{Allocatable: []hardware.Amount{{Resource: "cpu", Value: 16}, {Resource: "memory", Value: mebibyte}}}
			s := sourceOf(f)
			s.Nodes = hardware.SourceFunc(func() iter.Seq[*hardware.Node] { return slices.Values([]*hardware.Node{current}) })
			result, err := s.Select(t.Context(), apiv1.WorkloadRequest{From: t0, To: c.end, Timeout: time.Minute})
			if err != nil {
				t.Fatal(err)
			}
			if got := result.Sum.Allocatable.CPU; got != c.millicores {
				t.Errorf("got %d millicores, want %d", got, c.millicores)
			}
		})
	}
}
