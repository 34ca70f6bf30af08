package kubemetrics

import (
	"slices"
	"strings"
)

// IsOmitted reports whether a metric is about a kind that kube-state-metrics knows, and is not among [Families].
func IsOmitted(metric string) bool {
	rest, ok := strings.CutPrefix(metric, "kube_")
	if !ok || Lookup(metric) != nil || strings.Contains(metric, ":") {
		return false
	}
	kind, field, _ := strings.Cut(rest, "_")
	isOfScheduler := kind == "pod" && (field == "resource_request" || field == "resource_limit")
	return !isOfScheduler && slices.Contains([]string{
		"certificatesigningrequest", "clusterrole", "clusterrolebinding", "configmap", "cronjob", "daemonset", "deployment", "endpoint",
		"endpointslice", "horizontalpodautoscaler", "ingress", "ingressclass", "job", "lease", "limitrange", "mutatingadmissionpolicy",
		"mutatingadmissionpolicybinding", "mutatingwebhookconfiguration", "namespace", "networkpolicy", "node", "persistentvolume",
		"persistentvolumeclaim", "pod", "poddisruptionbudget", "replicaset", "replicationcontroller", "resourcequota", "role",
		"rolebinding", "secret", "service", "serviceaccount", "statefulset", "storageclass", "validatingadmissionpolicy",
		"validatingadmissionpolicybinding", "validatingwebhookconfiguration", "volumeattachment",
	}, kind)
}

// SuccessorOf returns the family that has replaced a metric of one resource in version 2 of kube-state-metrics, or "".
func SuccessorOf(metric string) string {
	for _, resource := range []string{"_cpu_cores", "_memory_bytes", "_pods"} {
		if family, ok := strings.CutSuffix(metric, resource); ok && Lookup(family) != nil && Lookup(metric) == nil {
			return family
		}
	}
	return ""
}
