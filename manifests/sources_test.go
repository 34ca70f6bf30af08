package manifests

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
)

const agentRole = "ClusterRole /rollcall-agent"

// sortVolumes sorts the volumes and the mounts of a workload, whose order depends on the order of the components.
func sortVolumes(workload map[string]any) {
	byName := func(a, b any) int { return strings.Compare(fmt.Sprint(field(a, "name")), fmt.Sprint(field(b, "name"))) }
	pod := field(workload, "spec", "template", "spec")
	slices.SortFunc(listAt(pod, "volumes"), byName)
	for _, container := range listAt(pod, "containers") {
		slices.SortFunc(listAt(container, "volumeMounts"), byName)
	}
}

// The components for sources work in any order, and with the others that change pods.
func TestSourcesCombine_Slow(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ components, values string }{
		{"persistent host-network", "persistence: {type: hostPath}\naggregator: {hostNetwork: true}"},
		{"openshift remote-write", "openShift: true\nremoteWrite: {secret: rollcall-remote-write}"},
	} {
		want := rendered(t, "createNamespace: true\nsources: {proc: false, host: true, kubeletMetrics: true}\n"+c.values)
		for _, components := range []string{
			"no-node-proc node-host kubelet-metrics " + c.components,
			c.components + " node-host kubelet-metrics no-node-proc",
		} {
			got := parse(t, kustomize(t, components))
			sortVolumes(got[agents])
			sortVolumes(want[agents])
			for _, key := range []string{agents, agentRole, "Namespace /rollcall"} {
				if !reflect.DeepEqual(got[key], want[key]) {
					t.Errorf("%s: %s is\n%s\nand in the chart\n%s", components, key, text(t, got[key]), text(t, want[key]))
				}
			}
		}
	}
}

// Each source gets only what it needs.
func TestSourcesRights_Slow(t *testing.T) {
	t.Parallel()
	for component, want := range map[string][]string{
		"":                {"--sources=proc", "enforce: restricted"},
		"no-node-proc":    {"enforce: restricted"},
		"kubelet-metrics": {"--sources=proc", "--sources=cadvisor,kubelet", "nodes/metrics", "enforce: restricted"},
		"node-host":       {"--sources=proc", "--sources=host", "hostPath:"},
	} {
		all := parse(t, kustomize(t, component))
		got := text(t, all[agents]) + text(t, all[agentRole]) + text(t, all["Namespace /rollcall"])
		for _, part := range []string{
			"--sources=proc", "--sources=host", "--sources=cadvisor,kubelet", "nodes/metrics", "nodes/proxy",
			"enforce: restricted", "hostPath:", "hostNetwork:", "hostPID:", "runAsUser: 0", "add:",
		} {
			if has := strings.Contains(got, part); has != slices.Contains(want, part) {
				t.Errorf("component %q: has %q: %v", component, part, has)
			}
		}
	}
}
