package manifests

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
)

const (
	agents      = "DaemonSet rollcall/rollcall-agent"
	aggregators = "Deployment rollcall/rollcall-aggregator"

	// The values of rollingUpdate.
	inPlace  = "{maxSurge: 0, maxUnavailable: 10%}"
	handOver = "{maxSurge: 10%, maxUnavailable: 0}"
)

// installed returns an installation as the API server has it, by path. The aggregators have
// the given arguments, and updated is the number of agents with the newest template.
func installed(t *testing.T, args, rollingUpdate string, nodes, updated int) map[string]any {
	const metadata = "metadata: {name: %s, namespace: rollcall}"
	return map[string]any{
		"/apis/apps/v1/namespaces/rollcall/daemonsets/rollcall-agent": read(t, fmt.Sprintf(
			"{apiVersion: apps/v1, kind: DaemonSet, "+metadata+", spec: {updateStrategy: {rollingUpdate: %s}},"+
				" status: {desiredNumberScheduled: %d, updatedNumberScheduled: %d}}", "rollcall-agent", rollingUpdate, nodes, updated)),
		"/apis/apps/v1/namespaces/rollcall/deployments/rollcall-aggregator": read(t, fmt.Sprintf(
			"{apiVersion: apps/v1, kind: Deployment, "+metadata+", spec: {template: {spec: {containers: [{name: aggregator, args: [%s]}]}}}}",
			"rollcall-aggregator", args)),
	}
}

// empty returns a cluster without Rollcall, by path.
func empty(nodes int) map[string]any {
	items := slices.Repeat([]any{map[string]any{"metadata": map[string]any{"name": "node"}}}, nodes)
	return map[string]any{"/api/v1/nodes": map[string]any{"apiVersion": "v1", "kind": "NodeList", "items": items}}
}

// The chart replaces agents in place only if their history survives that.
func TestUpdateStrategy_Slow(t *testing.T) {
	t.Parallel()
	const with, without = "--authority, --copies=2", "--authority"
	for _, tt := range []struct {
		name, values string
		cluster      map[string]any // nil: no cluster
		want         string
	}{
		{"no cluster", "", nil, inPlace},
		{"copies off", "copies: {count: 0}", nil, handOver},
		{"copies off by a flag", "aggregator: {extraArgs: [--copies=0]}", nil, handOver},
		{"hostPath", "persistence: {type: hostPath}", nil, inPlace},
		{"hostPath, copies off", "{persistence: {type: hostPath}, copies: {count: 0}}", nil, "{maxUnavailable: 50}"},
		{"install", "", empty(2), inPlace},
		{"install on one node", "", empty(1), handOver},
		{"upgrade", "", installed(t, with, inPlace, 3, 3), inPlace},
		{"upgrade on one node", "", installed(t, with, inPlace, 1, 1), handOver},
		{"upgrade of a large cluster", "", installed(t, with, inPlace, 501, 501), "{maxSurge: 0, maxUnavailable: 50}"},
		{"upgrade from a release", "", installed(t, without, handOver, 3, 3), handOver},
		{"upgrade from a release with hostPath", "persistence: {type: hostPath}", installed(t, without, "{maxUnavailable: 50}", 3, 3), inPlace},
		{"upgrade that turns copies on", "", installed(t, with+", --copies=0", handOver, 3, 3), handOver},
		{"upgrade during a handover", "", installed(t, with, handOver, 3, 2), handOver},
		{"upgrade after a handover", "", installed(t, with, handOver, 3, 3), inPlace},
		{"upgrade during an update in place", "", installed(t, with, inPlace, 3, 2), inPlace},
		{"the user's strategy", "agent: {updateStrategy: {rollingUpdate: {maxUnavailable: 1}}}", installed(t, without, handOver, 3, 3), "{maxUnavailable: 1}"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			var args []string
			if tt.cluster != nil {
				args = connected(t, nil, tt.cluster)
			}
			out, err := helm(t, tt.values, args...)
			if err != nil {
				t.Fatal(err)
			}
			got := parse(t, out)[agents]["spec"].(map[string]any)["updateStrategy"].(map[string]any)["rollingUpdate"]
			if !reflect.DeepEqual(got, read(t, tt.want)) {
				t.Errorf("rollingUpdate is %v, want %s", got, tt.want)
			}
		})
	}
}

func TestSizeLimit_Slow(t *testing.T) {
	t.Parallel()
	for values, want := range map[string]string{
		"copies: {count: 0}":                   "544Mi",
		"copies: {maxDisk: 1Gi}":               "1312Mi",
		"sources: {maxDisk: 64Mi}":             "576Mi",
		"persistence: {sizeLimit: 1.5Gi}":      "1824Mi",
		"persistence: {sizeLimit: 500M}":       "765Mi",
		"persistence: {sizeLimit: 1073741824}": "1312Mi",
	} {
		if got := text(t, rendered(t, values)[agents]); !strings.Contains(got, "sizeLimit: "+want+"\n") {
			t.Errorf("%s: want the limit %s in\n%s", values, want, got)
		}
	}
}
