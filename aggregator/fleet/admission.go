package fleet

import (
	"context"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet/fanout"
	"github.com/rollcall-metrics/rollcall/pkg/query"
)

// An admission starts a query in one share of the fan-out.
type admission func(ctx context.Context, nodes int, timeout time.Duration) (*fanout.Query, error)

type longKey struct{}

// AsLong returns a context whose operations are admitted as long ones, whatever their periods. It is for the
// parts of a long query.
func AsLong(ctx context.Context) context.Context { return context.WithValue(ctx, longKey{}, true) }

// admissionFor returns the admission of a query that has no reserved share. Its nodes have about the same period.
func (f *Fleet) admissionFor(ctx context.Context, all []nodeQuery) admission {
	long := len(all) > 0 && query.IsLong(all[0].period) && query.IsLongRetention(f.Retention())
	if long || ctx.Value(longKey{}) != nil {
		return f.Fanout.BeginLong
	}
	return f.Fanout.Begin
}

// Retention returns the longest retention of any agent. Without an inventory, it is 0.
func (f *Fleet) Retention() time.Duration {
	if f.Inventory == nil {
		return 0
	}
	return time.Duration(f.Inventory.View().Register.Retention()) * time.Second
}
