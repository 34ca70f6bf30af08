package requests

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/model"
)

const (
	// defaultThreshold is the share of failed requests that is a problem, unless the workload's annotation sets another.
	defaultThreshold = 0.1
	// minFailures is the number of failed requests that a problem needs.
	minFailures = 15
	// minExcess is the number of standard deviations by which they must exceed the threshold. A quiet workload with half as many
	// errors then raises no problem by chance.
	minExcess = 2
	// failingLength is the time in which requests must keep failing, in seconds, if scrapes are at most 30 s apart.
	failingLength = 195
	// onsetParts limits the search for the start of older errors to at least 6 hours.
	onsetParts = 6 * 3600 / minLength
)

// A partition divides the recent past into equal windows. A window needs two scrapes.
type partition struct {
	seconds int64
	windows int
}

// partitions has a partition for scrapes at intervals of up to 30, 60 and 90 s. A burst of a minute reaches no more than two windows.
var partitions = []partition{{failingLength, 3}, {270, 2}, {380, 2}}

// A failure describes the requests of a workload that keep failing.
type failure struct {
	feed   feed
	during Span
	// began is the latest time at which the errors can have begun.
	began int64
	// counts covers the windows in which the errors were high, and seconds is their length.
	*counts
	seconds int64
}

// threshold returns the share of a workload's requests that may fail.
func (r *reader) threshold(w *apiv1.Workload) float64 {
	return cmp.Or(r.describeObjects(w).ErrorThreshold, defaultThreshold)
}

// isChecked reports whether a workload has pods, and its check is not turned off.
func (r *reader) isChecked(w *apiv1.Workload) bool {
	return r.threshold(w) < 1 && r.describeObjects(w).OldestPod != 0
}

// failureOf returns the failure that any reading of a workload shows at some time, or nil. A workload that wasFailing needs less
// evidence, so that its problem does not come and go. isKnown is false if its recent requests have too few samples.
func (r *reader) failureOf(ctx context.Context, w *apiv1.Workload, readings []reading, end int64, wasFailing bool) (_ *failure, isKnown bool) {
	threshold := r.threshold(w)
	if threshold >= 1 {
		return nil, true
	}
	if r.describeObjects(w).OldestPod == 0 { // It is scaled to zero, or is reported as down.
		return nil, r.Objects.Unknown() == ""
	}
	// The errors that a proxy's own pods count belong to its backends.
	readings = slices.DeleteFunc(slices.Clone(readings), func(one reading) bool { return len(one.feed.backends) > 0 && one.feed.isOfPods() })
	if len(readings) == 0 {
		return nil, !wasFailing
	}
	isKnown = true
	chosen := choose(readings).errors
	others := slices.DeleteFunc(readings, func(one reading) bool { return one.counts == chosen.counts })
	for _, one := range append([]reading{chosen}, others...) {
		// The errors may have begun within the reading, and requests often fall when they fail.
		mayFail := one.failed >= minFailures && one.errorRatio() >= threshold/4
		mayContinue := wasFailing && one.failed > 0
		if !mayFail && !mayContinue {
			continue
		}
		windows, p := r.recentWindows(ctx, one.feed, w, end)
		if len(windows) == 0 {
			isYoung := one.during.seconds() < currentLength
			isKnown = isKnown && isYoung && !wasFailing
			continue
		}
		isOfEarlierBackend := one.feed.isOfCallers() && !wasFailing && p.From < r.Objects.RoutedSince(w.Namespace, ownerOf(w))
		if !isOfEarlierBackend && isFailing(windows, threshold, wasFailing) {
			return newFailure(one.feed, p, windows, threshold), true
		}
	}
	return nil, isKnown
}

func newFailure(f feed, p Span, windows []*counts, threshold float64) *failure {
	window := p.seconds() / int64(len(windows))
	high := slices.DeleteFunc(windows, func(c *counts) bool { return !exceeds(c, threshold) })
	if len(high) > 2 { // The errors may have begun within the first window.
		high = high[1:]
	}
	return &failure{feed: f, during: p, began: p.From + window, counts: sumOf(high), seconds: window * int64(len(high))}
}

// earlierOnset reports whether the errors of a failure had begun well before the minutes that show it, as after the start of an
// aggregator. began is then the latest time at which they can have begun, or 0 if the history does not show that.
func (r *reader) earlierOnset(ctx context.Context, w *apiv1.Workload, of *failure) (began int64, isOlder bool) {
	f := of.feed
	f.counter = f.requests()
	f.duration = ""
	isOwn := model.Matching(f.ownerLabel, f.ownerPattern(w)).Matches
	part := max(minLength, of.began-of.during.From)
	end := of.during.From - part // A check needs some minutes to notice errors.
	read := func(parts int) (all []tally) {
		r.withoutLacks(func() { all = r.tallies(ctx, f, w, Span{From: end - int64(parts)*part, To: end}, parts) })
		return all
	}
	isHigh := func(t tally) bool { return exceeds(sumOf(t.of(isOwn)), r.threshold(w)) }
	if !isHigh(read(1)[0]) {
		return 0, false
	}
	began = end
	for i, t := range slices.Backward(read(onsetParts)) {
		switch {
		case !t.isMostlyCounted(isOwn):
			return 0, true
		case !isHigh(t):
			return began, true
		}
		began = end - int64(onsetParts-1-i)*part
	}
	return 0, true
}

// recentWindows returns the counts of the first partition that suits the interval of the scrapes, the oldest first, or nil.
func (r *reader) recentWindows(ctx context.Context, f feed, w *apiv1.Workload, end int64) ([]*counts, Span) {
	f.counter = f.requests()
	f.duration = ""
	isOwn := model.Matching(f.ownerLabel, f.ownerPattern(w)).Matches
	for _, part := range f.partitions() {
		p := Span{From: end - part.seconds, To: end}
		var windows []*counts
		for _, t := range r.tallies(ctx, f, w, p, part.windows) {
			if t.isMostlyCounted(isOwn) {
				windows = append(windows, sumOf(t.of(isOwn)))
			}
		}
		if len(windows) == part.windows {
			return windows, p
		}
	}
	return nil, Span{}
}

// isFailing reports whether the errors exceed a threshold in every window, and by more than chance. A problem lasts until they
// are below it in all but the first window, which is for about two minutes.
func isFailing(windows []*counts, threshold float64, wasFailing bool) bool {
	if wasFailing {
		return slices.ContainsFunc(windows[1:], func(c *counts) bool { return exceeds(c, threshold) })
	}
	all := sumOf(windows)
	allowed := threshold * all.requests
	isCertain := all.failed >= max(minFailures, allowed+minExcess*math.Sqrt(allowed*(1-threshold)))
	return isCertain && !slices.ContainsFunc(windows, func(c *counts) bool { return !exceeds(c, threshold) })
}

// exceeds is false for a window without requests.
func exceeds(c *counts, threshold float64) bool { return c.errorRatio() >= threshold }

// describeFailure returns the sentences about a failure.
func (r *reader) describeFailure(ctx context.Context, w *apiv1.Workload, of *failure) string {
	var where string
	endpoints := of.feed.endpoints
	if of.feed.proxy != "" {
		where = " at " + of.feed.proxy
		endpoints = nil // A proxy's endpoints name only its routes.
	}
	rate := of.requests / float64(of.seconds)
	sentences := []string{fmt.Sprintf("%s of its %.1f requests a second fail%s.", apiv1.FormatRatio(of.errorRatio()), rate, where)}
	r.withoutLacks(func() { sentences = append(sentences, r.failuresOf(ctx, of.feed, w, of.during, endpoints).sentence()) })
	sentences = append(sentences, r.describeObjects(w).InvalidThreshold)
	return strings.Join(slices.DeleteFunc(sentences, func(s string) bool { return s == "" }), " ")
}
