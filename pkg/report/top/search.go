package top

import (
	"cmp"
	"math"
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/report/usage"
)

const (
	// rounding is the relative error of sums that were added up in different orders.
	rounding = 1e-13
	// growth is the number of buckets that a search probes next, for each one that it has probed. The first
	// ones usually rule out the others, and four runs reach all of [groupBuckets].
	growth = 4
)

// A bucketState is the progress of a search in one bucket.
type bucketState uint8

const (
	observed    bucketState = iota // All its sums are known, or it has none.
	pending                        // Only its bounds are known.
	unavailable                    // Its sums cannot be fetched.
)

// A search finds the extremes of one metric of a group, and keeps them in its track. At any time, the true
// peak is at least the track's, and the true lowest value is at most the track's.
type search struct {
	*track
	group  *summary
	metric int

	buckets grid
	end     int64 // see [Request.End]
	// interval is the length of the probed slots, in seconds. It divides the width of the buckets.
	interval int64
	states   []bucketState
	probed   int // buckets
	// occurred is set once the track's peak is the sum of a slot.
	occurred bool
	// slots, if not nil, has the observed sums for the percentile.
	slots *usage.Distribution
}

// newSearch begins the search in a track that has samples and bounds.
func newSearch(r *Request, group *summary, metric int) *search {
	t := &group.tracks[metric]
	s := &search{track: t, group: group, metric: metric, buckets: r.buckets(), end: r.End}
	s.interval = gcd(s.buckets.width, t.bounds.interval)
	s.states = make([]bucketState, s.buckets.n)
	if r.P95OfSlots {
		s.slots = new(usage.Distribution)
	}

	ofNodes := *t
	r.summarizeBuckets(t)
	if s.onOneNode() || ofNodes.peak > t.peak {
		t.peak = ofNodes.peak
		t.peakAt = ofNodes.peakAt
	}
	if s.onOneNode() {
		t.low = ofNodes.low
		s.occurred = true
	}

	for bucket, seconds := range s.buckets.seconds(t.sampled) {
		switch {
		case seconds == 0:
		case t.bounds.above.at(bucket) == 0: // The sum is constant.
			s.observe(s.highest(bucket), s.window(bucket).From, seconds)
		case s.slotsIn(bucket) > maxProbedSlots:
			s.states[bucket] = unavailable
		default:
			s.states[bucket] = pending
		}
	}
	return s
}

// onOneNode reports whether one node has all samples, and has therefore sent the true extremes.
func (s *search) onOneNode() bool { return len(s.group.nodes) == 1 }

func (s *search) highest(bucket int) float64 {
	return (s.curve.at(bucket) + s.bounds.above.at(bucket)) / float64(s.buckets.width)
}

func (s *search) lowest(bucket int) float64 {
	return (s.curve.at(bucket) - s.bounds.below.at(bucket)) / float64(s.buckets.width)
}

// window returns a bucket without the slots before the first sample and after the last.
func (s *search) window(bucket int) period.Period {
	w := s.buckets.bucket(bucket)
	sampled := s.sampled.Bounds()
	w.From += max(0, sampled.From-w.From) / s.interval * s.interval
	w.To -= max(0, w.To-sampled.To) / s.interval * s.interval
	return w
}

func (s *search) slotsIn(bucket int) int64 {
	w := s.window(bucket)
	return (w.To - w.From) / s.interval
}

// exceeds reports whether a is higher than b by more than rounding explains.
func exceeds(a, b float64) bool { return a > b*(1+rounding) }

// isPeak reports whether a sum at a time would replace the peak. Of equal sums, the first counts.
func (s *search) isPeak(sum float64, at int64) bool {
	if exceeds(s.peak, sum) {
		return false
	}
	return !s.occurred || exceeds(sum, s.peak) || at < s.peakAt
}

// observe adds a sum that lasted some seconds.
func (s *search) observe(sum float64, at, seconds int64) {
	if s.isPeak(sum, at) {
		s.peak = sum
		s.peakAt = at
		s.occurred = true
	}
	if sum < s.low {
		s.low = sum
	}
	if s.slots != nil {
		s.slots.AddTimes(uint64(math.Round(sum/s.percentileUnit())), uint32(seconds))
	}
}

func (s *search) percentileUnit() float64 {
	if s.metric == cpu {
		return nanocores
	}
	return 1
}

// limits returns values between which all sums lie.
func (s *search) limits() (low, high float64) {
	low, high = s.low, s.peak
	for bucket, state := range s.states {
		if state != observed && !s.onOneNode() {
			low = min(low, s.lowest(bucket))
			high = max(high, s.highest(bucket))
		}
	}
	return low, high
}

// mayBeLower reports whether the group's change may be too low, because its lowest sum is not known.
func (s *search) mayBeLower() bool {
	low, _ := s.limits()
	return !s.group.wasAbsent() && exceeds(s.low, low)
}

// pendingBuckets returns all buckets that can still be probed.
func (s *search) pendingBuckets() (buckets []int) {
	for bucket, state := range s.states {
		if state == pending {
			buckets = append(buckets, bucket)
		}
	}
	return buckets
}

// estimatedBucket returns the bucket of a peak that is only an estimate, if any. One of its sums is at least as high.
func (s *search) estimatedBucket() []int {
	bucket := s.buckets.index(s.peakAt)
	if s.occurred || !slices.Contains(s.pendingBuckets(), bucket) {
		return nil
	}
	return []int{bucket}
}

// nextBuckets returns the next buckets for both extremes.
func (s *search) nextBuckets() []int {
	return slices.Concat(s.estimatedBucket(), s.peakBuckets(), s.lowBuckets())
}

// peakBuckets returns the next buckets that may hold the peak, the most promising first.
func (s *search) peakBuckets() []int {
	if s.onOneNode() {
		return nil
	}
	buckets := slices.DeleteFunc(s.pendingBuckets(), func(b int) bool { return !s.isPeak(s.highest(b), s.buckets.bucket(b).From) })
	slices.SortStableFunc(buckets, func(a, b int) int { return cmp.Compare(s.highest(b), s.highest(a)) })
	return s.nextOf(buckets)
}

// lowBuckets is like peakBuckets, for the lowest value.
func (s *search) lowBuckets() []int {
	if s.onOneNode() || s.group.wasAbsent() {
		return nil
	}
	buckets := slices.DeleteFunc(s.pendingBuckets(), func(b int) bool { return !exceeds(s.low, s.lowest(b)) })
	slices.SortStableFunc(buckets, func(a, b int) int { return cmp.Compare(s.lowest(a), s.lowest(b)) })
	return s.nextOf(buckets)
}

func (s *search) nextOf(buckets []int) []int {
	return buckets[:min(len(buckets), max(1, growth*s.probed))]
}

// probe returns a probe for as many of some buckets as one operation allows.
func (s *search) probe(buckets []int) Probe {
	var windows []period.Period
	var slots int64
	for _, bucket := range buckets {
		slots += s.slotsIn(bucket)
		if slots > maxProbedSlots {
			break
		}
		windows = append(windows, s.window(bucket))
	}
	k := s.group.key
	return Probe{Namespace: k.namespace, Name: k.name, Kind: k.kind, Metric: s.metric, Interval: s.interval, Periods: period.Of(windows...)}
}

// addProbed adds the sums of all nodes for a probe, and reports whether they were complete.
func (s *search) addProbed(p *Probe, sums []float64) bool {
	complete := true
	for _, q := range p.Periods {
		for bucket, seconds := range s.buckets.overlaps(q) {
			n := seconds / s.interval
			s.addBucket(bucket, sums[:n])
			sums = sums[n:]
			complete = complete && s.states[bucket] == observed
		}
	}
	return complete
}

// addBucket adds the sums in a bucket's window. If they amount to less than in the first run, they lack
// a node or some of its samples, and so did not occur.
func (s *search) addBucket(bucket int, sums []float64) {
	s.probed++
	var total float64
	for _, sum := range sums {
		total += sum
	}
	if exceeds(s.curve.at(bucket), total*float64(s.interval)) {
		s.states[bucket] = unavailable
		return
	}
	s.states[bucket] = observed
	w := s.window(bucket)
	w.To = min(w.To, s.end+1)
	for _, p := range s.sampled.Within(w) {
		i := (p.From - w.From) / s.interval
		for at := p.From; at < p.To; at += s.interval {
			s.observe(sums[i], at, s.interval)
			i++
		}
	}
}

// hasAllSlots reports whether the percentile is that of slots.
func (s *search) hasAllSlots() bool {
	isComplete := !slices.Contains(s.states, pending) && !slices.Contains(s.states, unavailable)
	return s.slots != nil && isComplete
}

// finish sets the bound of the peak, and the percentile of slots.
func (s *search) finish() {
	if _, high := s.limits(); exceeds(high, s.peak) {
		s.peakAtMost = high
	}
	// If all buckets are constant, their means give a more precise percentile.
	if s.hasAllSlots() && s.probed > 0 {
		s.p95 = s.percentileUnit() * float64(s.slots.Quantile(percentile))
	}
}
