package alert

import (
	"context"
	"slices"

	"github.com/rollcall-metrics/rollcall/aggregator/promql"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/reach"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/state/kubemetrics"
)

const whyUnreported = "no target has reported it; check its name and the monitor of its exporter"

// awaited describes the metrics without which a rule has no result, and that a target may still report. Such a rule is
// evaluated all the same, because the catalog lags behind the targets.
type awaited struct {
	// names has the unreported metrics, and lacks is nil unless they decide the result.
	names []string
	lacks []promql.Lack
}

// await updates [needs.awaited]. Counters do not count, because many appear only with their first event.
func (n *needs) await(ctx context.Context, c Catalogue, scope reach.Scope) {
	names := slices.DeleteFunc(n.unreported(c.Scraped(), scope.Namespace), isCounter)
	if slices.Equal(names, n.awaited.names) {
		return
	}
	scope.Shares = n.shares
	scope.Hidden = nil
	scope.Unsupplied = func(ms model.Matchers) string {
		name := ms.Required(model.NameLabel)
		switch {
		case !slices.Contains(names, name):
			return ""
		case kubemetrics.IsOmitted(name):
			return promql.WhyUnreportedState
		}
		return whyUnreported
	}
	report := c.Unreachable(ctx, n.expr, scope)
	if ctx.Err() != nil {
		return
	}
	n.awaited = awaited{names: names}
	if report.Decisive {
		n.awaited.lacks = report.Lacks
	}
}

// noteAwaited marks a rule as unavailable if it has no alert, and lacks the metrics to have one. It then returns these metrics.
func (j job) noteAwaited() []string {
	if len(j.needs.awaited.lacks) == 0 || len(j.list((*entry).active)) > 0 {
		return nil
	}
	j.status.Health = Unavailable
	j.status.Prospect = NeedsSeries
	j.status.Missing, j.status.Error = reach.Describe(j.needs.awaited.lacks)
	return j.needs.awaited.names
}
