package check

import (
	"context"
	"fmt"
	"io"
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1/client"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
)

// nodesWithPods selects the nodes whose kubelet has accepted a pod. If Pods are not watched, its
// result is empty, because kube_pod_info then has no host_ip.
const nodesWithPods = `group by (node) (kube_pod_info{host_ip!=""})`

// maxNamed limits the nodes that the warning names. Each Fargate pod is a node.
const maxNamed = 10

// warnOfUnserved prints a warning unless the unsupported nodes are known to have no pods.
func warnOfUnserved(ctx context.Context, api *client.Client, c client.Coverage, out io.Writer) {
	nodes := c.Unsupported
	if len(nodes) == 0 {
		return
	}
	which := "any pods"
	if found, err := api.Labels(ctx, nodesWithPods); err == nil && len(found) > 0 && c.UnsupportedNotListed == 0 {
		which = "the pods"
		nodes = slices.DeleteFunc(slices.Clone(nodes), func(u client.Unsupported) bool {
			return !slices.ContainsFunc(found, func(labels map[string]string) bool { return labels["node"] == u.Node })
		})
	}
	total := len(nodes) + c.UnsupportedNotListed
	if total == 0 {
		return
	}
	fmt.Fprintf(out, "warning: %s on %s get no metrics, so their autoscalers stop if Rollcall replaces metrics-server:\n", which, obs.Count(total, "unsupported node"))
	named := nodes[:min(len(nodes), maxNamed)]
	for _, u := range named {
		fmt.Fprintf(out, "  %s: %s\n", u.Node, u.Reason)
	}
	if total > len(named) {
		fmt.Fprintf(out, "  and %d more\n", total-len(named))
	}
	fmt.Fprintln(out, "Set the Helm value agentless.enabled. If it is on, raise --agentless-max-nodes.")
}
