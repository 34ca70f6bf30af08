package remotewrite

import (
	"context"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
	"github.com/rollcall-metrics/rollcall/pkg/remotewrite"
)

// Flush sends all stored samples, including the last minutes of scraped and cAdvisor's series, which Run holds back.
// It sends nothing while the agent is relieved. It returns within a few seconds after ctx is done.
// Run must have returned, and may be called again afterwards.
func (s *Sender) Flush(ctx context.Context) error { return s.summary.Flush(ctx) }

// BeginEarly implements [remotewrite.LaggingFeed]. A sample may be dated after its reading.
func (f *sourceFeed) BeginEarly() (to int64) {
	f.early.begin()
	if f.source == labelled.Cadvisor {
		f.running = runningPodsOf(f.history)
	}
	return max(time.Now().Unix(), f.since) + labelled.MaxSkew
}

// EndEarly implements [remotewrite.LaggingFeed].
func (f *sourceFeed) EndEarly(delivered func(group remotewrite.Group) bool) {
	f.early.end(delivered)
	f.running = runningPods{}
}

// EndEarly also drops the shards of a batch that has failed, because its period is not complete.
func (f *scrapedFeed) EndEarly(delivered func(group remotewrite.Group) bool) {
	f.sourceFeed.EndEarly(delivered)
	f.shards = nil
}

// runningPods are the pods in the kubelet's newest summary. cAdvisor is read less often, so a stopping agent may
// never take the reading that ends the series of a drained pod. The zero value ends no series.
type runningPods struct {
	slot int64                 // Unix seconds
	pods map[model.PodRef]bool // without UIDs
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

// hasEnded reports whether a series lacks a stale marker although its pod has gone. A summary without any pod is
// probably incomplete, because the agent is one.
func (r runningPods) hasEnded(s *labelled.Series) bool {
	pod := model.PodRef{Namespace: s.Labels.Get("namespace"), Name: s.Labels.Get("pod")}
	if len(r.pods) == 0 || pod.Name == "" || r.pods[pod] {
		return false
	}
	last := s.Points[len(s.Points)-1]
	return !last.IsStale() && last.T < r.slot*1000
}

// unsentPoints returns the points of a series that are due in a range, in Unix seconds. In an early batch, these include
// the stale marker of a pod that has gone.
func (f *sourceFeed) unsentPoints(s *labelled.Series, hash uint64, from, to int64) []aggregate.Point {
	points := f.early.unsent(hash, pointsFrom(s.Points, from*1000))
	isMarked := f.early.delivered[hash] > s.Points[len(s.Points)-1].T
	if end := max(f.running.slot, from); !isMarked && end <= to && f.running.hasEnded(s) {
		return append(points[:len(points):len(points)], aggregate.Stale(end*1000))
	}
	return points
}
