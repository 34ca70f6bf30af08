package requests

import (
	"maps"
	"math"
	"slices"

	engine "github.com/prometheus/prometheus/promql"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
)

// quantile is that of the latency.
const quantile = 0.95

// maxCount exceeds any real increase of a counter. Sums of lower ones stay finite.
const maxCount = 1e15

// counts holds the increases of a feed's series in some time.
type counts struct {
	requests, failed float64
	// born is the part of the requests that began new series. The durations lack them.
	born float64
	// hasStatus is set if failures can be recognized.
	hasStatus bool
	// timed is the number of requests that took seconds together.
	timed, seconds float64
	// buckets is cumulative, and indexed by seconds.
	buckets map[float64]float64
}

func (c *counts) add(o *counts) {
	c.requests += o.requests
	c.born += o.born
	c.failed += o.failed
	c.hasStatus = c.hasStatus || o.hasStatus
	c.timed += o.timed
	c.seconds += o.seconds
	for bound, n := range o.buckets {
		c.addBucket(bound, n)
	}
}

func (c *counts) addBucket(bound, n float64) {
	if c.buckets == nil {
		c.buckets = map[float64]float64{}
	}
	c.buckets[bound] += n
}

func sumOf(all []*counts) *counts {
	sum := new(counts)
	for _, c := range all {
		sum.add(c)
	}
	return sum
}

// errorRatio is NaN if it is unknown, like mean and p95.
func (c *counts) errorRatio() float64 {
	if !c.hasStatus {
		return math.NaN()
	}
	return c.failed / c.requests
}

func (c *counts) mean() float64 {
	if c.seconds == 0 || c.timed == 0 {
		return math.NaN()
	}
	return c.seconds / c.timed
}

// p95 also returns [apiv1.Traffic.P95Bound].
func (c *counts) p95() (seconds float64, bound string) {
	var all engine.Buckets
	for _, upper := range slices.Sorted(maps.Keys(c.buckets)) {
		all = append(all, engine.Bucket{UpperBound: upper, Count: c.buckets[upper]})
	}
	rank := quantile * c.buckets[math.Inf(1)]
	switch {
	case len(all) < 2 || rank == 0:
		return math.NaN(), ""
	case all[0].Count >= rank:
		return all[0].UpperBound, "<"
	case all[len(all)-2].Count < rank:
		bound = ">"
	}
	seconds, _, _, _, _, _ = engine.BucketQuantile(quantile, all)
	return seconds, bound
}

// bounds returns the finite ones of the buckets, in order.
func (c *counts) bounds() []float64 {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(c.buckets)), func(bound float64) bool { return math.IsInf(bound, 1) })
}

// lowestBound returns 0 if there are no buckets.
func (c *counts) lowestBound() float64 {
	if bounds := c.bounds(); len(bounds) > 0 {
		return bounds[0]
	}
	return 0
}

// highestBound returns 0 if there are no buckets.
func (c *counts) highestBound() float64 { return slices.Max(append(c.bounds(), 0)) }

// bucketOfP95 returns the bounds between which it is interpolated, or zeros.
func (c *counts) bucketOfP95() (lower, upper float64) {
	for _, upper := range c.bounds() {
		if c.buckets[upper] >= quantile*c.buckets[math.Inf(1)] {
			return lower, upper
		}
		lower = upper
	}
	return 0, 0
}

// traffic converts the counts of a span to their API type.
func (c *counts) traffic(f feed, p Span) *apiv1.Traffic {
	p95, bound := c.p95()
	t := &apiv1.Traffic{
		Metric: f.requests(), Source: f.place(), From: p.From, To: p.To,
		Count: int64(math.Round(min(c.requests, maxCount))), PerSecond: c.requests / float64(p.seconds()),
		ErrorRatio: known(c.errorRatio()), Mean: known(c.mean()), P95: known(p95), P95Bound: bound,
	}
	if t.ErrorRatio != nil {
		t.ErrorsSource = f.place()
	}
	if t.Mean != nil || t.P95 != nil {
		t.LatencySource = f.place()
	}
	return t
}

// known returns nil for the values that JSON lacks.
func known(v float64) *float64 {
	if math.IsNaN(v) || math.IsInf(v, 0) {
		return nil
	}
	return &v
}
