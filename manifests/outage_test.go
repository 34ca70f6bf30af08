package manifests

import (
	"slices"
	"testing"
)

// Without tolerations of its own, the aggregator of a dead node would be replaced only after 300 s.
// TestChartIsBase_Slow extends this to the base.
func TestAggregatorLeavesADeadNode_Slow(t *testing.T) {
	t.Parallel()
	const maxSeconds = 15
	tolerations, _ := field(rendered(t, "")[aggregators], "spec", "template", "spec", "tolerations").([]any)
	seconds := map[any]any{}
	for _, toleration := range tolerations {
		if field(toleration, "effect") == "NoExecute" {
			seconds[field(toleration, "key")] = field(toleration, "tolerationSeconds")
		}
	}
	for _, taint := range []string{"node.kubernetes.io/not-ready", "node.kubernetes.io/unreachable"} {
		if got, ok := seconds[taint].(float64); !ok || got > maxSeconds {
			t.Errorf("aggregators tolerate %s for %v s, want at most %d", taint, seconds[taint], maxSeconds)
		}
	}
}

// A kubelet that has no API server can restart a container only if it has kept all Secrets and ConfigMaps of its environment.
// It keeps those that are mounted. TestChartIsBase_Slow extends this to the components.
func TestEnvironmentIsMounted_Slow(t *testing.T) {
	t.Parallel()
	const extraEnv = `{extraEnv: [
		{name: A, valueFrom: {secretKeyRef: {name: a, key: k}}}, {name: B, valueFrom: {configMapKeyRef: {name: b, key: k}}},
		{name: C, value: c}, {name: D, valueFrom: {fieldRef: {fieldPath: metadata.name}}}]}`
	all := []string{everything, "{agent: " + extraEnv + ", aggregator: " + extraEnv + "}"}
	for _, values := range switches {
		all = append(all, values)
	}
	for _, name := range recipes {
		all = append(all, readRecipe(t, name))
	}
	var checked int
	for _, values := range all {
		for name, object := range rendered(t, values) {
			pod := field(object, "spec", "template", "spec")
			for _, source := range environmentOf(pod) {
				checked++
				if !slices.Contains(mountedIn(pod), source) {
					t.Errorf("%s does not mount %v, with the values %.200s", name, source, values)
				}
			}
		}
	}
	if checked == 0 {
		t.Error("no environment has a source")
	}
}

// A source is a Secret or a ConfigMap.
type source struct{ kind, name string }

// sourcesIn returns the sources to which an element of a list refers, in fields whose names end with a suffix.
func sourcesIn(element any, suffix string) (found []source) {
	for _, kind := range []string{"secret", "configMap"} {
		for _, key := range []string{"name", "secretName"} {
			if name, ok := field(element, kind+suffix, key).(string); ok {
				found = append(found, source{kind, name})
			}
		}
	}
	return found
}

func listAt(object any, path ...string) []any {
	list, _ := field(object, path...).([]any)
	return list
}

func environmentOf(pod any) (found []source) {
	for _, container := range slices.Concat(listAt(pod, "containers"), listAt(pod, "initContainers")) {
		for _, from := range listAt(container, "envFrom") {
			found = append(found, sourcesIn(from, "Ref")...)
		}
		for _, variable := range listAt(container, "env") {
			found = append(found, sourcesIn(field(variable, "valueFrom"), "KeyRef")...)
		}
	}
	return found
}

func mountedIn(pod any) (found []source) {
	var mounted []any
	for _, container := range listAt(pod, "containers") {
		for _, mount := range listAt(container, "volumeMounts") {
			mounted = append(mounted, field(mount, "name"))
		}
	}
	for _, volume := range listAt(pod, "volumes") {
		if !slices.Contains(mounted, field(volume, "name")) {
			continue
		}
		for _, part := range append(listAt(volume, "projected", "sources"), volume) {
			found = append(found, sourcesIn(part, "")...)
		}
	}
	return found
}
