package agents

import (
	"math"

	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query"
)

const (
	// daySeconds is the period for which the node budget applies to a long query.
	daySeconds = 24 * 3600
	// maxBudgetDays limits the days that count, because one agent can claim any retention.
	maxBudgetDays = 32
	// maxBudget keeps multiples of a budget from overflowing. No query may use as many bytes.
	maxBudget = math.MaxInt64 >> 20
	// scrapedBudgets is the factor for scraped series. It allows the latest samples of 50,000 series with the longest labels.
	scrapedBudgets = 8
)

// budgetFor returns the limit of a node's response about a period, in bytes.
func (c *Client) budgetFor(p period.Period) int64 {
	if !query.IsLong(p) || !query.IsLongRetention(c.plan.Retention) {
		return c.budget
	}
	seconds := min(query.Elapsed(p), int64(c.plan.Retention.Seconds()))
	days := (seconds + daySeconds - 1) / daySeconds
	return min(c.budget, maxBudget) * min(days, maxBudgetDays)
}

// seriesBudget returns the limit of a node's response to each operation of a request, in bytes.
func (c *Client) seriesBudget(r *eval.Request) int64 {
	budget := c.budgetFor(r.Period(c.resolution))
	if r.ReadsScraped() {
		return scrapedBudgets * min(budget, maxBudget)
	}
	return budget
}

func periodOf(q model.Query) period.Period { return period.Period{From: q.From, To: q.To} }
