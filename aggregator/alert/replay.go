package alert

import (
	"context"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/alert/rule"
	"github.com/rollcall-metrics/rollcall/aggregator/promql"
)

// A History runs range queries. [promql.Evaluator] implements it.
type History interface {
	Range(ctx context.Context, text string, start, end time.Time, step time.Duration, opts promql.Options) (*promql.Result, error)
}

// A Replayed is the outcome of one alerting rule in a replay.
type Replayed struct {
	Group, Origin string
	Rule          rule.Rule
	Interval      time.Duration
	// Health, Error and Missing are as in [RuleStatus].
	Health  Health
	Error   string
	Missing []string
	// Warnings describe the data that the history lacks, and the limits that were reached.
	Warnings []string
	// Alerts holds the alerts that fired, sorted by labels.
	Alerts []ReplayedAlert
}

// A ReplayedAlert is an alert with the periods in which it fired.
type ReplayedAlert struct {
	// Annotations are those of the first evaluation at which the alert fired.
	Labels, Annotations labels.Labels
	Periods             []FiringPeriod
}

// A FiringPeriod is the time from an alert's firing to its resolution. To is zero if the alert
// still fired at the end of the replay.
type FiringPeriod struct{ From, To time.Time }

// Replay evaluates the alerting rules of groups over the stored history from start to end, and sends nothing.
func Replay(ctx context.Context, cfg Config, history History, groups []rule.Group, start, end time.Time) ([]Replayed, error) {
	return nil, nil
}
