package capacity

import (
	"math"
	"strings"
	"testing"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/report/capacity"
)

func TestTrend(t *testing.T) {
	const hour, none = 3600, "The requests show no steady growth."
	steady := func(hours float64) float64 { return 40_000 + 1000*hours }
	for name, c := range map[string]struct {
		hours, steps int64
		millicores   func(hours float64) float64
		isIncomplete bool
		want         string
	}{
		"steady growth":           {24, 120, steady, false, "by 24.00 cores a day. At that rate, they reach the allocatable in about 36 hours."},
		"pods added for a week":   {168, 120, func(h float64) float64 { return 40_000 + 500*math.Floor(h/2) }, false, "they reach the allocatable in about 3 days"},
		"an end that is far away": {24, 120, func(h float64) float64 { return 40_000 + 200*h }, false, "by 4.80 cores a day.$"},
		"constant requests":       {24, 120, func(float64) float64 { return 40_000 }, false, none},
		"a slight rise":           {24, 120, func(h float64) float64 { return 40_000 + 10*h }, false, none},
		"one jump":                {24, 120, func(h float64) float64 { return 40_000 + 30_000*math.Floor(h/13) }, false, none},
		"a daily cycle":           {24, 120, func(h float64) float64 { return 50_000 + 20_000*math.Cos(h/24*2*math.Pi) }, false, none},
		"a rise since noon":       {24, 120, func(h float64) float64 { return steady(max(0, h-12)) }, false, none},
		"half a day":              {12, 120, steady, false, "needs a day of history"},
		"few points":              {24, 24, steady, false, "the step is too long"},
		"missing history":         {24, 120, steady, true, "history is missing"},
	} {
		t.Run(name, func(t *testing.T) {
			grid := capacity.Grid{Period: period.Period{To: c.hours * hour}, Step: c.hours * hour / c.steps}
			g := apiv1.NodeGroup{Nodes: 1}
			g.CPU.Allocatable = new(100_000.0)
			g.Memory.Allocatable = new(1.0)
			for i := range c.steps {
				g.CPU.RequestedPoints = append(g.CPU.RequestedPoints, new(c.millicores(float64(i*grid.Step)/hour)))
			}
			addTrend(&g, grid, !c.isIncomplete)
			if !strings.Contains(g.Trend+"$", c.want) {
				t.Errorf("got %q, want %q", g.Trend, c.want)
			}
		})
	}
}
