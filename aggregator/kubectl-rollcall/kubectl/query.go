package kubectl

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"time"

	"github.com/spf13/cobra"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1/client"
	"github.com/rollcall-metrics/rollcall/pkg/timetext"
)

const aboutQuery = `Run a PromQL query. Without --since, it is evaluated once: now, or at --at. With
--since, or with an --at that has both ends, it is evaluated at each step, and
the table summarizes each series. -o csv and -o json have all values.

A warning on standard error says what the result lacks. With --strict, such a
result is an error.`

// defaultSteps is the most steps of a range query without --step.
const defaultSteps = 240

// promQL holds the flags of the query command.
type promQL struct {
	*options
	period
	step time.Duration
}

// newQuery returns the command that runs PromQL.
func newQuery(o *options) *cobra.Command {
	q := &promQL{options: o}
	c := &cobra.Command{
		Use: "query EXPRESSION", Aliases: []string{"promql"}, Short: "Run a PromQL query", Long: aboutQuery,
		Example:           "  kubectl rollcall query 'count by (namespace) (kube_pod_info)'\n  kubectl rollcall query 'sum(kube_pod_info)' --since 1d --step 5m -o csv",
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(c *cobra.Command, args []string) error {
			if len(args) != 1 {
				return errors.New("query needs one expression; put it in single quotes")
			}
			if err := q.parseFlags(); err != nil {
				return err
			}
			covered := func() *period {
				if !q.hasLength() {
					return nil
				}
				return &q.period
			}
			build := func(ctx context.Context, c *client.Client) (report, error) { return q.run(ctx, c, args[0]) }
			return o.show(c.Context(), q.stated(o.now, covered, build))
		},
	}
	q.addFlags(c, time.Hour)
	since := c.Flags().Lookup("since")
	since.Usage = "evaluate the query over a period of this length, such as 30m, 4h or 1d"
	since.DefValue = ""
	timetext.DurationVar(c.Flags(), &q.step, "step", 0, fmt.Sprintf("the time between two evaluations; by default, a period has up to %d", defaultSteps))
	return c
}

func (q *promQL) parseFlags() error {
	if err := q.parse(q.now()); err != nil {
		return err
	}
	switch namespace := q.connection.overrides.Context.Namespace; {
	case namespace != "": // It would look as if the result were that of the namespace.
		return fmt.Errorf("-n does not apply to a query; add namespace=%q to its selectors", namespace)
	case q.flags.Changed("step") && !q.hasLength():
		return errors.New("--step needs a period; set --since")
	case q.flags.Changed("step") && (q.step < time.Second || q.step%time.Second != 0):
		return fmt.Errorf("--step %v is not a number of whole seconds", q.step)
	case q.step == 0:
		q.step = ((q.since-1)/(defaultSteps*watchEvery) + 1) * watchEvery
	}
	return nil
}

func (q *promQL) run(ctx context.Context, c *client.Client, expression string) (report, error) {
	now := q.now()
	route := "query"
	parameters := url.Values{"query": {expression}}
	r := &queryReport{now: now}
	switch {
	case q.hasLength():
		route = "query_range"
		// The last step is the end of the period.
		r.end = q.until(now).Unix()
		r.start = r.end - int64((q.since - q.since%q.step).Seconds())
		parameters.Set("start", plain(&r.start))
		parameters.Set("end", plain(&r.end))
		parameters.Set("step", seconds(q.step))
		r.step = q.step
	case !q.end.IsZero():
		parameters.Set("time", unix(q.end.Unix()))
	}
	var err error
	r.PromQLResult, err = c.PromQL(ctx, route, parameters)
	if err != nil {
		return nil, err
	}
	r.series, err = r.Series()
	return r, err
}
