package promql

import (
	"context"
	"errors"
	"maps"
	"sync"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/promql/seriesset"
)

const (
	// allowancePerMinute is the history of the whole cluster that trusted rules may read for a confined reader in a minute, summed
	// over their selectors. It suffices for a few alerts about the last week.
	allowancePerMinute = 30 * 24 * time.Hour
	// allowanceSaved is the time for which an unused allowance accumulates. It lets a dashboard load at once.
	allowanceSaved = 5 * time.Minute
	// minCharge is the history for which a selector is charged at least, because it costs a request to each node.
	minCharge = 30 * time.Minute
	// allowanceNodes is the size of cluster up to which the whole allowance applies. A larger one costs more in proportion.
	allowanceNodes = 100
	// maxDebt limits how long one large query makes its reader wait, apart from allowanceSaved.
	maxDebt = 5 * time.Minute
)

var errAllowance = errors.New("trusted recording rules have read too much of other namespaces for you; " +
	"query them less often or over a shorter time, and try again in a few minutes")

// An allowanceKey identifies a confined reader by its grant. Its alerts, its autoscalers and its other queries have separate
// allowances, so that a dashboard cannot stop the first two.
type allowanceKey struct {
	grant             string
	inBatch, isStrict bool
}

// allowances limits the work that confined readers cause outside their namespaces. It is safe for concurrent use.
type allowances struct {
	mu sync.Mutex
	// paidAt has the time at which each reader's work so far is paid for.
	paidAt map[allowanceKey]time.Time
}

func newAllowances() *allowances { return &allowances{paidAt: map[allowanceKey]time.Time{}} }

// charge deducts some selectors, each of which reads a period of some nodes. It fails if the allowance was used up before, so no
// query is too large by itself.
func (a *allowances) charge(key allowanceKey, selectors int, period time.Duration, nodes int) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	now := time.Now()
	paidAt := a.paidAt[key]
	if paidAt.Before(now) {
		maps.DeleteFunc(a.paidAt, func(_ allowanceKey, t time.Time) bool { return t.Before(now) })
		paidAt = now
	}
	if paidAt.Sub(now) >= allowanceSaved {
		return errAllowance
	}
	cost := max(period, minCharge) / (allowancePerMinute / time.Minute)
	cost *= time.Duration(selectors * max(1, nodes/allowanceNodes))
	a.paidAt[key] = now.Add(min(paidAt.Sub(now)+cost, allowanceSaved+maxDebt))
	return nil
}

// charge makes the session's payer pay for the evaluations of the rule at some times, as far as they read more than it may see.
func (v *ruleValues) charge(ctx context.Context, at seriesset.Steps) error {
	q := v.querier
	payer := q.session.payer
	if payer == nil || at.End < at.Start {
		return nil
	}
	selectors := 0
	for _, ms := range payer.uncovered(v.rule, v.expr) {
		if !q.resolver.OnlyRecorded(ctx, ms) { // Those rules are charged themselves.
			selectors++
		}
	}
	start := max(at.Start-longestRange(v.expr), q.history().Start)
	nodes := 0
	if q.cfg.Nodes != nil {
		nodes = q.cfg.Nodes()
	}
	// Another team's rule has a fixed price, or its author could use up the payer's allowance.
	if isForeign := v.rule.Namespace != "" && !payer.sees(v.rule.Namespace); isForeign {
		selectors = 1
		start = at.Start
		nodes = 0
	}
	if selectors == 0 {
		return nil
	}
	q.session.readsOthers.Store(true)
	return q.allowances.charge(payer.account, selectors, time.Duration(at.End-start)*time.Millisecond, nodes)
}
