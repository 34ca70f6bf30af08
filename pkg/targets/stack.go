package targets

import "strings"

// IsOfStack reports whether the labels of an object are those of kube-prometheus-stack or kube-prometheus. The chart also
// gives them to the monitors and rules that a user adds through its values.
func IsOfStack(labels map[string]string) bool {
	hasChart := strings.HasPrefix(labels["chart"], "kube-prometheus-stack-") // The value nameOverride changes the other label.
	return hasChart || strings.HasPrefix(labels["app.kubernetes.io/part-of"], "kube-prometheus")
}
