package top

import (
	"math"
	"slices"
)

// synopsisParts is the number of parts of the period for which a synopsis has a maximum. With a single part, the
// old and the new pods of each rollout would add up in the bound of the peak.
const synopsisParts = 12

// toSynopsis reduces a node's part of a group to a few numbers. It drops the bounds and the curves. The metrics
// in [Operation.MaximaOf] get a curve of at most synopsisParts maxima instead.
func (o *Operation) toSynopsis(s *summary) {
	s.isSynopsis = true
	for m := range s.tracks {
		t := &s.tracks[m]
		var maxima curve
		if slices.Contains(o.MaximaOf, m) {
			maxima = t.coarseMaxima(o.buckets())
		}
		t.curve = maxima
		t.bounds = nil
	}
}

// coarseMaxima returns a value for each part of the period that no sum in it exceeds. Without bounds, that holds only for the
// means of buckets, which a ranking then takes as its peaks.
func (t *track) coarseMaxima(buckets grid) (maxima curve) {
	parts := min(synopsisParts, buckets.n)
	for bucket, seconds := range buckets.seconds(t.sampled) {
		if seconds == 0 {
			continue
		}
		high := t.curve.at(bucket) / float64(seconds)
		if t.bounds != nil {
			high = math.Round((t.curve.at(bucket) + t.bounds.above.at(bucket)) / float64(buckets.width))
		}
		part := bucket * parts / buckets.n
		maxima.set(part, max(maxima.at(part), high))
	}
	return maxima
}
