package kubectl

import (
	"context"
	"maps"
	"net/url"
	"strconv"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/apiv1/client"
)

// getWorkloads returns all workloads below a path. It reads pages only if the aggregator requires that, because each page
// reads all nodes, and older aggregators have none. The coverage comes from the first incomplete page, if there is one.
func getWorkloads(ctx context.Context, c *client.Client, path string, q url.Values) (*client.Response, error) {
	all, err := c.Get(ctx, path, q)
	if !client.IsInvalid(err, "limit") {
		return all, err
	}
	q = maps.Clone(q)
	q.Set("limit", strconv.Itoa(apiv1.MaxWorkloadLimit))
	all, err = c.Get(ctx, path, q)
	if err != nil {
		return nil, err
	}
	for all.Continue != "" {
		q.Set("continue", all.Continue)
		page, err := c.Get(ctx, path, q)
		if err != nil {
			return nil, err
		}
		all.Workloads = append(all.Workloads, page.Workloads...)
		all.Continue = page.Continue
		if all.Coverage.Complete {
			all.Coverage = page.Coverage
		}
	}
	return all, nil
}
