package top

// A group is the part of a namespace or workload on one node.
type group struct {
	summary
	adders [2]adder
	sums   [2]groupSums
}

func newGroup(k key, buckets grid, end int64) *group {
	g := &group{summary: summary{key: k}}
	for m := range g.sums {
		g.sums[m] = groupSums{buckets: buckets, end: end}
		g.adders[m].emit = g.sums[m].add
	}
	return g
}

func (g *group) flush() {
	for m := range g.adders {
		g.adders[m].flush()
	}
}

// finish completes the summary, into which all pods must have been merged. With bounds, its extremes
// become those of the sums. Without, they remain those of single pods, as in released records.
func (g *group) finish(withBounds bool) {
	g.flush()
	for m := range g.tracks {
		t := &g.tracks[m]
		sums := &g.sums[m]
		t.curve = sums.totals
		if withBounds {
			t.low = sums.overall.low
			t.peak = sums.overall.peak
			t.peakAt = sums.overall.peakAt
			t.bounds = sums.bounds(sums.buckets.seconds(t.sampled))
		}
	}
}

// groupSums summarizes the sums of one metric of a group.
type groupSums struct {
	buckets grid
	end     int64 // see [Request.End]

	overall             track
	totals, lows, highs curve
	interval            int64 // see [bounds]
}

// add adds sums that follow all others.
func (g *groupSums) add(s stretch) {
	g.interval = gcd(g.interval, s.interval)
	for bucket, piece := range s.split(g.buckets) {
		low, high := piece.extremes()
		if bucket >= g.lows.end() || float64(low) < g.lows.at(bucket) {
			g.lows.set(bucket, float64(low))
		}
		g.highs.set(bucket, max(g.highs.at(bucket), float64(high)))
		g.totals.add(bucket, piece.total())
	}
	// After the end, a sum has only the pods with longer slots.
	for len(s.values) > 0 && s.slot(len(s.values)-1) > g.end {
		s.values = s.values[:len(s.values)-1]
	}
	if len(s.values) > 0 {
		g.overall.add(s)
	}
}

// bounds returns the bounds of the sums. seconds has the sampled time in each bucket.
func (g *groupSums) bounds(seconds []int64) *bounds {
	b := &bounds{interval: g.interval}
	width := float64(g.buckets.width)
	for bucket := g.totals.first; bucket < g.totals.end(); bucket++ {
		low := g.lows.at(bucket)
		if seconds[bucket] < g.buckets.width {
			low = 0 // Other nodes may have samples in the rest of the bucket.
		}
		if high := g.highs.at(bucket); high > low {
			total := g.totals.at(bucket)
			b.above.set(bucket, max(0, high*width-total))
			b.below.set(bucket, max(0, total-low*width))
		}
	}
	return b
}
