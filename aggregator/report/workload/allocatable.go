package workload

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/report/podlog"
	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/peer/states"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// pastAllocatable returns the allocatable resources of all nodes at a time in Unix seconds, from their change logs.
// It returns zero if a log is unavailable, because the sum would be too low.
func (s *Source) pastAllocatable(ctx context.Context, at int64, timeout time.Duration) apiv1.Amounts {
	if timeout <= 0 {
		return apiv1.Amounts{}
	}
	f := state.Filter{Period: period.Period{From: at, To: at + 1}, Kinds: []state.Kind{state.KindNode}}
	byNode := map[string]apiv1.Amounts{}
	covered, err := s.Fleet.States(ctx, states.Query{Filter: f, Whole: true}, timeout, func(_ string, b []byte) error {
		var log state.Log
		if err := json.Unmarshal(b, &log); err != nil {
			return fmt.Errorf("decode the log: %w", err)
		}
		if err := log.Validate(); err != nil {
			return fmt.Errorf("validate the log: %w", err)
		}
		for i := range log.Histories {
			if h := &log.Histories[i]; h.Kind == state.KindNode && h.Ended() == 0 {
				byNode[h.Name] = podlog.Amounts(h.Last().Node.Allocatable)
			}
		}
		return nil
	})
	if err != nil || !covered.WholeExceptSampleGaps() {
		return apiv1.Amounts{}
	}
	var total apiv1.Amounts
	for _, allocatable := range byNode {
		total = sum(total, allocatable)
	}
	return total
}
