// Package growth finds steady growth in the usage of memory or of a volume, and estimates when it reaches a limit.
//
// A least-squares line also has a slope for a single jump, a warm-up or the teeth of a garbage collector. This
// package therefore splits a window into parts, and first requires that their minima rise evenly.
//
// A cache that fills at a constant rate still counts as growth, and so does the rise of a daily cycle that the previous
// day lacks. Usage that grows in a few large steps does not.
package growth

import (
	"cmp"
	"math"
	"slices"
)

const (
	hour = 3600
	// History is the longest time that counts, in seconds. It includes the previous peak of a daily cycle.
	History = 24 * hour
	// Step is the interval between the points of a series, in seconds.
	Step = 120
	// shortestWindow is the least time that can show growth, in seconds.
	shortestWindow = hour / 2
	// parts is the number of parts of a window.
	parts = 6
	// unevenness limits the ratio between the rise from one part to the next and the mean rise, in both directions.
	unevenness = 2.5
	// slowdown is the lowest ratio of a rate to the one before it. Usage that warms up slows down more.
	slowdown = 0.8
	// margin is the least ratio of a rise to the largest fall. Usage that has fallen before may do so again.
	margin = 2
	// briefPeak is the number of points within which a peak does not count as a fall.
	briefPeak = 5
	// reach limits how far an urgent estimate lies ahead, as a multiple of the time in which the growth was seen.
	reach = 3
	// horizon is the most seconds for which it may lie ahead in any case.
	horizon = 12 * hour
	// warmUpTime is the start of a series that may be a warm-up, and leastAfterWarmUp the time that must follow it.
	// Both are in seconds.
	warmUpTime, leastAfterWarmUp = hour / 2, 3 * hour
)

// A Point is the lowest usage in the [Step] that ends at a time, in Unix seconds.
type Point struct {
	Time  int64
	Value float64
}

// A Growth is a steady rise that lasts until the end of a series.
type Growth struct {
	// PerHour is in the unit of the series.
	PerHour float64 `json:"perHour"`
	// Since is the start of the time in which the rise was seen, in Unix seconds. It may have begun earlier.
	Since int64 `json:"since"`
	// FullAt is when the usage reaches its limit at this rate, in Unix seconds. It is 0 without a limit.
	FullAt int64 `json:"fullAt,omitempty"`
}

// A Container is a container whose memory grows. Amounts are in bytes.
type Container struct {
	Namespace string `json:"namespace"`
	Pod       string `json:"pod"`
	Name      string `json:"name"`
	// Limit is 0 if the container has none.
	Limit uint64 `json:"limit,omitempty"`
	Growth
}

// Urgent reports whether the rise has lasted an hour, and reaches the limit soon enough to trust the estimate.
func (g Growth) Urgent(now int64) bool {
	seen := now - g.Since
	return g.FullAt != 0 && seen >= hour && g.FullAt-now <= min(reach*seen, horizon)
}

// Find returns the growth of a series whose points are sorted by time, or nil. A rise below least does not count.
// limit is 0 if there is none.
func Find(points []Point, least, limit float64) *Growth {
	g := findInWindows(points, least, limit)
	if g != nil || span(points) < warmUpTime+leastAfterWarmUp || mayBeTruncated(points) {
		return g
	}
	return findInWindows(points[indexAt(points, points[0].Time+warmUpTime):], least, limit)
}

// span returns the seconds from the first point to the last.
func span(points []Point) int64 {
	if len(points) == 0 {
		return 0
	}
	return points[len(points)-1].Time - points[0].Time
}

// mayBeTruncated reports whether a series is about as long as the history, and so may have begun earlier.
func mayBeTruncated(points []Point) bool { return span(points) > History-hour }

func findInWindows(points []Point, least, limit float64) *Growth {
	least = max(least, margin*largestFall(points))
	for _, window := range windows(points) {
		perSecond := steadyRate(points[window:], least)
		if perSecond == 0 || !isNew(points[:window], points[window:], perSecond, least) {
			continue
		}
		g := &Growth{PerHour: math.Round(perSecond * hour), Since: points[window].Time}
		if last := points[len(points)-1]; limit > 0 {
			g.FullAt = last.Time + int64(max(0, limit-last.Value)/perSecond)
		}
		return g
	}
	return nil
}

// windows returns the index of the first point of each window, longest first. The first is the whole series. Each
// other one follows a time of its own length.
func windows(points []Point) (starts []int) {
	if len(points) == 0 {
		return nil
	}
	end := points[len(points)-1].Time
	length := end - points[0].Time
	if length >= shortestWindow {
		starts = append(starts, 0)
	}
	for _, seconds := range []int64{11 * hour, 6 * hour, 3 * hour, 3 * hour / 2} {
		if 2*seconds <= length {
			starts = append(starts, indexAt(points, end-seconds))
		}
	}
	return starts
}

// indexAt returns the index of the first point that is not before a time.
func indexAt(points []Point, t int64) int {
	i, _ := slices.BinarySearchFunc(points, t, func(p Point, t int64) int { return cmp.Compare(p.Time, t) })
	return i
}

func byValue(a, b Point) int { return cmp.Compare(a.Value, b.Value) }

// largestFall returns the largest difference between a value and a later one, apart from brief peaks. A peak at the
// start of a truncated series may have been long, as that of a daily reset is.
func largestFall(points []Point) (fall float64) {
	var highest float64
	if mayBeTruncated(points) {
		highest = points[0].Value
	}
	for i := range len(points) - briefPeak + 1 {
		value := lowest(points[i : i+briefPeak])
		highest = max(highest, value)
		fall = max(fall, highest-value)
	}
	return fall
}

// steadyRate returns the rise per second in a window, or 0 unless it is steady and amounts to least.
func steadyRate(window []Point, least float64) float64 {
	first, length := window[0].Time, window[len(window)-1].Time-window[0].Time
	if length < shortestWindow {
		return 0
	}
	var minima [parts]float64
	var starts [parts]int64
	for i := range int64(parts) {
		part := window[indexAt(window, first+i*(length+1)/parts):indexAt(window, first+(i+1)*(length+1)/parts)]
		if len(part) == 0 {
			return 0
		}
		minima[i], starts[i] = lowest(part), part[0].Time
	}
	rate := func(from, to int) float64 { return (minima[to] - minima[from]) / float64(starts[to]-starts[from]) }
	mean, half := rate(0, parts-1), indexAt(window, starts[parts/2])
	if mean <= 0 || minima[parts-1]-minima[0] < least {
		return 0
	}
	if earlier, later := slope(window[:half]), slope(window[half:]); later < slowdown*earlier || later > unevenness*earlier {
		return 0
	}
	for i := range parts - 1 {
		if r := rate(i, i+1); r < mean/unevenness || r > mean*unevenness {
			return 0
		}
	}
	// The minimum of a rising part is at its start, so the minima do not show how the last part ends.
	if last := window[indexAt(window, starts[parts-1]):]; levelsOff(last, mean) || runsAway(last, mean, least) {
		return 0
	}
	return max(0, slope(window))
}

// levelsOff reports whether the last quarter of a part is far below the line of a rate per second.
func levelsOff(part []Point, rate float64) bool {
	tail := part[max(0, len(part)-max(2, len(part)/4)):]
	return lowest(tail)-lowest(part) < rate/unevenness*float64(tail[0].Time-part[0].Time)
}

// runsAway reports whether a part ends far above the line of a rate per second, or rises far faster in its last hour.
func runsAway(part []Point, rate, least float64) bool {
	newest := part[max(0, len(part)-briefPeak):]
	if lowest(newest)-lowest(part) > least+rate*unevenness*float64(newest[0].Time-part[0].Time) {
		return true
	}
	lastHour := part[indexAt(part, part[len(part)-1].Time-hour):]
	return span(part) > hour && len(lastHour) > briefPeak && slope(lastHour) > max(rate*unevenness, least/hour)
}

func lowest(points []Point) float64 { return slices.MinFunc(points, byValue).Value }

// slope returns the median rise per second between the points that are half a series apart. Unlike a least-squares line,
// it ignores brief peaks. There must be at least two points.
func slope(points []Point) float64 {
	lag := len(points) / 2
	rates := make([]float64, len(points)-lag)
	for i := range rates {
		from, to := points[i], points[i+lag]
		rates[i] = (to.Value - from.Value) / float64(to.Time-from.Time)
	}
	slices.Sort(rates)
	return rates[len(rates)/2]
}

// isNew reports whether the rise in a window neither repeats an earlier one, nor ends a faster one.
func isNew(before, window []Point, perSecond, least float64) bool {
	if len(before) == 0 {
		return true
	}
	first, last := window[0], window[len(window)-1]
	if last.Value < slices.MaxFunc(before, byValue).Value+least {
		return false
	}
	earlier := before[indexAt(before, 2*first.Time-last.Time):]
	return len(earlier) < 2 || perSecond >= slowdown*slope(earlier)
}
