package kubectl

import (
	"context"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/apiv1/client"
)

// A splitReading has the values of a [split] at one time.
type splitReading struct {
	// At is set for earlier values, in Unix seconds. It is the start of the last rollout if IsRollout is set, and otherwise that of the period.
	At        int64                `json:"at"`
	IsRollout bool                 `json:"isRollout"`
	Charts    []apiv1.TrafficChart `json:"charts"`
	Items     splitValues          `json:"items"`
}

// compare adds the earlier values of the workload at path. Unless the user has chosen the period, it searches the last day
// for a rollout. A rollout replaces all pods and revisions, so a split by those has no earlier values.
func (r *split) compare(ctx context.Context, c *client.Client, path string, of *workloads, isChosen bool) error {
	by := r.Charts[0].By
	if by == apiv1.ByPod || by == apiv1.ByRevision {
		return nil
	}
	items := of.Items
	if !isChosen {
		resp, err := c.Get(ctx, path, period{since: minWorkloadPeriod, end: of.period.end}.query())
		if err != nil {
			return err
		}
		items = resp.Workloads
	}
	before := &splitReading{At: of.period.until(of.now).Add(-of.period.since).Unix(), Charts: r.Charts}
	for _, w := range items {
		if at := lastRollout(w.Revisions); at != 0 {
			before = &splitReading{At: at, IsRollout: true, Charts: chartsBy(w, by)}
		}
	}
	var err error
	before.Items, err = r.evaluate(ctx, c, before.Charts, time.Unix(before.At, 0))
	if len(before.Items) > 0 {
		r.Before = before
	}
	return err
}

// lastRollout returns when the current revision replaced another, in Unix seconds, or 0.
func lastRollout(all []client.Revision) int64 {
	i := slices.IndexFunc(all, func(v client.Revision) bool { return v.Current })
	if i < 0 {
		return 0
	}
	began := all[i].First
	hasEarlier := slices.ContainsFunc(all, func(v client.Revision) bool { return v.First != 0 && v.First < began })
	if !hasEarlier {
		return 0
	}
	return began
}

// figure returns a chart and its value for a part. Both are zero if they are unknown. e may be nil.
func (e *splitReading) figure(name, figure string) (apiv1.TrafficChart, *float64) {
	if e == nil {
		return apiv1.TrafficChart{}, nil
	}
	i := slices.IndexFunc(e.Charts, func(chart apiv1.TrafficChart) bool { return chart.Figure == figure })
	if i < 0 {
		return apiv1.TrafficChart{}, nil
	}
	return e.Charts[i], e.Items[name][figure]
}

// describe explains the columns of the earlier values.
func (e *splitReading) describe(now time.Time) string {
	if e.IsRollout {
		return "BEFORE is from just before the rollout at " + clock(e.At, now) + "."
	}
	return "BEFORE is from " + clock(e.At, now) + ", the start of the period."
}
