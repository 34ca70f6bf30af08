package requests

import (
	"context"
	"fmt"
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
)

// outageReach is how long ago a silent source may have counted its last request, in seconds. It is the default retention.
const outageReach = 24 * 3600

// The states of a silent target.
const isDown, notScraped = "is down", "is not scraped"

// A silentSource has counted requests of a workload, and has stopped: the targets of its pods (outage_pods.go), their
// pushes to a collector (outage_pushed.go), or a proxy (outage_proxy.go).
type silentSource struct {
	// why is a clause. It names nothing outside the workload's namespace.
	why string
	// isTotal is set if nothing of the source works. Otherwise hasLoad is set if its silent part is ready, and so gets requests.
	isTotal, hasLoad bool
	isProxy          bool
	// mayWork is set if the source is silent only for the workloads that have no reading from it.
	mayWork bool
	// supplies reports whether a feed comes from the source.
	supplies func(feed) bool
}

// An extent classifies what a workload's figures lack. The worst comes last.
type extent int

const (
	_ extent = iota // Nothing is silent.
	// idlePods means that the silent pods are not ready.
	idlePods
	// coveredPods means that the pods are silent, and that another source counts their requests.
	coveredPods
	// partial means that a source counts only some requests.
	partial
	// withoutProxy means that the requests which fail before they reach a pod are not counted.
	withoutProxy
	// allSilent means that no source counts the requests.
	allSilent
)

// An outage describes the silent sources of a workload. It is zero if there are none.
type outage struct {
	extent extent
	// clause names the worst source.
	clause string
}

// warning returns the clause if the figures need it.
func (o outage) warning() string {
	if o.extent == coveredPods {
		return ""
	}
	return o.clause
}

// mayHideErrors reports whether failing requests could go unnoticed. A proxy may not see the errors of an earlier failure.
func (o outage) mayHideErrors(wasFailing bool) bool {
	return o.extent >= partial || (wasFailing && o.extent == coveredPods)
}

// currentReadings holds the readings of a workload whose sources still work, and the outage of the others.
type currentReadings struct {
	readings []reading
	outage   outage
}

// traffic returns the figures, or nil if there is no reading.
func (c currentReadings) traffic() *apiv1.Traffic {
	if len(c.readings) == 0 {
		return nil
	}
	t := choose(slices.Clone(c.readings)).traffic()
	c.outage.hideLowErrors(t)
	return t
}

// hideLowErrors removes a ratio of errors that would reassure, if a proxy's errors are missing. t may be nil.
func (o outage) hideLowErrors(t *apiv1.Traffic) {
	mayReassure := t != nil && t.ErrorRatio != nil && *t.ErrorRatio < defaultThreshold
	if o.extent == withoutProxy && mayReassure {
		t.ErrorRatio = nil
		t.ErrorsSource = ""
	}
}

// detectCurrent is like detect for a span whose figures stand for its end. It omits the readings of the sources that are silent
// then, because the requests before the outage would pass for a lower rate.
func (r *reader) detectCurrent(ctx context.Context, all []*apiv1.Workload, p Span) map[*apiv1.Workload]currentReadings {
	readings := r.detect(ctx, all, p)
	silent := r.silentSources(ctx, all, p)
	current := map[*apiv1.Workload]currentReadings{}
	for _, w := range all {
		current[w] = withoutSilent(w, readings[w], silent[w])
	}
	return current
}

// silentSources returns the silent sources of some workloads in a namespace, at the end of a span.
func (r *reader) silentSources(ctx context.Context, all []*apiv1.Workload, p Span) map[*apiv1.Workload][]silentSource {
	var only *apiv1.Workload
	if len(all) == 1 {
		only = all[0]
	}
	ofPods := r.silentPorts(ctx, all[0].Namespace, only, p)
	senders := r.pushersAt(ctx, all[0].Namespace, only, p)
	found := r.silentProxies(ctx, only, all, p)
	for _, w := range all {
		found[w] = slices.Concat(r.silentPods(ctx, w, ofPods.of(w), p), r.silentPushers(w, senders), found[w])
	}
	return found
}

// wasSilent reports whether a workload may have had a silent source at some time.
func (r *reader) wasSilent(ctx context.Context, w *apiv1.Workload, at int64) bool {
	sources := r.silentSources(ctx, []*apiv1.Workload{w}, Span{From: at - currentLength, To: at})
	return slices.ContainsFunc(sources[w], func(s silentSource) bool { return !s.mayWork }) || r.err != nil
}

// withoutSilent removes the readings of the sources of which nothing works.
func withoutSilent(w *apiv1.Workload, readings []reading, sources []silentSource) currentReadings {
	sources = slices.DeleteFunc(slices.Clone(sources), func(s silentSource) bool {
		return s.mayWork && slices.ContainsFunc(readings, func(one reading) bool { return s.supplies(one.feed) })
	})
	c := currentReadings{readings: slices.DeleteFunc(slices.Clone(readings), func(one reading) bool {
		return slices.ContainsFunc(sources, func(s silentSource) bool { return s.isTotal && s.supplies(one.feed) })
	})}
	for _, s := range sources {
		found := s.extent(len(c.readings) > 0)
		if found <= c.outage.extent {
			continue
		}
		state := "counted only in part"
		if found == allSilent {
			state = "unknown"
		}
		c.outage = outage{found, fmt.Sprintf("the requests of %s/%s are %s, because %s", w.Namespace, w.Name, state, s.why)}
	}
	return c
}

// extent returns the extent of the source's outage, given whether the workload still has a reading.
func (s silentSource) extent(hasReading bool) extent {
	switch {
	case !s.isTotal && s.hasLoad:
		return partial
	case !s.isTotal:
		return idlePods
	case !hasReading:
		return allSilent
	case s.isProxy:
		return withoutProxy
	}
	return coveredPods
}
