package kubectl

import (
	"context"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1/client"
	"github.com/rollcall-metrics/rollcall/pkg/report/top"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

const (
	// completeWithin bounds a completion, because the user is waiting for it. historyWithin is the part for the
	// query that finds what is pending or gone.
	completeWithin, historyWithin = 3 * time.Second, 1500 * time.Millisecond
	// completeSince is how long a name is completed after its object has gone.
	completeSince = 24 * time.Hour
)

// A lister returns the names that may start with a prefix. It omits those that it cannot read.
type lister func(ctx context.Context, c *client.Client, prefix string) []string

// completeWith connects, and returns the names from some listers.
func (o *options) completeWith(c *cobra.Command, prefix string, listers ...lister) ([]cobra.Completion, cobra.ShellCompDirective) {
	ctx, cancel := context.WithTimeout(c.Context(), completeWithin)
	defer cancel()
	api, stop, err := o.connection.open(ctx)
	if err != nil {
		return nil, cobra.ShellCompDirectiveError
	}
	defer stop()
	var names []string
	for _, list := range listers {
		names = append(names, list(ctx, api, prefix)...)
	}
	names = slices.DeleteFunc(names, func(name string) bool { return name != printable(name) || !strings.HasPrefix(name, prefix) })
	slices.Sort(names)
	return slices.Compact(names), cobra.ShellCompDirectiveNoFileComp
}

// known lists the items of a level in the last [completeSince], also those that are pending or gone.
func (o *options) known(of top.Level) lister {
	return func(ctx context.Context, c *client.Client, prefix string) (names []string) {
		var namespace string
		if of == top.Pods || of == top.Workloads {
			namespace, _ = o.connection.namespace() // open has read the kubeconfig
		}
		search := prefix[strings.Index(prefix, "/")+1:]
		if of == top.Workloads && search == prefix { // It is the start of a kind.
			search = ""
		}
		resp, err := c.Get(ctx, "top/"+string(of), period{since: completeSince}.query("namespace", namespace, "q", search, "limit", "0", "timeout", historyWithin.String()))
		if err != nil {
			return nil
		}
		for _, item := range resp.Items {
			names = append(names, reference(item.Kind, item.Name))
		}
		return names
	}
}

// currentNodes lists the nodes of the cluster, also those that do not respond.
func currentNodes(ctx context.Context, c *client.Client, _ string) (names []string) {
	resp, err := c.Get(ctx, "node", url.Values{"latest": {"true"}})
	if err != nil {
		return nil
	}
	for _, n := range resp.Nodes {
		names = append(names, n.Name)
	}
	for _, m := range resp.Coverage.Missing {
		names = append(names, m.Node)
	}
	return names
}

// running lists a name for each pod that has a current sample. Aggregators respond from memory.
func running(namespace string, name func(client.Pod) string) lister {
	return func(ctx context.Context, c *client.Client, _ string) (names []string) {
		resp, err := c.Get(ctx, below("pod", namespace), url.Values{"latest": {"true"}})
		if err != nil {
			return nil
		}
		for _, p := range resp.Pods {
			names = append(names, name(p))
		}
		return names
	}
}

func (o *options) completeNodes(c *cobra.Command, _ []string, prefix string) ([]cobra.Completion, cobra.ShellCompDirective) {
	return o.completeWith(c, prefix, currentNodes, o.known(top.Nodes))
}

func (o *options) completePods(c *cobra.Command, _ []string, prefix string) ([]cobra.Completion, cobra.ShellCompDirective) {
	namespace, err := o.connection.namespace()
	if err != nil {
		return nil, cobra.ShellCompDirectiveError
	}
	return o.completeWith(c, prefix, running(namespace, func(p client.Pod) string { return p.Name }), o.known(top.Pods))
}

func (o *options) completeNamespaces(c *cobra.Command, _ []string, prefix string) ([]cobra.Completion, cobra.ShellCompDirective) {
	return o.completeWith(c, prefix, running("", func(p client.Pod) string { return p.Namespace }))
}

func (o *options) completeWorkloads(c *cobra.Command, _ []string, prefix string) ([]cobra.Completion, cobra.ShellCompDirective) {
	return o.completeWith(c, prefix, o.known(top.Workloads))
}

// completeObjects completes KIND/NAME for workloads, pods and nodes.
func (o *options) completeObjects(c *cobra.Command, args []string, prefix string) ([]cobra.Completion, cobra.ShellCompDirective) {
	kind, name, found := strings.Cut(prefix, "/")
	var names []cobra.Completion
	var directive cobra.ShellCompDirective
	switch parsed := parseKind(kind); {
	case found && parsed == state.KindPod:
		names, directive = o.completePods(c, args, name)
	case found && parsed == state.KindNode:
		names, directive = o.completeNodes(c, args, name)
	case prefix != "" && strings.HasPrefix("pod", prefix):
		return []cobra.Completion{"pod/"}, cobra.ShellCompDirectiveNoFileComp | cobra.ShellCompDirectiveNoSpace
	case prefix != "" && strings.HasPrefix("node", prefix):
		return []cobra.Completion{"node/"}, cobra.ShellCompDirectiveNoFileComp | cobra.ShellCompDirectiveNoSpace
	default:
		return o.completeWorkloads(c, args, prefix)
	}
	for i := range names {
		names[i] = kind + "/" + names[i]
	}
	return names, directive
}
