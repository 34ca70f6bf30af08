package kubectl

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1/client"
	"github.com/rollcall-metrics/rollcall/pkg/report/top"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// busiest is the number of pods that the node command lists.
const busiest = 10

// one requires exactly one argument, the name of an object of the given kind.
func one(kind string) cobra.PositionalArgs {
	return func(_ *cobra.Command, args []string) error {
		if len(args) != 1 {
			return fmt.Errorf("name one %s, not %d; kubectl rollcall top %[1]ss lists them", kind, len(args))
		}
		if args[0] == "" || strings.HasSuffix(args[0], "/") {
			return fmt.Errorf("the name of the %s is empty", kind)
		}
		return nil
	}
}

// newNode returns the command that shows a node, its busiest pods and its events.
func newNode(o *options) *cobra.Command {
	var p period
	var sort string
	var all bool
	c := &cobra.Command{Use: "node NAME", Short: "Show a node, its busiest pods and its events", Args: one("node"), ValidArgsFunction: o.completeNodes,
		Long:    "Show a node, its busiest pods and its events. For a node that is down or gone,\nthe period ends with its last sample, unless you set --at.",
		Example: "  kubectl rollcall node node-1 --since 12h\n  kubectl rollcall node node-1 --at 03:12 --sort memory",
		RunE: func(c *cobra.Command, args []string) error {
			if err := cmp.Or(oneOf("sort", sort, sorts), p.parse(o.now())); err != nil {
				return err
			}
			return o.showPeriod(c.Context(), &p, func(ctx context.Context, c *client.Client) (report, error) {
				return o.describeNode(ctx, c, withoutKind(state.KindNode, args[0]), p, parseOrder(sort), all)
			})
		}}
	p.addFlags(c, time.Hour)
	addSort(c, &sort, sorts, sortUsage)
	c.Flags().BoolVar(&all, "all", false, "list all pods instead of the busiest ten")
	return c
}

// A nodeReport describes a node. Its items are the node, and then its pods.
type nodeReport struct {
	*usages
	happened
	collected
	nodeRequests
	Network collected `json:"network"`

	// title explains a period that ends with the node's last sample.
	title      string
	node, pods usages
}

func (o *options) describeNode(ctx context.Context, c *client.Client, name string, p period, by order, all bool) (report, error) {
	rank := func(of top.Level, p period) (*usages, error) { return o.rank(ctx, c, of, p, by, p.query("node", name)) }
	node, err := rank(top.Nodes, p)
	if err != nil && !notFound(err) {
		return nil, err
	}
	r := &nodeReport{}
	if p.end.IsZero() && (err != nil || len(node.Items) == 0 || node.Items[0].LastSeen != 0) {
		before, failed := c.Get(ctx, "top/nodes", period{since: lookBack}.query("node", name))
		if failed != nil {
			return nil, failed
		}
		if len(before.Items) > 0 && before.Items[0].Gone {
			p.end = time.Unix(before.Items[0].Last, 0)
			r.title = fmt.Sprintf("The last known sample of %s is from %s. The period ends then.", name, moment(p.end.Unix(), o.now().Location()))
			recent := node
			if node, err = rank(top.Nodes, p); err == nil && recent != nil {
				node.cover(node.coverage.merge(recent.coverage))
			}
		}
	}
	if err == nil {
		err = node.markGone(ctx, c, "node/"+url.PathEscape(name))
	}
	if err == nil && len(node.Items) == 0 {
		err = node.coverage.checkAbsent("node", name)
	}
	if err != nil {
		return nil, err
	}
	pods, err := rank(top.Pods, p)
	if err != nil {
		return nil, err
	}
	if !all {
		pods.Items = pods.Items[:min(len(pods.Items), busiest)]
	}
	for i := range pods.Items {
		pods.Items[i].Node = ""
	}
	pods.namespaces, node.where = true, "the node "+name
	r.usages, r.node, r.pods = node, *node, *pods
	node.Items, node.StatesError = slices.Concat(node.Items, pods.Items), pods.StatesError
	r.readDisks(ctx, c, name, p)
	r.Network.readInterfaces(ctx, c, name, p)
	r.readRequests(ctx, c, name, p.end)
	node.cover(node.coverage.merge(pods.coverage).merge(o.readEvents(ctx, c, &r.happened, "event", p, "node", name)))
	return r, nil
}

func (r *nodeReport) tables() []table {
	interfaces := r.Network.collectedTable("INTERFACE", r.Since)
	interfaces.needsHeader = true
	return []table{
		{title: r.title}, r.node.table(), r.requestsTable(), r.collectedTable("DISK", r.Since), interfaces, r.pods.table(), eventTable(r.Events, r.now, true, true),
	}
}

func (r *nodeReport) remarks() []string {
	return slices.Concat(r.requestsNotes(), r.collectedNotes(), r.Network.collectedNotes(), r.notes(), r.usages.remarks())
}
