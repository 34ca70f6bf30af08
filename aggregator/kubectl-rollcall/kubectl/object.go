package kubectl

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// shortKinds maps the names of kinds in tables to the kinds. kubectl accepts these names.
var shortKinds = map[string]state.Kind{
	"pod": "Pod", "node": "Node", "deploy": "Deployment", "sts": "StatefulSet", "ds": "DaemonSet", "rs": "ReplicaSet",
	"cj": "CronJob", "job": "Job", "pvc": "PersistentVolumeClaim", "hpa": "HorizontalPodAutoscaler", "ns": "Namespace",
}

// reference returns KIND/NAME, or the name if the kind is unknown.
func reference(kind state.Kind, name string) string {
	for short, long := range shortKinds {
		if long == kind {
			return short + "/" + name
		}
	}
	return strings.TrimPrefix(strings.ToLower(string(kind))+"/"+name, "/")
}

// parseKind returns the kind for a name that kubectl accepts, such as deploy or deployments.apps.
// It leaves other kinds as they are, because the API ignores their case.
func parseKind(text string) state.Kind {
	text, _, _ = strings.Cut(text, ".")
	for short, kind := range shortKinds {
		if text == short || text == short[:2] && (kind == state.KindPod || kind == state.KindNode) || strings.EqualFold(strings.TrimSuffix(text, "s"), string(kind)) {
			return kind
		}
	}
	return state.Kind(text)
}

// parseObject parses KIND/NAME.
func parseObject(text string) (state.Owner, error) {
	kind, name, _ := strings.Cut(text, "/")
	object := state.Owner{Kind: parseKind(kind), Name: name}
	if object.Kind == "" || name == "" {
		return object, fmt.Errorf("%q is not KIND/NAME, such as deployment/cart", text)
	}
	return object, nil
}

// workloadParameter converts KIND/NAME to the value of the API's parameter workload.
func workloadParameter(text string) (string, error) {
	w, err := parseObject(text)
	return string(w.Kind) + "/" + w.Name, err
}

// withoutKind returns a name without a prefix that names its kind, such as node/.
func withoutKind(kind state.Kind, text string) string {
	prefix, name, found := strings.Cut(text, "/")
	if found && parseKind(prefix) == kind {
		return name
	}
	return text
}

// parsePod parses NAME, pod/NAME or NAMESPACE/NAME. namespace is empty unless the text has one.
func parsePod(text string) (namespace, name string, err error) {
	name = withoutKind(state.KindPod, text)
	prefix, rest, found := strings.Cut(name, "/")
	// A plural such as jobs is more likely a namespace.
	isKind := shortKinds[prefix] != "" || strings.EqualFold(string(parseKind(prefix)), prefix) && isKnown(parseKind(prefix))
	switch {
	case name == "" || found && (isKind || prefix == "" || rest == "" || strings.Contains(rest, "/")):
		return "", "", fmt.Errorf("%q is not a pod; use NAME, pod/NAME or NAMESPACE/NAME", text)
	case found:
		return prefix, rest, nil
	}
	return "", name, nil
}

func isKnown(kind state.Kind) bool {
	return slices.Contains(slices.Collect(maps.Values(shortKinds)), kind)
}
