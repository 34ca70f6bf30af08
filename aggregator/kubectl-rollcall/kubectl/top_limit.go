package kubectl

import (
	"context"
	"fmt"
	"net/url"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1/client"
)

// largeClusterRows is the default limit of a ranking in a cluster with more than manyNodes nodes. Only these rows need their graphs.
const largeClusterRows = 20

// mayLimit reports whether a ranking gets a default limit in a large cluster. q has its parameters. Scripts get all
// rows, and so does any selection: it is small, or the plugin applies it to the response.
func (r *ranking) mayLimit(q url.Values, names []string) bool {
	isForPeople := r.tabular() && !r.noHeaders
	hasFilter := r.selector+r.search+r.node+r.workload+q.Get("namespace") != ""
	isSelection := hasFilter || r.kind != "" || len(names) > 0
	return isForPeople && !r.hasLimit && !isSelection
}

// isLargeCluster reports whether the caller's pods may be on more than manyNodes nodes. It reads only the aggregator's
// snapshot. If that fails, the ranking has no limit, and reports any error that concerns it too.
func (r *ranking) isLargeCluster(ctx context.Context, c *client.Client) bool {
	if r.clusterNodes == 0 { // A watch keeps the first result.
		if resp, err := c.Get(ctx, "namespace", url.Values{"latest": {"true"}}); err == nil {
			r.clusterNodes = resp.Coverage.Expected
		}
	}
	return r.clusterNodes > manyNodes
}

// remarkLimit reports the rows that the default limit has left out.
func remarkLimit(list *usages) report {
	omitted := list.total - len(list.Items)
	if omitted <= 0 {
		return list
	}
	const format = "Only the first %d of %d %s are listed, because the cluster has more than %d nodes. For the other %d, use --limit 0."
	return remarked{list, fmt.Sprintf(format, len(list.Items), list.total, list.of, manyNodes, omitted)}
}
