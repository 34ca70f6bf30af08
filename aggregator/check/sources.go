package check

import (
	"context"
	"fmt"
	"io"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1/client"
)

// probeOf returns a selector of series that a source has on every node, and that have no approximation. It returns ""
// for an unknown source.
func probeOf(source string) string {
	return map[string]string{
		"proc":     `node_load1{job="node-exporter", kubernetes_node!=""}`, // Other machines may have this job.
		"host":     `node_network_receive_packets_total{job="node-exporter", kubernetes_node!=""}`,
		"cadvisor": "container_network_receive_packets_total",
		"kubelet":  `go_goroutines{job="kubelet"}`, // Scraped applications have this metric too.
	}[source]
}

// reportSources prints for each source how many nodes have its series, or why some lack them.
func reportSources(ctx context.Context, api *client.Client, sources []string, out io.Writer) {
	for _, source := range sources {
		nodes, err := api.Labels(ctx, "group by (node) ("+probeOf(source)+")")
		switch {
		case err != nil:
			fmt.Fprintf(out, "warning: source %s: %v\n", source, err)
		case len(nodes) == 0:
			fmt.Fprintf(out, "source %s has no series yet: check again in two minutes\n", source)
		default:
			fmt.Fprintf(out, "nodes with series of the source %s: %d\n", source, len(nodes))
		}
	}
}
