package batch

import (
	"context"
	"time"
)

type (
	batchKey struct{}
	queryKey struct{}
)

// batchOf returns the batch that ctx belongs to, or nil.
func batchOf(ctx context.Context) *batch {
	b, _ := ctx.Value(batchKey{}).(*batch)
	return b
}

// queryOf returns the query that ctx belongs to, or nil.
func queryOf(ctx context.Context) *startedQuery {
	q, _ := ctx.Value(queryKey{}).(*startedQuery)
	return q
}

// Contains reports whether ctx belongs to a batch: to one of its queries, or to the function that sends gathered requests.
func Contains(ctx context.Context) bool { return batchOf(ctx) != nil }

// InQuery reports whether ctx belongs to a query in a batch, and so may be passed to [Gather] and [Leave].
func InQuery(ctx context.Context) bool { return queryOf(ctx) != nil }

// Timeout returns the time that the batch of ctx had at its start. It is 0 without a batch or a deadline.
func Timeout(ctx context.Context) time.Duration {
	if b := batchOf(ctx); b != nil {
		return b.timeout
	}
	return 0
}

// Tenant returns the [Query.Tenant] of ctx, or "" outside a batch.
func Tenant(ctx context.Context) string {
	if q := queryOf(ctx); q != nil {
		return q.tenant
	}
	return ""
}

// A valueKey identifies a [Value] by its key and its type.
type valueKey[T any, K comparable] struct{ key K }

// QueryValue is like [Value] for the variable of one query in a batch.
func QueryValue[T any](ctx context.Context) *T { return Value[T](ctx, queryOf(ctx)) }

// Value returns the variable that all queries of a batch share under a key. It starts as the zero value. Slow queries
// may use it concurrently. Outside a batch, each call returns a new variable.
func Value[T any, K comparable](ctx context.Context, key K) *T {
	b := batchOf(ctx)
	if b == nil {
		return new(T)
	}
	stored, _ := b.values.LoadOrStore(valueKey[T, K]{key}, new(T))
	return stored.(*T)
}
