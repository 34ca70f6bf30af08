package aggregate

// A Rollup is all that most functions need of some consecutive points. The zero Rollup has none.
type Rollup struct {
	first, last            Point
	count, changes, resets int32
	sum, min, max          float64
	// dropped is the sum of a counter's values before its resets.
	dropped float64
}

// RollupOf returns the rollup of some points, which must be sorted by time. It ignores stale markers.
func RollupOf(points []Point) (d Rollup) {
	var sum total
	for _, p := range points {
		if p.IsStale() {
			continue
		}
		if d.count == 0 {
			d = Rollup{first: p, min: p.V, max: p.V}
		} else {
			d.addChange(p.V)
		}
		d.last = p
		d.count++
		d.min = Min.Combine(d.min, p.V)
		d.max = Max.Combine(d.max, p.V)
		sum.add(p.V)
	}
	d.sum = sum.value()
	return d
}

// Append adds later points.
func (d *Rollup) Append(later *Rollup) {
	if later.count == 0 {
		return
	}
	if d.count == 0 {
		*d = *later
		return
	}
	d.addChange(later.first.V)
	d.last = later.last
	d.count += later.count
	d.changes += later.changes
	d.resets += later.resets
	d.sum += later.sum
	d.min = Min.Combine(d.min, later.min)
	d.max = Max.Combine(d.max, later.max)
	d.dropped += later.dropped
}

// addChange counts the change from the last value to the next.
func (d *Rollup) addChange(next float64) {
	if isChange(d.last.V, next) {
		d.changes++
	}
	if next < d.last.V {
		d.resets++
		d.dropped += d.last.V
	}
}

// SupportsRollups reports whether [Rollup.Value] supports the function.
func (f Function) SupportsRollups() bool {
	_, ok := (&Rollup{count: 2}).Value(f, 0, 1)
	return ok
}

// Value returns the value of a function, if the rollup has all points in the window (from, to], in Unix milliseconds.
func (d *Rollup) Value(f Function, from, to int64) (_ float64, ok bool) {
	ends := extent{first: d.first, last: d.last, count: int(d.count), from: from, to: to}
	grown := d.last.V - d.first.V
	isSlope := d.resets == 0 && coversWindow(d.first, d.last, int(d.count), from, to) // as in [Function.StepsOr], which rounds the same
	switch f {
	case "rate":
		if isSlope {
			return slope(d.first, d.last, 1000), true
		}
		return ends.extrapolate(grown+d.dropped, true) / (float64(to-from) / 1000), d.count > 1
	case "increase":
		if isSlope {
			return slope(d.first, d.last, float64(to-from)), true
		}
		return ends.extrapolate(grown+d.dropped, true), d.count > 1
	case "delta":
		return ends.extrapolate(grown, false), d.count > 1
	case "last_over_time":
		return d.last.V, d.count > 0
	case "avg_over_time":
		return d.sum / float64(d.count), d.count > 0
	case "sum_over_time":
		return d.sum, d.count > 0
	case "min_over_time":
		return d.min, d.count > 0
	case "max_over_time":
		return d.max, d.count > 0
	case "count_over_time":
		return float64(d.count), d.count > 0
	case "present_over_time":
		return 1, d.count > 0
	case "changes":
		return float64(d.changes), d.count > 0
	case "resets":
		return float64(d.resets), d.count > 0
	}
	return 0, false
}
