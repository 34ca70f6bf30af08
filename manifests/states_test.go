package manifests

import (
	"reflect"
	"strings"
	"testing"
)

const statesRole = "ClusterRole /rollcall-states"

// Recording needs only list and watch. Turning it off removes those rights, and changes nothing for agents.
func TestStatesRights_Slow(t *testing.T) {
	t.Parallel()
	on, off := rendered(t, ""), rendered(t, switches["no-states"])
	for _, rule := range on[statesRole]["rules"].([]any) {
		if verbs := rule.(map[string]any)["verbs"]; !reflect.DeepEqual(verbs, []any{"list", "watch"}) {
			t.Errorf("%v has other verbs than list and watch", rule)
		}
	}
	for key, o := range on {
		switch {
		case strings.HasSuffix(key, "/rollcall-states"):
			if off[key] != nil || strings.Contains(text(t, o), "rollcall-agent") {
				t.Errorf("%s remains with no-states, or names the agents", key)
			}
		case key != aggregators && !reflect.DeepEqual(o, off[key]):
			t.Errorf("no-states changes %s", key)
		}
	}
}

// metrics.k8s.io keeps its own right to watch Pods, in either order of the components.
func TestMetricsAPIWithoutStates_Slow(t *testing.T) {
	t.Parallel()
	for _, components := range []string{"no-states metrics-api", "metrics-api no-states"} {
		all := parse(t, kustomize(t, components))
		deployment, role := text(t, all[aggregators]), text(t, all["ClusterRole /rollcall-metrics-api"])
		if all[statesRole] != nil || !strings.Contains(role, "- pods\n") ||
			!strings.Contains(deployment, "--record-states=false") || !strings.Contains(deployment, "--resource-metrics") {
			t.Errorf("%s:\n%s\n%s", components, deployment, role)
		}
	}
}
