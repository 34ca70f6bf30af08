package plan

import (
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/promql/seriesset"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/wire"
)

const (
	// A long operation is split at multiples of splitGrid, in milliseconds. Its middle then stays the same
	// while its range moves, so that agents find it in their caches. The two edges are short operations.
	splitGrid = 3 * 3600 * 1000
	// closedAfter is the age of the middle's end. It exceeds query.SettledAfter by the margin that nodes read.
	closedAfter = 10 * time.Minute
	// minWindows is the length of the shortest range with edges, in windows. Each edge reads a window again.
	minWindows = 8
	// partSteps limits the steps of a part, so that a node can hold a group for each container.
	partSteps = 2500
	// maxSteps limits the steps of all parts, each of which is a request to every node. It allows two weeks of slots.
	maxSteps = 100_000
)

// Split divides the steps of an aggregate among operations that nodes accept. They are in the order of time.
func Split(op eval.Operation, now time.Time) (parts []eval.Operation) {
	at := stepsOf(op)
	first := 0
	for _, end := range append(edgesOf(op, now), op.Steps()) {
		for first < end {
			steps := min(end-first, partSteps)
			part := op
			part.Start = at.At(first)
			part.End = at.At(first + steps - 1)
			parts = append(parts, part)
			first += steps
		}
	}
	return parts
}

func stepsOf(op eval.Operation) seriesset.Steps {
	return seriesset.Steps{Start: op.Start, End: op.End, Every: op.Step.Milliseconds()}
}

// HasMiddle reports whether [Split] returns parts that agents can cache.
func HasMiddle(op eval.Operation, now time.Time) bool { return edgesOf(op, now) != nil }

// edgesOf returns the number of steps before the start and the end of an operation's middle, or nil if it has none.
func edgesOf(op eval.Operation, now time.Time) []int {
	closed := min(op.End, now.Add(-closedAfter).UnixMilli())
	length := closed - op.Start
	if length <= wire.LongSeconds*1000 || length < minWindows*max(op.Window, op.Lookback).Milliseconds() {
		return nil
	}
	from := (op.Start/splitGrid + 1) * splitGrid
	to := closed / splitGrid * splitGrid
	at := stepsOf(op)
	return []int{at.Before(from), at.Before(to)}
}

// isValid reports whether nodes accept the parts of an aggregate. They differ only in their times.
func isValid(op eval.Operation) bool {
	first, last := op, op
	first.End = op.Start
	last.Start = op.End
	return op.Start <= op.End && first.Validate() == nil && last.Validate() == nil && op.Steps() <= maxSteps
}
