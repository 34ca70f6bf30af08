package plan

import (
	"slices"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
)

const day = 24 * time.Hour

// until returns an aggregate whose last step is at end.
func until(end time.Time, length, step, window time.Duration) eval.Operation {
	return eval.Operation{Start: end.Add(-length).UnixMilli(), End: end.UnixMilli(), Step: step, Window: window}
}

func TestSplit(t *testing.T) {
	now := time.Date(2026, 1, 15, 13, 0, 0, 0, time.UTC)
	for name, tt := range map[string]struct {
		op    eval.Operation
		steps []int
	}{
		"instant":           {until(now, 0, 0, 14*day), []int{1}},
		"a day":             {until(now, day, time.Minute, time.Minute), []int{1441}},
		"a day, many steps": {until(now, day, 5*time.Second, time.Minute), []int{2500, 2500, 2500, 2500, 2500, 2500, 2281}},
		"two weeks":         {until(now, 14*day, time.Hour, time.Hour), []int{337}},
		"a week of minutes": {until(now, 7*day, time.Minute, time.Minute), []int{2500, 2500, 2500, 2500, 81}},
		"KRR":               {until(now, 14*day, 75*time.Second, 75*time.Second), []int{2500, 2500, 2500, 2500, 2500, 2500, 1129}},
	} {
		t.Run(name, func(t *testing.T) {
			var steps []int
			next := tt.op.Start
			for _, part := range Split(tt.op) {
				if part.Start != next {
					t.Errorf("a part starts at %d, want %d", part.Start, next)
				}
				next = part.End + part.Step.Milliseconds()
				steps = append(steps, part.Steps())
			}
			if !slices.Equal(steps, tt.steps) {
				t.Errorf("the parts have %v steps, want %v", steps, tt.steps)
			}
		})
	}
}
