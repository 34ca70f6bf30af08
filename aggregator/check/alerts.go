package check

import (
	"context"
	"fmt"
	"io"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1/client"
)

// warnOfAlerting prints what keeps alerts from being evaluated or delivered. It ignores errors,
// because older aggregators lack these series.
func warnOfAlerting(ctx context.Context, api *client.Client, out io.Writer) {
	receivers, _ := api.Labels(ctx, "rollcall_notifications_failing == 1")
	for _, r := range receivers {
		fmt.Fprintf(out, "warning: alerts do not reach %q: see an aggregator's /debug/notifications\n", r["receiver"])
	}
	if sources, _ := api.Labels(ctx, "rollcall_rule_sources_failing > 0"); len(sources) > 0 {
		fmt.Fprintln(out, "warning: some alerting rules failed to load: run kubectl rollcall alerts rules")
	}
}
