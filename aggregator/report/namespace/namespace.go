// Package namespace reports the total usage of namespaces. Agents add up their own pods, and
// this package adds up the nodes within the memory budget (see package sum).
package namespace

import (
	"cmp"
	"context"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet/budget"
	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/report/sum"
)

// A Fleet provides the sums of each node. *fleet.Scoped implements it.
type Fleet interface {
	Sum(ctx context.Context, q query.Request, add func([]byte) error) (coverage.Coverage, error)
}

// A Source serves queries for the sums of namespaces. It is safe for concurrent use.
type Source struct {
	Fleet Fleet
	// Memory is the budget that queries share.
	Memory *budget.Memory
}

// Sum implements [apiv1.NamespaceSource].
func (s *Source) Sum(ctx context.Context, q query.Request, respond func(*apiv1.SumResult)) error {
	began, timeout := time.Now(), q.Timeout
	account, err := s.Memory.Open(ctx, 0, timeout/2)
	if err != nil {
		return err
	}
	defer account.Close()
	var result apiv1.SumResult
	err = account.Do(ctx, timeout/2, func(ctx context.Context) (err error) {
		q.Timeout = timeout - time.Since(began)
		totals := sum.NewTotals(q.Query)
		result.Coverage, err = s.Fleet.Sum(ctx, q, func(record []byte) error {
			grown, err := totals.Add(record)
			return cmp.Or(err, account.Reserve(int64(grown)))
		})
		result.Totals = totals.Sorted()
		return cmp.Or(err, ctx.Err())
	})
	if err == nil {
		respond(&result)
	}
	return err
}
