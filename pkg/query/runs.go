package query

import (
	"iter"

	"github.com/rollcall-metrics/rollcall/pkg/chunk"
)

// A RunSeries holds the samples of an entity on one node as runs, so that an operation can loop over arrays.
type RunSeries struct {
	Entity
	// Timeline is that of the node, if the request has Ends set.
	Timeline Timeline
	// Runs is sorted by time, and has each slot once. Its columns are the metrics passed to the [Reader]. The caller may
	// overwrite the runs and their values.
	Runs []chunk.Run
}

// Runs is like [Reader.Series], but yields runs. A pod has separate series for each of its nodes. It panics if the
// request has a step.
func (r *Reader) Runs() iter.Seq[*RunSeries] {
	if r.request.Step != 0 {
		panic("query: runs of a request with a step")
	}
	return func(yield func(*RunSeries) bool) {
		pod := &r.runs
		pod.columns = r.columns
		selected := chunk.RunRequest{Columns: r.columns, From: r.request.From, To: r.request.To, Buffer: &pod.buffer, Visit: pod.add}
		read := func(p *Part, isFirst bool) error {
			if isFirst {
				pod.reset()
			}
			if p.Steps != nil {
				return errNoSteps
			}
			return r.decoder.Runs(&p.Chunk, &selected)
		}
		for of := range r.readGroups(true, read) {
			if !r.yieldRuns(of, yield) {
				return
			}
		}
	}
}

// yieldRuns yields the series of the current node or pod, whose first part is of.
func (r *Reader) yieldRuns(of *Part, yield func(*RunSeries) bool) bool {
	q, pod := &r.request, &r.runs
	pod.resolve()
	if q.Sum {
		if !r.wantsName("") {
			return true
		}
		pod.sum()
	}
	s := &r.yieldedRuns
	s.Timeline = Timeline{}
	entities := pod.entities[:1] // A node has one series, even without samples.
	if q.Pods {
		s.Timeline = r.result.timelines[of.Node]
		entities = pod.entities
	}
	for _, e := range entities {
		if q.Pods && len(e.runs) == 0 {
			continue
		}
		s.Entity = r.entityOf(of, e.name)
		s.Runs = e.runs
		if q.Latest {
			s.Runs = keepNewest(e.runs)
		}
		if !yield(s) {
			return false
		}
	}
	return true
}

// keepNewest returns only the last slot of some runs, and overwrites them.
func keepNewest(runs []chunk.Run) []chunk.Run {
	if len(runs) == 0 {
		return runs
	}
	last := runs[len(runs)-1]
	return append(runs[:0], last.Slice(last.Len-1, last.Len))
}
