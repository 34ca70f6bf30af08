package monitors

import (
	"regexp"
	"slices"
	"strings"

	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

// isReplaced reports whether a monitor, given its name and labels, scrapes a program that Rollcall replaces or does not need.
// trusted is set if its namespace is trusted. Rollcall then scrapes node_exporter.
func isReplaced(name string, labels map[string]string, trusted bool) bool {
	program := labels["app.kubernetes.io/name"]
	switch program {
	case "kube-state-metrics":
		return true
	case "node-exporter", "prometheus-node-exporter":
		return !trusted
	}
	if !targets.IsOfStack(labels) {
		return false
	}
	if slices.Contains([]string{"kubelet", "prometheus", "prometheus-operator"}, program) { // in kube-prometheus
		return true
	}
	// The monitors that a user adds through the chart's values have Prometheus' label app, but their own names.
	isOfComponent := func(suffix string) bool {
		return strings.HasSuffix(name, suffix) && strings.HasSuffix(labels["app"], suffix)
	}
	return slices.ContainsFunc([]string{"-kubelet", "-operator", "-prometheus"}, isOfComponent)
}

// limitsStateMetrics reports whether some arguments of kube-state-metrics show that it is meant to run beside Rollcall. One that
// reports on all objects would cost an agent much in a large cluster, and exceed its limits. Such an installation lists
// Deployments and nodes, or has a shard for the pods alone.
func limitsStateMetrics(args []string) bool {
	if allowed := valueOfFlag(args, "--metric-allowlist"); allowed != "" {
		hasStatesOfPods, err := regexp.MatchString(strings.ReplaceAll(allowed, ",", "|"), "kube_pod_status_phase")
		return err == nil && !hasStatesOfPods
	}
	resources := valueOfFlag(args, "--resources")
	kinds := strings.Split(resources, ",")
	isGeneral := resources == "" || resources == "pods" || slices.Contains(kinds, "deployments") || slices.Contains(kinds, "nodes")
	return !isGeneral
}

// valueOfFlag returns the first value of a flag, or "".
func valueOfFlag(args []string, flag string) string {
	for i, arg := range args {
		if value, ok := strings.CutPrefix(arg, flag+"="); ok {
			return value
		}
		if arg == flag && i+1 < len(args) {
			return args[i+1]
		}
	}
	return ""
}
