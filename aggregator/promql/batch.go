package promql

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet/batch"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/mismatch"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/recording"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/query"
)

// A query within a namespace may select 1/namespacePart of [Config.MaxSamples].
const namespacePart = 10

// checksTenant gives the checks of trusted selectors the limits of a tenant, so that they delay no rule. It is no valid namespace.
const checksTenant = "/checks"

// A Query is an instant query in a batch.
type Query struct {
	Text string
	Time time.Time
	// Namespace, if set, confines the query; see [query.Within]. If the context has a caller, its
	// rights apply instead.
	Namespace string
	// Unconfined lets a query read all namespaces, within the limits of its own.
	Unconfined bool
	// NoMachines is as in [Options].
	NoMachines bool
	// Check, if not nil, replaces Text. The query is then one step of [Evaluator.Mismatch], and has no Result.
	Check *mismatch.Progress
}

// A BatchResult is the outcome of a [Query]. At most one of its fields is set.
type BatchResult struct {
	// Result may be shared by equal queries, so the caller must not modify it. It has no statistics.
	Result *Result
	Err    error
}

// Batch evaluates instant queries, and returns their results in order. The queries share one request to
// each node; see [batch.Run]. Equal queries are evaluated once.
//
// A query fails alone. Missing nodes never fail it, whatever [Config.Partial] is, and the coverage of its
// result names them. Checks and queries with a namespace start last, in turns by namespace, and have lower limits on samples and time.
func (e *Evaluator) Batch(ctx context.Context, queries []Query) []BatchResult {
	outcomes := map[Query]*BatchResult{}
	rules := e.Recordings()
	var trusted, confined []batch.Query
	for _, q := range queries {
		if outcomes[q] != nil {
			continue
		}
		outcome := new(BatchResult)
		outcomes[q] = outcome
		scheduled := batch.Query{Run: func(ctx context.Context) {
			outcome.Err = obs.Guard(e.log, func() (err error) {
				if q.Check != nil {
					q.Check.Finding, err = e.findMismatch(ctx, q.Check.Matchers, q.Namespace, q.Time, q.Check)
					return err
				}
				outcome.Result, err = e.evaluateInBatch(ctx, q, rules)
				return err
			})
		}}
		if q.Namespace == "" && q.Check == nil {
			trusted = append(trusted, scheduled)
		} else {
			scheduled.Timeout = e.cfg.Timeout
			scheduled.Tenant = cmp.Or(q.Namespace, checksTenant)
			confined = append(confined, scheduled)
		}
	}
	batch.Run(ctx, append(trusted, batch.InTurns(confined)...))
	results := make([]BatchResult, len(queries))
	for i, q := range queries {
		results[i] = *outcomes[q]
	}
	return results
}

func (e *Evaluator) evaluateInBatch(ctx context.Context, q Query, rules *recording.Set) (*Result, error) {
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	own := *e
	own.cfg.Partial = "allow"
	if q.Namespace != "" {
		own.cfg.MaxSamples = max(1, e.cfg.MaxSamples/namespacePart)
		if query.CallerOf(ctx) == nil && !q.Unconfined {
			ctx = query.Within(ctx, q.Namespace)
		}
	}
	if q.Unconfined { // It tells the series of namespaces apart.
		rules = rules.For(q.Namespace)
	} else {
		rules = rules.ForRule(q.Namespace, q.Text)
	}
	r, err := own.Instant(ctx, q.Text, q.Time, Options{Timeout: e.maxTimeout(), Recordings: rules, NoMachines: q.NoMachines, inBatch: true})
	cause := context.Cause(ctx)
	if _, slow := errors.AsType[*batch.SlowError](cause); slow || errors.Is(cause, batch.ErrTenantTime) {
		return nil, cause
	}
	if err != nil {
		return nil, cmp.Or(cause, err)
	}
	r.evaluation = nil // It holds the series of all selectors, which no account counts any more.
	return r, nil
}
