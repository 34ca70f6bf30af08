package story

import "math"

// Units of memory, in bytes.
const (
	mi = 1 << 20
	gi = 1 << 30
	// page is the unit in which the kernel counts memory.
	page = 4096
)

// A load is the usage of a container, or of a node's system, as a function of time.
type load struct {
	// cores and bytes are the usual usage.
	cores, bytes float64
	// daily is the share by which CPU usage rises at the time of day peak, and falls 12 hours later.
	daily float64
	peak  int64
	// leak is the memory that each run gains per second, in bytes.
	leak float64
	// limit caps the memory, in bytes, unless it is 0.
	limit  float64
	bursts []burst
	seed   uint64
}

// A burst is additional usage. It rises between from and full, and falls between until and end.
type burst struct {
	from, full, until, end int64
	cores, bytes           float64
	// throttled is the additional share of the scheduler's periods in which the CPU limit is reached.
	throttled float64
}

// integral returns the seconds that the burst has lasted at t, weighted by its height.
func (b burst) integral(t int64) float64 {
	return rampIntegral(t, b.from, b.full) - rampIntegral(t, b.until, b.end)
}

// cpuSeconds is the integral of CPU usage. Only differences of its values have a meaning. Because rates
// derive from it, the counter of any slot is known without the slots before it.
func (l *load) cpuSeconds(t int64) float64 {
	const radiansPerSecond = 2 * math.Pi / day
	// The slope of noise is at most 1.5/period, so these terms change the rate by at most 30 %.
	usual := float64(t) + 1.5*noise(l.seed, t, slot) + 10*noise(l.seed+1, t, 3*minute) + 100*noise(l.seed+2, t, 30*minute)
	if l.daily > 0 {
		usual += l.daily * math.Sin(float64((t-l.peak)%day)*radiansPerSecond) / radiansPerSecond
	}
	total := l.cores * usual
	for _, b := range l.bursts {
		total += b.cores * b.integral(t)
	}
	return total
}

// spent returns the CPU time between two times, in nanoseconds. It is a whole number of microseconds
// per slot, so that rates are integers and add up exactly.
func (l *load) spent(from, to int64) uint64 {
	const unit = 1000 * slot
	return uint64(max(0, l.cpuSeconds(to)-l.cpuSeconds(from))*1e9/unit) * unit
}

// throttled returns the length of the scheduler's periods between two times in which a limit of so many
// cores was reached, in seconds. Short peaks reach any limit now and then.
func (l *load) throttled(from, to int64, limit float64) float64 {
	total := 0.04 * float64(l.spent(from, to)) / 1e9 / limit
	for _, b := range l.bursts {
		total += b.throttled * (b.integral(to) - b.integral(from))
	}
	return total
}

// memory returns the working set at t of a run that began at start, in bytes.
func (l *load) memory(start, t int64) uint64 {
	warm := 0.6 + 0.4*ramp(t, start, start+2*minute)
	bytes := l.bytes*warm*(0.98+0.005*noise(l.seed+3, t, minute)+0.015*noise(l.seed+4, t, 20*minute)) + l.leak*float64(t-start)
	for _, b := range l.bursts {
		bytes += b.bytes * (ramp(t, b.from, b.full) - ramp(t, b.until, b.end))
	}
	if l.limit > 0 {
		bytes = min(bytes, l.limit)
	}
	return uint64(bytes) / page * page
}

// ramp rises from 0 to 1 between two times.
func ramp(t, from, to int64) float64 {
	switch {
	case t <= from:
		return 0
	case t >= to:
		return 1
	}
	return float64(t-from) / float64(to-from)
}

func rampIntegral(t, from, to int64) float64 {
	return ramp(t, from, to)*float64(min(t, to)-from)/2 + float64(max(0, t-to))
}

// noise is a smooth curve between 0 and 1 that passes through a random value once per period.
func noise(seed uint64, t, period int64) float64 {
	value := func(i int64) float64 { return float64(mix(mix(seed)+uint64(i))>>11) / (1 << 53) }
	t += int64(seed % uint64(period)) // Otherwise all curves would turn at the same times.
	a, b, x := value(t/period), value(t/period+1), float64(t%period)/float64(period)
	return a + (b-a)*x*x*(3-2*x)
}
