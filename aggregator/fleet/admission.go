package fleet

import (
	"context"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet/fanout"
	"github.com/rollcall-metrics/rollcall/pkg/period"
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
	if len(all) > 0 && f.isLong(ctx, all[0].period) {
		return f.Fanout.BeginLong
	}
	return f.Fanout.Begin
}

// checkQueue refuses a query that [Fleet.run] would refuse at once, before it allocates the state of each node.
func (f *Fleet) checkQueue(ctx context.Context, targets []Target) error {
	inBatch := memberOf(ctx) != nil // Batches have their own shares.
	if inBatch || len(targets) == 0 {
		return nil
	}
	return f.Fanout.CheckQueue(len(targets), f.isLong(ctx, targets[0].period()))
}

func (f *Fleet) isLong(ctx context.Context, p period.Period) bool {
	return ctx.Value(longKey{}) != nil || query.IsLong(p) && query.IsLongRetention(f.Retention())
}

// Retention returns the longest retention of any agent. Without an inventory, it is 0.
func (f *Fleet) Retention() time.Duration {
	if f.Inventory == nil {
		return 0
	}
	return time.Duration(f.Inventory.View().Register.Retention()) * time.Second
}
