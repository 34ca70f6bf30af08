package requests

import (
	"cmp"
	"math"
	"slices"
)

const (
	// minRequests is the number that each revision needs for a comparison. p95 then rests on ten.
	minRequests = 200
	// minJudged is the time after the warm-up that a judgement needs, in seconds.
	minJudged = 10 * 60
	// maxLoadFactor is the rise of the requests that may explain a worse result by itself.
	maxLoadFactor = 1.25
	// minZ is the number of standard deviations by which errors must have risen. Chance yields it once in 30,000 rollouts.
	minZ = 4
)

// An outcome classifies a rollout. Those from notWorse on are ordered by the strength of their evidence.
type outcome int

const (
	inseparable outcome = iota
	tooFew
	tooEarly
	tooBrief  // The previous revision has too little time.
	tooSparse // The parts of a sample have fewer than two scrapes.
	notWorse
	unsteady
	busier
	recovering
	worse
)

// A judgement is an outcome, with the names of the symptoms that have it.
type judgement struct {
	outcome
	symptoms []string
}

// A sample has the counts of equal parts of some time. Their number is a multiple of three.
type sample struct {
	parts   []*counts
	seconds int64
	// isPartial is set if some pods may be missing, so that only ratios hold.
	isPartial bool
}

func (s sample) third(i int) *counts {
	n := len(s.parts) / 3
	return sumOf(s.parts[i*n : (i+1)*n])
}

// load returns the successful requests a second in a third of the sample. Retries do not add to them.
func (s sample) load(third int) float64 {
	c := s.third(third)
	return 3 * (c.requests - c.failed) / float64(s.seconds)
}

// active returns the parts that have requests.
func (s sample) active() []*counts {
	return slices.DeleteFunc(slices.Clone(s.parts), func(c *counts) bool { return c.requests == 0 })
}

// outliers returns the number of parts that may depart from the others.
func (s sample) outliers() int { return len(s.parts) / 6 }

// A symptom is a way in which a revision can be worse.
type symptom struct {
	name string
	// level is NaN if it is unknown.
	level func(*counts) float64
	// isRaised reports whether a difference is large enough to matter.
	isRaised func(before, after *counts) bool
	// isCertain reports whether the numbers of requests exclude chance.
	isCertain func(before, after *counts) bool
	// hasFallen reports whether the level has fallen as in a warm-up, and by more than chance.
	hasFallen func(first, last *counts) bool
}

var symptoms = []symptom{
	{errorsSymptom, (*counts).errorRatio, failsMore, failsCertainlyMore, failsLess},
	{latencySymptom, (*counts).mean, isSlower, isOftenTimed, isFaster},
}

// failsMore requires twice the ratio, but a rise of at least 0.5 and at most 20 percentage points.
func failsMore(before, after *counts) bool {
	was := before.errorRatio()
	return after.errorRatio() >= max(min(2*was, was+0.2), was+0.005)
}

func failsCertainlyMore(before, after *counts) bool { return riseOfErrors(before, after) >= minZ }

func failsLess(first, last *counts) bool {
	return last.errorRatio() < 0.7*first.errorRatio() && riseOfErrors(first, last) <= -2
}

// isFaster assumes that durations deviate by about their mean.
func isFaster(first, last *counts) bool {
	deviation := math.Sqrt(1/first.timed + 1/last.timed)
	return last.mean() < first.mean()*(1-max(0.1, 2*deviation))
}

// riseOfErrors is in standard deviations, as in the z-test of two proportions.
func riseOfErrors(before, after *counts) float64 {
	pooled := (before.failed + after.failed) / (before.requests + after.requests)
	deviation := math.Sqrt(pooled * (1 - pooled) * (1/before.requests + 1/after.requests))
	return (after.errorRatio() - before.errorRatio()) / deviation
}

// isSlower requires half as much time again, and 20 ms. With wide buckets, a few requests move p95 far, so the mean must agree.
func isSlower(before, after *counts) bool {
	if before.errorRatio() >= after.errorRatio()+0.1 { // Failures are often fast, so their end is no regression.
		return false
	}
	isRaised := func(was, is float64) bool { return is >= max(1.5*was, was+0.02) }
	was, _ := before.p95()
	is, _ := after.p95()
	return isRaised(before.mean(), after.mean()) || isRaised(was, is) && after.mean() >= 1.2*before.mean()
}

func isOftenTimed(before, after *counts) bool { return min(before.timed, after.timed) >= minRequests }

// raisedIn returns the symptoms that the totals of two revisions show.
func raisedIn(before, after *counts) []symptom {
	return slices.DeleteFunc(slices.Clone(symptoms), func(s symptom) bool { return !s.isRaised(before, after) || !s.isCertain(before, after) })
}

// judge decides whether a rollout is the cause of any symptom. before ends at the rollout, early begins after its warm-up, and late
// ends now.
func judge(before, early, late sample) judgement {
	if min(len(before.active()), len(early.active()), len(late.active())) < 3 {
		return judgement{outcome: tooSparse}
	}
	j := judgement{outcome: notWorse}
	for _, s := range raisedIn(sumOf(before.parts), sumOf(late.parts)) {
		o := s.judge(before, early, late)
		if o > j.outcome {
			j = judgement{outcome: o}
		}
		if o == j.outcome {
			j.symptoms = append(j.symptoms, s.name)
		}
	}
	return j
}

// judge requires a step at the rollout that has lasted. Bursts do not last, a daily cycle has no step, and a warm-up fades.
func (s symptom) judge(before, early, late sample) outcome {
	usual := s.highUsual(before)
	var normal int
	for _, part := range early.active() {
		if !s.isRaised(usual, part) {
			normal++
		}
	}
	began := s.isRaised(usual, early.active()[0])
	recent := late.active()
	remains := s.isRaised(usual, recent[len(recent)-1])
	isBusier := min(early.load(0), early.load(1), early.load(2)) > maxLoadFactor*max(before.load(0), before.load(1), before.load(2))
	switch {
	case !began || !remains || normal > early.outliers():
		return unsteady
	case isBusier && !before.isPartial:
		return busier
	case early.seconds < sampleLength && s.hasFallen(early.third(0), early.third(2)):
		return recovering
	}
	return worse
}

// highUsual returns the worst part of a sample, apart from outliers. The last part is no outlier, because it may be the start of
// a trouble that the rollout was to mend.
func (s symptom) highUsual(of sample) *counts {
	byLevel := func(a, b *counts) int { return cmp.Compare(s.level(a), s.level(b)) }
	last := len(of.parts) - 1
	sorted := slices.SortedFunc(slices.Values(of.parts), byLevel)
	return slices.MaxFunc([]*counts{sorted[last-of.outliers()], of.parts[last]}, byLevel)
}
