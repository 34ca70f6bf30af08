package remotewrite

import (
	"context"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
	"github.com/rollcall-metrics/rollcall/pkg/remotewrite"
)

// Flush sends all stored samples, without waiting for the next slot.
// It sends nothing while the agent is relieved. It returns within a few seconds after ctx is done.
// Run must have returned, and may be called again afterwards.
func (s *Sender) Flush(ctx context.Context) error { return s.summary.Flush(ctx) }

// BeginEarly implements [remotewrite.LaggingFeed]. A sample may be dated after its reading.
func (f *sourceFeed) BeginEarly() (to int64) {
	if f.source == labelled.Cadvisor {
		f.running = runningPodsOf(f.history)
	}
	return max(time.Now().Unix(), f.since) + labelled.MaxSkew
}

// EndEarly implements [remotewrite.LaggingFeed].
func (f *sourceFeed) EndEarly() { f.running = runningPods{} }

// Confirm implements [remotewrite.LaggingFeed].
func (f *sourceFeed) Confirm(delivered func(group remotewrite.Group) bool) {
	f.early.confirm(delivered)
}

// SaveConfirmed implements [remotewrite.LaggingFeed].
func (f *sourceFeed) SaveConfirmed() { f.early.save() }

// readUntil returns the end of the time to read for a range of the current batch, in Unix seconds.
func (f *sourceFeed) readUntil(to int64) int64 {
	if to == f.ahead.From {
		return f.ahead.To
	}
	return to
}

// runningPods are the pods in the kubelet's newest summary. cAdvisor is read less often, so a stopping agent may
// never take the reading that ends the series of a drained pod. The zero value ends no series.
type runningPods struct {
	slot int64                 // Unix seconds
	pods map[model.PodRef]bool // without UIDs
	// earlier, if not nil, has the only pods whose series may end.
	earlier map[model.PodRef]bool
}

func runningPodsOf(h History) runningPods {
	slot, scrape, _ := h.Latest()
	r := runningPods{slot: slot, pods: map[model.PodRef]bool{}}
	for _, g := range scrape.Groups {
		if g.Pod.Name != "" {
			r.pods[model.PodRef{Namespace: g.Pod.Namespace, Name: g.Pod.Name}] = true
		}
	}
	return r
}

// storeLookback is how long stores usually show a series without a stale marker, in seconds.
const storeLookback = 300

// runningAfterStart is like runningPodsOf, but ends only the series of pods that have left this node while no agent
// scraped them. The scraper has no record of these series. Other series may describe pods of other nodes.
func runningAfterStart(ctx context.Context, h History, start int64) runningPods {
	r := runningPodsOf(h)
	earlier, err := h.Pods(ctx, model.Query{Pods: true, From: start - storeLookback, To: start})
	if err != nil || r.slot < start { // The summary's sender reports the error.
		return runningPods{}
	}
	r.slot = start
	r.earlier = map[model.PodRef]bool{}
	for _, pod := range earlier {
		r.earlier[model.PodRef{Namespace: pod.Namespace, Name: pod.Name}] = true
	}
	return r
}

// hasEnded reports whether a series lacks a stale marker although its pod has gone. A summary without any pod is
// probably incomplete, because the agent is one.
func (r runningPods) hasEnded(s *labelled.Series) bool {
	pod := model.PodRef{Namespace: s.Labels.Get("namespace"), Name: s.Labels.Get("pod")}
	if len(r.pods) == 0 || pod.Name == "" || r.pods[pod] {
		return false
	}
	if r.earlier != nil && !r.earlier[pod] {
		return false
	}
	last := s.Points[len(s.Points)-1]
	return !last.IsStale() && last.T < r.slot*1000
}

// usualInterval is the usual time between two scrapes, in seconds.
const usualInterval = 30

// endOf returns the time of the stale marker of a series that has ended, in Unix seconds. last is its last sample, in
// Unix milliseconds. While no agent ran, the pod may have been replaced on another node, so it ends at its first missed scrape.
func (r runningPods) endOf(last int64) int64 {
	if r.earlier == nil {
		return r.slot
	}
	return min(r.slot, last/1000+usualInterval)
}

// unsentPoints returns the points of a series that are due in a range, in Unix seconds. These include
// the stale marker of a pod that has gone; see [runningPods].
func (f *sourceFeed) unsentPoints(s *labelled.Series, hash uint64, from, to int64) []aggregate.Point {
	points := f.early.unsent(hash, pointsFrom(s.Points, from*1000))
	last := s.Points[len(s.Points)-1].T
	isMarked := f.early.delivered[hash] > last
	if end := max(f.running.endOf(last), from); !isMarked && end <= to && f.running.hasEnded(s) {
		return append(points[:len(points):len(points)], aggregate.Stale(end*1000))
	}
	return points
}
