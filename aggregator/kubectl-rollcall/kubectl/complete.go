package kubectl

import (
	"context"
	"net/url"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1/client"
)

// completeWithin bounds a completion, because the user is waiting for it.
const completeWithin = 3 * time.Second

// names queries the latest samples at path, and returns the names of the nodes, or a name for each pod.
func (o *options) names(c *cobra.Command, path string, name func(client.Pod) string) ([]cobra.Completion, cobra.ShellCompDirective) {
	ctx, cancel := context.WithTimeout(c.Context(), completeWithin)
	defer cancel()
	api, stop, err := o.connection.open(ctx)
	if err != nil {
		return nil, cobra.ShellCompDirectiveError
	}
	defer stop()
	resp, err := api.Get(ctx, path, url.Values{"latest": {"true"}})
	if err != nil {
		return nil, cobra.ShellCompDirectiveError
	}
	var names []string
	for _, p := range resp.Pods {
		names = append(names, name(p))
	}
	for _, n := range resp.Nodes {
		names = append(names, n.Name)
	}
	if path == "node" { // a node exists even if it does not respond
		for _, m := range resp.Coverage.Missing {
			names = append(names, m.Node)
		}
	}
	names = slices.DeleteFunc(names, func(name string) bool { return name != printable(name) })
	slices.Sort(names)
	return slices.Compact(names), cobra.ShellCompDirectiveNoFileComp
}

func (o *options) completeNodes(c *cobra.Command, _ []string, _ string) ([]cobra.Completion, cobra.ShellCompDirective) {
	return o.names(c, "node", nil)
}

func (o *options) completePods(c *cobra.Command, _ []string, _ string) ([]cobra.Completion, cobra.ShellCompDirective) {
	namespace, err := o.connection.namespace()
	if err != nil {
		return nil, cobra.ShellCompDirectiveError
	}
	return o.names(c, "pod/"+url.PathEscape(namespace), func(p client.Pod) string { return p.Name })
}

func (o *options) completeNamespaces(c *cobra.Command, _ []string, _ string) ([]cobra.Completion, cobra.ShellCompDirective) {
	return o.names(c, "pod", func(p client.Pod) string { return p.Namespace })
}
