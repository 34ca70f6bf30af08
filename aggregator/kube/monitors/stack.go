package monitors

import (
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
