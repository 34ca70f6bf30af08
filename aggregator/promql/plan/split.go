package plan

import (
	"github.com/rollcall-metrics/rollcall/aggregator/promql/seriesset"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
)

const (
	// partSteps limits the steps of a part, so that a node can hold a group for each container.
	partSteps = 2500
	// maxSteps limits the steps of all parts, each of which is a request to every node. It allows two weeks of slots.
	maxSteps = 100_000
)

// Split divides the steps of an aggregate among operations that nodes accept. They are in the order of time.
func Split(op eval.Operation) []eval.Operation {
	steps := op.Steps()
	if steps <= partSteps || steps <= aggregate.MaxSteps && !query.IsLong(op.Period()) {
		return []eval.Operation{op}
	}
	return Divide(op, partSteps)
}

// Divide is like [Split], with a given number of steps in each part but the last.
func Divide(op eval.Operation, length int) (parts []eval.Operation) {
	steps := op.Steps()
	at := seriesset.Steps{Start: op.Start, End: op.End, Every: op.Step.Milliseconds()}
	for first := 0; first < steps; first += length {
		part := op
		part.Start = at.At(first)
		part.End = at.At(min(first+length, steps) - 1)
		parts = append(parts, part)
	}
	return parts
}

// isValid reports whether nodes accept the parts of an aggregate. They differ only in their times.
func isValid(op eval.Operation) bool {
	first, last := op, op
	first.End = op.Start
	last.Start = op.End
	return op.Start <= op.End && first.Validate() == nil && last.Validate() == nil && op.Steps() <= maxSteps
}
