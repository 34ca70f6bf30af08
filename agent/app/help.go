package app

import "github.com/rollcall-metrics/rollcall/pkg/process/cli"

// FlagGroups returns the sections of the agent's help.
func FlagGroups() []cli.FlagGroup {
	return []cli.FlagGroup{
		{Title: "Common flags", Basic: true, Flags: []string{
			"metric-duration", "metric-resolution", "namespaces", "data-dir", "max-disk", "kubelet-insecure-tls", "kubelet-certificate-authority",
		}},
		{Title: "Joining the fleet", Basic: true, Flags: []string{"node-name", "kubelet-address", "join", "enrol"}},
		{Title: "Kubelet", Flags: []string{"kubelet-*"}},
		{Title: "Ports", Flags: []string{"*-listen"}},
		{Title: "Storage and copies", Flags: []string{"max-*-disk", "block-format", "sync-writes", "stop-timeout"}},
		{Title: "Certificates and gossip", Flags: []string{"tls-*", "enrol-*", "gossip-*", "cluster-label"}},
		{Title: "Sources and scraping", Flags: []string{"sources", "max-series", "proc-dir", "sys-dir", "host-root", "scrape*"}},
		{Title: "Prometheus and remote write", Flags: []string{"kube-prometheus-labels", "remote-write-*"}},
	}
}
