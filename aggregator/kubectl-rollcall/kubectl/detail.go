package kubectl

import (
	"context"
	"fmt"
	"net/url"

	"github.com/spf13/cobra"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1/client"
)

// busiest is the number of pods that the node command lists.
const busiest = 10

// one requires exactly one argument, the name of an object of the given kind.
func one(kind string) cobra.PositionalArgs {
	return func(_ *cobra.Command, args []string) error {
		if len(args) != 1 {
			return fmt.Errorf("name one %s, not %d; kubectl rollcall top %[1]ss lists them", kind, len(args))
		}
		return nil
	}
}

// newNode returns the command that shows a node and its busiest pods.
func newNode(o *options) *cobra.Command {
	t := &top{options: o}
	var all bool
	c := &cobra.Command{Use: "node NAME", Short: "Show a node and its busiest pods", Args: one("node"), ValidArgsFunction: o.completeNodes,
		Example: "  kubectl rollcall node node-1 --since 12h\n  kubectl rollcall node node-1 --at 03:12 --sort memory",
		RunE: func(c *cobra.Command, args []string) error {
			if err := t.parse(); err != nil {
				return err
			}
			return o.show(c.Context(), func(ctx context.Context, c *client.Client) (report, error) {
				path := "node/" + url.PathEscape(args[0])
				node, err := t.list(ctx, c, path, nil, t.now(), collect)
				if err == nil {
					err = node.markGone(ctx, c, path)
				}
				if err != nil {
					return nil, err
				}
				pods, err := t.list(ctx, c, "pod", url.Values{"node": {args[0]}, "sum": {"true"}}, t.now(), collect)
				if err != nil {
					return nil, err
				}
				pods.order(t.sort)
				if !all {
					pods.Items = pods.Items[:min(len(pods.Items), busiest)]
				}
				node.namespaces, node.where = true, "the node "+args[0]
				node.cover(node.coverage.merge(pods.coverage))
				node.Items = append(node.Items, pods.Items...)
				return node, nil
			})
		}}
	t.addFlags(c)
	addSort(c, &t.sort, sorts, "sort pods by cpu or memory (current usage), max (highest CPU) or name")
	c.Flags().BoolVar(&all, "all", false, "list all pods instead of the busiest ten")
	return c
}

// newPod returns the command that shows the containers of a pod.
func newPod(o *options) *cobra.Command {
	p := &period{}
	c := &cobra.Command{Use: "pod NAME", Short: "Show each container of a pod", Args: one("pod"), ValidArgsFunction: o.completePods,
		Long:    "Show each container of a pod. This also works for a deleted pod, as long as its node or a copy has the history.",
		Example: "  kubectl rollcall pod cart-7d9f -n shop --since 4h",
		RunE: func(c *cobra.Command, args []string) error {
			if err := p.parse(o.now()); err != nil {
				return err
			}
			namespace, err := o.connection.namespace()
			if err != nil {
				return err
			}
			return o.show(c.Context(), func(ctx context.Context, c *client.Client) (report, error) {
				path := "pod/" + url.PathEscape(namespace) + "/" + url.PathEscape(args[0])
				list, err := p.list(ctx, c, path, nil, o.now(), containers)
				if err != nil {
					return nil, err
				}
				list.order("name")
				list.where = "the pod " + namespace + "/" + args[0]
				return list, nil
			})
		}}
	p.addFlags(c)
	return c
}
