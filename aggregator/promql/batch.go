package promql

import (
	"context"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/query"
)

// A Query is an instant query in a batch.
type Query struct {
	Text string
	Time time.Time
	// Namespace, if set, confines the query; see [query.Within].
	Namespace string
}

// A BatchResult is the outcome of a [Query]. Exactly one of its fields is set.
type BatchResult struct {
	// Result may be shared by equal queries, so the caller must not modify or close it.
	Result *Result
	Err    error
}

// Batch evaluates instant queries, and returns their results in order. Missing nodes never fail a
// query, whatever [Config.Partial] is. The coverage of each result names them.
func (e *Evaluator) Batch(ctx context.Context, queries []Query) []BatchResult {
	lenient := *e
	lenient.cfg.Partial = "allow"
	results := make([]BatchResult, len(queries))
	for i, q := range queries {
		ctx := ctx
		if q.Namespace != "" {
			ctx = query.Within(ctx, q.Namespace)
		}
		results[i].Result, results[i].Err = lenient.Instant(ctx, q.Text, q.Time, Options{})
	}
	return results
}
