package app

import "github.com/rollcall-metrics/rollcall/pkg/process/cli"

// FlagGroups returns the sections of the aggregator's help. They include the flags of a [Cluster].
func FlagGroups() []cli.FlagGroup {
	return []cli.FlagGroup{
		{Title: "Common flags", Basic: true, Flags: []string{
			"listen", "check-host", "resource-metrics", "dashboard-window", "metric-resolution", "namespaces", "request-timeout",
		}},
		{Title: "Joining the fleet", Basic: true, Flags: []string{"name", "join", "expected-nodes", "authority"}},
		{Title: "Ports", Flags: []string{"debug-listen", "metrics-listen", "prometheus-compat-listen"}},
		{Title: "Kubernetes", Flags: []string{"kubeconfig", "own-namespace", "agent-*", "expected-nodes-file", "watch-pods", "record-states", "state-budget"}},
		{Title: "Limits of queries", Flags: []string{"node-timeout", "in-flight", "*-budget", "promql-*"}},
		{Title: "The authenticated port and autoscaling", Flags: []string{
			"authenticated-api", "resource-*", "history-*", "audit-policy-file", "metrics-server-aliases", "custom-metrics*", "external-metrics",
		}},
		{Title: "Certificates and gossip", Flags: []string{"tls-*", "enrol-*", "gossip-*", "cluster-label"}},
		{Title: "Copies of the history", Flags: []string{"copies", "holders"}},
		{Title: "Nodes without an agent", Flags: []string{"agentless*", "kubelet-*"}},
		{Title: "Scraping", Flags: []string{"scrape*"}},
		{Title: "Alerts", Flags: []string{"alerts", "alert*", "notify-file", "external-url"}},
		{Title: "Export by remote write", Flags: []string{"export*", "remote-write-*"}},
		{Title: "Export to MariaDB or MySQL", Flags: []string{"sql-*"}},
		{Title: "Compatibility", Flags: []string{"metric-duration", "namespace", "db-file", "logtostderr", "v", "net-http"}},
	}
}
