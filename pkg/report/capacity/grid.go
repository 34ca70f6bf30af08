package capacity

import (
	"iter"

	"github.com/rollcall-metrics/rollcall/pkg/period"
)

// MaxSteps limits the steps of a [Grid]. Each node returns six numbers for a step.
const MaxSteps = 500

// A Grid divides a period into steps, which begin at the multiples of their length. The first and the last may be partial.
type Grid struct {
	period.Period
	// Step is in seconds. If it is 0, there are no steps.
	Step int64 `json:"step,omitempty"`
}

// Start returns the time at which the first step begins. Step must not be 0.
func (g Grid) Start() int64 { return g.From - g.From%g.Step }

// Len returns the number of steps.
func (g Grid) Len() int {
	if g.Step == 0 || g.Empty() {
		return 0
	}
	return int((g.To-1)/g.Step - g.From/g.Step + 1)
}

// Seconds returns the length of a set in each step.
func (g Grid) Seconds(set period.Set) []float64 {
	all := make([]float64, g.Len())
	for _, p := range set {
		for i, seconds := range g.overlaps(p) {
			all[i] += seconds
		}
	}
	return all
}

// clip returns the part of a period that lies in the grid. It may be empty.
func (g Grid) clip(p period.Period) period.Period {
	return period.Period{From: max(p.From, g.From), To: min(p.To, g.To)}
}

// overlaps yields each step that a period overlaps, with the seconds that they share.
func (g Grid) overlaps(p period.Period) iter.Seq2[int, float64] {
	return func(yield func(int, float64) bool) {
		rest := g.clip(p)
		for g.Step > 0 && !rest.Empty() {
			end := min(rest.To, (rest.From/g.Step+1)*g.Step)
			if !yield(int(rest.From/g.Step-g.From/g.Step), float64(end-rest.From)) {
				return
			}
			rest.From = end
		}
	}
}
