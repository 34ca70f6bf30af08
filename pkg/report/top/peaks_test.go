package top

import (
	"slices"
	"testing"

	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// Each node has a short peak of its own. They share a lower one, whose sum is the highest.
func TestPeakOfAGroupIsThatOfOneSlot(t *testing.T) {
	const seconds, shared = 20 * 3600, 3000
	sources := map[string]*state.Source{}
	for node, own := range map[string]int64{"a": 100, "b": 4000} {
		sources[node] = source(t, seconds, 1, func(_ int, slot int64) uint64 {
			return max(10, map[int64]uint64{own: 900, shared: 600}[slot])
		})
	}
	for _, step := range []int64{0, 600} {
		r := request(Namespaces, seconds, 0)
		r.Step = step
		var reserved int64
		ranking, err := Rank(r, func(o *Operation, _ []string, add func(string, []byte) error) error {
			for node, s := range sources {
				if err := o.Run(s, &state.Filter{}, func(record []byte) error { return add(node, record) }); err != nil {
					return err
				}
			}
			return nil
		}, func(bytes int64) error { reserved += bytes; return nil })
		if err != nil {
			t.Fatal(err)
		}
		got := slices.Collect(ranking.All())[0].CPU
		if got.Peak != 1200 || got.PeakAt != t0+15*shared || got.P95 != 20 || got.Change != 1180 || ranking.PeakStep != 15 {
			t.Errorf("with the step %d: got %+v over %d s", step, got, ranking.PeakStep)
		}
		if reserved < 0 || reserved > 32<<10 {
			t.Errorf("with the step %d: %d bytes remain reserved", step, reserved)
		}
	}
}
