package catalog

import (
	"math"
	"slices"
	"strconv"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/storage"

	"github.com/rollcall-metrics/rollcall/aggregator/promql/seriesset"
	"github.com/rollcall-metrics/rollcall/pkg/exposition"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/summary"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
)

// A Derivation computes the values of a family from those of its metric.
type Derivation struct {
	// value converts one point. start is when its entity started, in Unix seconds.
	value func(p aggregate.Point, start float64) float64
	// perCore creates a series for each core of a node. Each core gets an equal share of the node's
	// values.
	perCore bool
	// Idle marks the idle time, which is a counter although its estimate can fall; see [storable].
	Idle bool
}

// derivedFamilies returns the families that have a derivation.
func derivedFamilies() []*Family {
	const coreSeconds, coreHelp = "node_cpu_seconds_total", "Seconds that a core was used (mode user) or idle; all cores of a node have the same."
	ofMode := func(mode string) summary.ConstantLabels {
		return summary.ConstantLabels{model.Nodes: {"job": summary.NodeExporter, "mode": mode}}
	}
	ofExporter := summary.ConstantLabels{model.Nodes: {"job": summary.NodeExporter}}
	ofContainers := summary.ConstantLabels{model.Containers: summary.KubeletLabels(model.Containers, exposition.Cadvisor)}
	ofCgroups := summary.ConstantLabels{}
	for _, kind := range []model.Kinds{model.Nodes, model.Pods, model.Containers} {
		ofCgroups[kind] = summary.KubeletLabels(kind, exposition.Cadvisor)
	}
	measured := &Derivation{value: func(p aggregate.Point, _ float64) float64 { return float64(p.T / 1000) }}
	started := &Derivation{value: func(_ aggregate.Point, start float64) float64 { return start }}
	return []*Family{
		{
			summary.NewFamily(coreSeconds, coreHelp, model.CPUTotal, ofMode("idle")),
			&Derivation{value: func(p aggregate.Point, start float64) float64 { return max(0, float64(p.T/1000)-start-p.V) }, perCore: true, Idle: true},
		},
		{
			summary.NewFamily(coreSeconds, coreHelp, model.CPUTotal, ofMode("user")),
			&Derivation{value: func(p aggregate.Point, _ float64) float64 { return p.V }, perCore: true},
		},
		{summary.NewFamily(exposition.StartTime, "When the container was started, in Unix seconds.", model.Measured, ofContainers), started},
		{summary.NewFamily("node_boot_time_seconds", "When the node was started, in Unix seconds.", model.Measured, ofExporter), started},
		{summary.NewFamily("node_time_seconds", "When the node was measured, in Unix seconds.", model.Measured, ofExporter), measured},
		{summary.NewFamily("container_last_seen", "When the container, pod or node was measured, in Unix seconds.", model.Measured, ofCgroups), measured},
	}
}

// Derive adds the matching series that are derived from the points of one series. cores are those
// of its node. intervals are those of the points, or empty for
// measurements only. hints has the period of the query.
func (d *Derivation) Derive(l labels.Labels, ms model.Matchers, found *query.RunSeries, points []aggregate.Point, cores Cores, intervals aggregate.Intervals, hints *storage.SelectHints, set *seriesset.Set) error {
	runs := found.Runs
	points = slices.Clone(points)
	// lost is the CPU time before the counter's resets since the boot. Without it, the idle time
	// would jump by that much. shift keeps each core's time continuous if the number of cores changes.
	var booted, previous, lost, shift float64
	for i := range points {
		p := &points[i]
		if p.IsStale() {
			continue
		}
		runs = summary.Since(runs, p.T)
		start := float64(runs[0].Start)
		n := 1
		if d.perCore {
			n = cores.At(p.T)
		}
		continues := d.perCore && i > 0 && start-booted < sameBoot && min(n, cores.At(points[i-1].T)) > 0
		if continues {
			total := previous + lost
			shift += total/float64(cores.At(points[i-1].T)) - total/float64(n)
		} else {
			lost, shift = 0, 0
		}
		if continues && p.V < previous {
			lost += previous
		}
		previous = p.V
		p.V = d.value(aggregate.Point{T: p.T, V: (p.V+lost)/float64(n) + shift}, start)
		if continues {
			p.V = max(p.V, points[i-1].V) // With times in whole seconds, a busy core's idle time could decrease.
			start = booted
		}
		booted = start
	}
	if !d.perCore {
		return set.Add(seriesset.Sampled(l, points))
	}
	if d.Idle && len(intervals) == 0 {
		points = storable(points, hints.Start)
		if len(points) == 0 {
			return nil
		}
	}
	measurements := len(points)
	points = resample(points, intervals, hints.End)
	if err := set.Reserve(int64(cap(points)-measurements) * seriesset.PointBytes); err != nil {
		return err
	}
	for _, core := range CoreLabels(l, ms, cores.Max(0, math.MaxInt64)) {
		number, _ := strconv.Atoi(core.Get(coreLabel))
		own := cores.of(number, points)
		if len(own) == 0 {
			continue
		}
		if err := set.Add(seriesset.Sampled(core, own)); err != nil {
			return err
		}
	}
	return nil
}

// IdleHistory is how far before its period a query reads the idle time that another system stores.
const IdleHistory = 15 * time.Minute

// storable returns those points of an idle time from start on that are not below any earlier result.
// The points must begin [IdleHistory] before start, and fall only at a reboot.
//
// Times of measurement are whole seconds, so the estimate is up to a second low. A point that exceeds the
// first by a second therefore exceeds all estimates before the first, too. The other points belong to a
// node that was saturated all the while. They are omitted, because a store takes any fall for a reset.
func storable(points []aggregate.Point, start int64) []aggregate.Point {
	first := points[0]
	hasEarlier := first.T+(IdleHistory-time.Minute).Milliseconds() < start
	return slices.DeleteFunc(points, func(p aggregate.Point) bool {
		return p.T < start || hasEarlier && first.V <= p.V && p.V < first.V+1
	})
}

// coreLabel holds the number of a core.
const coreLabel = "cpu"

// CoreLabels returns the labels of those of a node's n cores that match. l lacks only coreLabel.
func CoreLabels(l labels.Labels, ms model.Matchers, n int) []labels.Labels {
	var all []labels.Labels
	b := labels.NewBuilder(l)
	for core := range n {
		if number := strconv.Itoa(core); ms.Match(coreLabel, number) {
			all = append(all, b.Set(coreLabel, number).Labels())
		}
	}
	return all
}

// sameBoot is how much a node's start time may vary without a reboot, in seconds. A kubelet
// recomputes that time when it restarts.
const sameBoot = 60

// MaxDelay is how late a measurement may be, in milliseconds. Kubelets measure every 10 to 20 s,
// and agents read the last measurement every 15 s.
const MaxDelay = 45_000

// resample returns a counter's value at every slot until end, by linear interpolation and
// extrapolation. The engine lowers a rate if seconds are missing at either end of its window. An
// idle core would then seem busy, because its usage is 1 minus the rate of the mode idle.
func resample(points []aggregate.Point, intervals aggregate.Intervals, end int64) []aggregate.Point {
	if len(points) < 2 || len(intervals) == 0 {
		return points
	}
	slotAfter := func(t int64) int64 {
		slot := intervals.At(t).Milliseconds()
		return (t/slot + 1) * slot
	}
	maxDelay := func(p aggregate.Point) int64 { return max(MaxDelay, intervals.At(p.T).Milliseconds()) }
	var all []aggregate.Point
	last := points[len(points)-1]
	end = min(end, last.T+maxDelay(last))
	i := 1 // Interpolate between points i-1 and i.
	for t := slotAfter(points[0].T - 1); t <= end; t = slotAfter(t) {
		for i < len(points)-1 && points[i].T < t {
			i++
		}
		from, to := points[i-1], points[i]
		switch {
		case t < to.T && to.T-from.T > 2*max(maxDelay(from), maxDelay(to)): // a gap
		case to.V >= from.V:
			all = append(all, aggregate.Point{T: t, V: from.V + (to.V-from.V)/float64(to.T-from.T)*float64(t-from.T)})
		case t >= to.T: // a counter reset
			all = append(all, aggregate.Point{T: t, V: to.V})
		}
	}
	return all
}
