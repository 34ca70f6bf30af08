package check

import (
	"context"
	"fmt"
	"io"
	"net/url"
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1/client"
	"github.com/rollcall-metrics/rollcall/pkg/report/problems"
)

// warnOfRetention prints the limits that may not last for the retention.
func warnOfRetention(ctx context.Context, api *client.Client, out io.Writer) {
	const unchecked = "the limits of the retention were not checked:"
	resp, err := api.Get(ctx, "problem", url.Values{"limit": {"1000"}})
	if err != nil {
		fmt.Fprintln(out, unchecked, err)
		return
	}
	listed := slices.DeleteFunc(resp.Problems, func(p problems.Problem) bool { return p.Type != problems.Retention })
	for _, p := range listed {
		switch {
		case p.Count > 1:
			fmt.Fprintf(out, "warning: node %s and %d more: %s\n", p.Node, p.Count-1, p.Detail)
		case p.Node != "":
			fmt.Fprintf(out, "warning: node %s: %s\n", p.Node, p.Detail)
		default:
			fmt.Fprintln(out, "warning:", p.Detail)
		}
	}
	if resp.Counts[problems.Retention] > len(listed) {
		fmt.Fprintln(out, "warning: a limit may not last for the retention, but the cluster has too many other problems to list it")
	}
	for _, u := range resp.Unchecked {
		if slices.Contains(u.Types, problems.Retention) {
			fmt.Fprintln(out, unchecked, u.Why)
		}
	}
}
