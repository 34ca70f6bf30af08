package capacity

import (
	"fmt"
	"strings"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/report/capacity"
	"github.com/rollcall-metrics/rollcall/pkg/report/growth"
)

const (
	// minTrendSeconds is the least time that can show a trend. In less than about a day, the rise of a daily cycle looks like growth.
	minTrendSeconds = 22 * 3600
	// minTrendPoints is the least number of points that can show a trend. Package growth compares six parts of several points.
	minTrendPoints = 48
	// minRise is the least share of the allocatable resources by which requests must have grown.
	minRise = 0.02
	// reach limits how far an estimate lies ahead, as a multiple of the time in which the growth was seen.
	reach = 3
)

// addTrend sets the growth of a group's requests, and the sentences that describe it.
func addTrend(g *apiv1.NodeGroup, grid capacity.Grid, isComplete bool) {
	points := knownPoints(g.CPU.RequestedPoints, grid)
	switch {
	case g.Nodes == 0:
		g.Trend = "No trend: no node is known at the end of the period."
	case len(points) == 0 || points[len(points)-1].Time-points[0].Time < minTrendSeconds:
		g.Trend = "No trend: that needs a day of history."
	case len(points) < minTrendPoints:
		g.Trend = "No trend: the step is too long."
	case !isComplete:
		g.Trend = "No trend: some of the history is missing."
	default:
		g.CPU.Growth = findGrowth(&g.CPU, grid)
		g.Memory.Growth = findGrowth(&g.Memory, grid)
		g.Trend = trendText(g, grid.To)
	}
}

func knownPoints(values []*float64, grid capacity.Grid) (points []growth.Point) {
	for i, v := range values {
		if v != nil {
			points = append(points, growth.Point{Time: grid.Start() + int64(i)*grid.Step, Value: *v})
		}
	}
	return points
}

// findGrowth returns the growth of the requests if it has lasted long enough, or nil. It has no estimate that lies too far ahead.
func findGrowth(r *apiv1.ResourceCapacity, grid capacity.Grid) *growth.Growth {
	allocatable := *r.Allocatable
	g := growth.Find(knownPoints(r.RequestedPoints, grid), minRise*allocatable, allocatable)
	if g == nil || grid.To-g.Since < minTrendSeconds {
		return nil
	}
	if g.FullAt-grid.To > reach*(grid.To-g.Since) {
		g.FullAt = 0
	}
	return g
}

// trendText describes the growth of both resources. end is that of the period.
func trendText(g *apiv1.NodeGroup, end int64) string {
	var sentences []string
	describe := func(resource string, of *growth.Growth, amount func(float64) string) {
		if of == nil {
			return
		}
		text := fmt.Sprintf("%s requests have grown steadily, by %s a day.", resource, amount(24*of.PerHour))
		if of.FullAt > end {
			text += fmt.Sprintf(" At that rate, they reach the allocatable in about %s.", roughly(of.FullAt-end))
		}
		sentences = append(sentences, text)
	}
	describe("CPU", g.CPU.Growth, func(millicores float64) string { return fmt.Sprintf("%.2f cores", millicores/1000) })
	describe("Memory", g.Memory.Growth, func(bytes float64) string { return obs.Bytes(int64(bytes)) })
	if len(sentences) == 0 {
		return "The requests show no steady growth."
	}
	return strings.Join(sentences, " ")
}

// roughly formats seconds as whole hours, or as days from two days on.
func roughly(seconds int64) string {
	hours := max(1, (seconds+1800)/3600)
	if hours < 48 {
		return obs.Count(hours, "hour")
	}
	return obs.Count((hours+12)/24, "day")
}
