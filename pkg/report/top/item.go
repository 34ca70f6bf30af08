package top

import (
	"cmp"
	"math"
	"slices"
)

// percentile is the share of the values that do not exceed [Stats.P95].
const percentile = 0.95

// listed reports whether a complete summary is an item of the ranking.
func (r *Request) listed(s *summary) bool { return r.Text != "" || s.until() > 0 }

// maxima reports whether the curves of the items hold maxima. Those of groups must be added up.
func (r *Request) maxima() bool { return r.Max && !r.Of.grouped() }

// settle computes the remaining statistics of a complete summary, and releases its distributions.
func (r *Request) settle(s *summary) {
	if s.use != nil {
		s.tracks[cpu].p95 = nanocores * float64(s.use.CPU.Quantile(percentile))
		s.tracks[memory].p95 = float64(s.use.Memory.Quantile(percentile))
		s.use = nil
	}
	s.score = r.score(s)
}

// summarizeBuckets derives the extremes and the percentile of a group from the means of its buckets.
func (r *Request) summarizeBuckets(t *track) {
	g := r.buckets()
	means := make([]float64, 0, g.n)
	for i, n := range g.seconds(t.sampled) {
		if n == 0 {
			continue
		}
		mean := t.curve.at(i) / float64(n)
		if len(means) == 0 || mean > t.peak {
			t.peak, t.peakAt = mean, max(g.start+int64(i)*g.width, t.sampled[0].From)
		}
		means = append(means, mean)
	}
	if len(means) > 0 {
		slices.Sort(means)
		t.low, t.p95 = means[0], means[int(math.Ceil(percentile*float64(len(means))))-1]
	}
}

func (r *Request) score(s *summary) float64 {
	if r.Sort == Name {
		return 0
	}
	switch stats := r.stats(s, r.Sort.metric()); {
	case stats == nil:
		return -2
	case r.By == Mean:
		return stats.Mean
	case r.By == Peak:
		return stats.Peak
	case r.By == Change:
		return stats.Change
	case stats.Last == nil:
		return -1
	default:
		return *stats.Last
	}
}

// best sorts scored summaries, and returns those within the limit and the others.
func (r *Request) best(all []*summary) (best, others []*summary) {
	slices.SortFunc(all, compareScored)
	n := min(len(all), cmp.Or(r.Limit, len(all)))
	return all[:n], all[n:]
}

// compareScored orders summaries as a ranking lists them.
func compareScored(a, b *summary) int {
	if a.score != b.score {
		return cmp.Compare(b.score, a.score)
	}
	return cmp.Or(a.compare(b.key), slices.Compare(a.nodes, b.nodes))
}

// convert returns millicores with three decimals, or whole bytes.
func convert(m int, v float64) float64 {
	if m == cpu {
		return math.Round(v/1e3) / 1e3
	}
	return math.Round(v)
}

// stats returns the statistics of a metric without its points, or nil if it has no samples.
func (r *Request) stats(s *summary, m int) *Stats {
	t := &s.tracks[m]
	if len(t.sampled) == 0 {
		return nil
	}
	low := t.low
	if s.wasAbsent() {
		low = 0
	}
	stats := &Stats{
		Mean: convert(m, t.total/float64(t.sampled.Seconds())),
		P95:  convert(m, max(t.low, min(t.p95, t.peak))), Peak: convert(m, t.peak), PeakAt: t.peakAt, Change: convert(m, t.peak-low),
	}
	if bound := convert(m, t.peakAtMost); bound > stats.Peak {
		stats.PeakAtMost = bound
	}
	if t.hasLast {
		stats.Last = new(convert(m, t.last))
	}
	return stats
}

// item converts a settled summary. seconds has the sampled time of the sum in each step.
func (r *Request) item(s *summary, seconds *[2][]int64) Item {
	item := Item{Namespace: s.namespace, Name: s.name, Container: s.container, Kind: s.kind, Restarts: s.restarts, OOMKills: s.oomKills, Gone: s.current == 0 && !s.exists}
	if sampled := s.sampled().Bounds(); !sampled.Empty() {
		item.First, item.Last = sampled.From, max(s.tracks[cpu].lastSlot, s.tracks[memory].lastSlot)
	}
	if r.Of.grouped() {
		item.Pods = s.current
	} else if r.Of != Nodes {
		item.Node, item.Workload = s.nodes[0], s.workload
	}
	item.CPU, item.Memory = r.stats(s, cpu), r.stats(s, memory)
	for m, stats := range [...]*Stats{item.CPU, item.Memory} {
		if stats != nil && r.Step > 0 && len(s.tracks[m].curve.values) > 0 { // The run for the curves may have failed.
			stats.Points = r.points(&s.tracks[m], m, seconds[m])
		}
	}
	return item
}

// points returns a track's value for each step: its maximum, or its sum divided by the step's seconds.
func (r *Request) points(t *track, m int, seconds []int64) []*float64 {
	steps, buckets := r.grid(r.Step), r.buckets()
	values, points := make([]float64, steps.n), make([]*float64, steps.n)
	for bucket, n := range buckets.seconds(t.sampled) {
		i, v := steps.index(buckets.start+int64(bucket)*buckets.width), t.curve.at(bucket)
		switch {
		case n == 0 || seconds[i] == 0:
			continue
		case r.maxima():
			values[i] = v
		case r.Max:
			values[i] = max(values[i], v/float64(n))
		default:
			values[i] += v / float64(seconds[i])
		}
		points[i] = &values[i]
	}
	for i, v := range values {
		values[i] = convert(m, v)
	}
	return points
}
