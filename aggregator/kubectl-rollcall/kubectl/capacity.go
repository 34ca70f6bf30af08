package kubectl

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"time"

	"github.com/spf13/cobra"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/apiv1/client"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
)

// manyNodes is the size of a cluster above which reading a day of all nodes takes several seconds.
const manyNodes = 500

// newCapacity returns the command that shows whether the requests fit, and what namespaces have requested and used.
func newCapacity(o *options) *cobra.Command {
	var p period
	var nodeLabel, namespaceLabel string
	var onlyHours, all bool
	c := &cobra.Command{Use: "capacity", Short: "Show whether the requests fit, and core-hours by namespace", Args: cobra.NoArgs,
		Long: "Compare what pods request and use with what the nodes offer. Show the largest\n" +
			"pod that still fits, and whether the requests fit after the loss of a node.\n" +
			"REQUESTED is the value at the end of the period. MEAN USED covers the period.\n" +
			"The last table has the core-hours and GiB-hours of namespaces. With --hours or\n" +
			"-n, it is the only one. -o csv prints it with those flags or --namespace-label,\n" +
			"and otherwise the nodes.",
		Example: "  kubectl rollcall capacity --node-label topology.kubernetes.io/zone\n  kubectl rollcall capacity --hours --namespace-label team --since 7d -o csv",
		RunE: func(c *cobra.Command, _ []string) error {
			if err := p.parse(o.now()); err != nil {
				return err
			}
			namespace := o.selectedNamespace(all)
			omitsNodes := onlyHours || namespace != ""
			if omitsNodes && nodeLabel != "" {
				return errors.New("--node-label cannot be combined with --hours or -n, which omit the nodes")
			}
			hasLength := p.hasLength()
			return o.showPeriod(c.Context(), &p, func(ctx context.Context, c *client.Client) (_ report, err error) {
				r := &capacityReport{now: o.now()}
				if !hasLength {
					if p.since, r.periodRemark, err = capacityPeriod(ctx, c, namespace); err != nil {
						return nil, err
					}
				}
				result, covered, err := c.Capacity(ctx, p.query("namespace", namespace, "nodeLabel", nodeLabel, "namespaceLabel", namespaceLabel))
				if err != nil {
					return nil, err
				}
				if onlyHours {
					result.Nodes = nil
					result.NodesError = ""
				}
				r.Capacity = *result
				r.period = p
				r.Since = obs.Duration(p.since)
				r.coverage = coverage{history: covered}
				r.verdict = r.coverage.verdict()
				if len(result.Hours.Items) == 0 {
					return checkNamespace(ctx, c, namespace, r), nil
				}
				return r, nil
			})
		}}
	p.addFlags(c, minWorkloadPeriod)
	fs := c.Flags()
	fs.Lookup("since").Usage += fmt.Sprintf("; a longer retention raises the default, and more than %d nodes lower it to 1h", manyNodes)
	fs.StringVar(&nodeLabel, "node-label", "", "also show the groups of nodes by this label, such as that of the pool or the zone")
	fs.StringVar(&namespaceLabel, "namespace-label", "", "add up the hours by this label of namespaces, such as that of the team")
	fs.BoolVar(&onlyHours, "hours", false, "show only the core-hours and GiB-hours")
	fs.BoolVarP(&all, "all-namespaces", "A", false, "cover the cluster, as without -n")
	complete(c, "node-label", o.completeLabels(nodeLabels))
	complete(c, "namespace-label", o.completeLabels(func(c *apiv1.Capacity) []string { return c.Hours.Labels }))
	return c
}

// capacityPeriod is like [workloadPeriod], but returns an hour for all namespaces of a large cluster.
func capacityPeriod(ctx context.Context, c *client.Client, namespace string) (_ time.Duration, remark string, _ error) {
	if namespace != "" {
		return workloadPeriod(ctx, c)
	}
	present, _, err := c.Capacity(ctx, url.Values{"history": {"false"}})
	if err != nil {
		return 0, "", err
	}
	if present.Nodes == nil || present.Nodes.All.Nodes <= manyNodes {
		return workloadPeriod(ctx, c)
	}
	return time.Hour, fmt.Sprintf("The period is 1h, because the cluster has more than %d nodes. For a longer one, use --since.", manyNodes), nil
}

func nodeLabels(c *apiv1.Capacity) []string {
	if c.Nodes == nil {
		return nil
	}
	return c.Nodes.Labels
}

// completeLabels completes the labels that a function takes from the capacity.
func (o *options) completeLabels(of func(*apiv1.Capacity) []string) cobra.CompletionFunc {
	list := func(ctx context.Context, c *client.Client, _ string) []string {
		result, _, err := c.Capacity(ctx, period{since: time.Minute}.query())
		if err != nil {
			return nil
		}
		return of(result)
	}
	return func(c *cobra.Command, _ []string, prefix string) ([]cobra.Completion, cobra.ShellCompDirective) {
		return o.completeWith(c, prefix, list)
	}
}
