package state

import (
	"iter"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// A Source is the input of an operation on one log. The operation runs on the agent that stores the
// log, or on an aggregator.
type Source struct {
	// Node is empty for the logs of objects without a node.
	Node string
	// Log is the part of the log that the query's filter selects.
	Log Log
	// Resolution is the sampling interval.
	Resolution time.Duration
	// Chunks yields the node's chunks that match a query, in time order. They may hold additional
	// samples. The bytes are valid until the next iteration, and an error is yielded last.
	Chunks func(model.Query) iter.Seq2[[]byte, error]
	// Progress, if not nil, must be called regularly during long work that neither reads chunks nor
	// yields records. Its error ends the operation.
	Progress func() error
}
