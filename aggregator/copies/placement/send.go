package placement

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/rollcall-metrics/rollcall/pkg/copies"
)

const (
	// inFlight limits the concurrent requests with orders.
	inFlight = 32
	// A round starts requests for sendFor, and each may take orderTimeout. So agents that hang
	// delay the next round by at most 4 s. That round plans the unsent orders again.
	sendFor, orderTimeout = time.Second, 3 * time.Second
)

// send delivers the orders of a round, and corrects its memory for those that were not delivered.
func (k *Keeper) send(ctx context.Context, res *result) {
	if len(res.orders) == 0 {
		return
	}
	agents := slices.Sorted(maps.Keys(res.orders))
	slices.SortStableFunc(agents, func(a, b string) int { return cmp.Compare(urgency(res.orders[b]), urgency(res.orders[a])) })
	errs := make([]error, len(agents))
	sent := make([]bool, len(agents))
	var requests errgroup.Group
	requests.SetLimit(inFlight)
	start := time.Now()
	for i, agent := range agents {
		requests.Go(func() error {
			sent[i] = time.Since(start) < sendFor && ctx.Err() == nil
			if sent[i] {
				errs[i] = k.deliver(ctx, agent, res.orders[agent])
			}
			return nil
		})
	}
	_ = requests.Wait()
	if ctx.Err() != nil {
		return
	}
	for i, agent := range agents {
		if errs[i] != nil {
			res.memory.failed[agent] = time.Now()
			k.metrics.failures.Inc()
			if skipped, ok := k.failLog.Allow(""); ok {
				k.log.Warn("orders for copies not delivered", "node", agent, "error", errs[i], "not_logged_before", skipped)
			}
		}
		if errs[i] != nil || !sent[i] {
			res.undelivered(agent)
			res.pending = true
		}
	}
	k.from.Inventory.Refresh(ctx)
}

// urgency ranks the orders that protect history above the others.
func urgency(o *copies.Orders) uint64 {
	fetches := slices.ContainsFunc(o.Hold, func(h copies.Hold) bool { return len(h.From) > 0 })
	return bit(fetches || o.Release)<<1 | bit(len(o.Hold)+len(o.Keep)+len(o.Drop) > 0)
}

// deliver signs the grants of one agent's orders, and sends them.
func (k *Keeper) deliver(ctx context.Context, agent string, o *copies.Orders) (err error) {
	for i, h := range o.Hold {
		if o.Hold[i].Grant, err = copies.NewGrant(k.from.Identity, h.Node, agent); err != nil {
			return err
		}
	}
	ctx, cancel := context.WithTimeout(ctx, orderTimeout)
	defer cancel()
	if err := k.from.Inventory.Order(ctx, agent, *o); err != nil {
		return err
	}
	k.metrics.countOrders(o)
	return nil
}
