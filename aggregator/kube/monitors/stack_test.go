package monitors

import (
	"strings"
	"testing"
)

// The names and labels are as in kube-prometheus-stack 88.5.3, for a release named kps.
func TestIsReplaced(t *testing.T) {
	const prefix = "kps-kube-prometheus-stack-"
	ofChart := func(component string) map[string]string {
		return map[string]string{"app": "kube-prometheus-stack-" + component, "chart": "kube-prometheus-stack-88.5.3"}
	}
	for name, tt := range map[string]struct {
		labels map[string]string
		want   bool
	}{
		prefix + "kubelet":             {ofChart("kubelet"), true},
		prefix + "operator":            {ofChart("operator"), true},
		prefix + "prometheus":          {ofChart("prometheus"), true},
		"kps-kube-state-metrics":       {map[string]string{"app.kubernetes.io/name": "kube-state-metrics"}, true},
		"kps-prometheus-node-exporter": {map[string]string{"app.kubernetes.io/name": "prometheus-node-exporter"}, false},
		prefix + "kube-etcd":           {ofChart("kube-etcd"), false},
		prefix + "alertmanager":        {ofChart("alertmanager"), false},
		"additional-operator":          {ofChart("prometheus"), false},
		"postgres-operator":            {map[string]string{"app": "postgres-operator"}, false},
	} {
		t.Run(name, func(t *testing.T) {
			if got := isReplaced(name, tt.labels, true); got != tt.want {
				t.Errorf("got %t, want %t", got, tt.want)
			}
		})
	}
}

func TestUntrustedNodeExporterIsReplaced(t *testing.T) {
	if !isReplaced("exporter", map[string]string{"app.kubernetes.io/name": "node-exporter"}, false) {
		t.Error("its refusal would raise an alert, although its pods are skipped")
	}
}

func TestOnlyALimitedKubeStateMetricsIsScraped(t *testing.T) {
	for args, want := range map[string]bool{
		"": false,
		"--port=8080 --resources=configmaps,deployments,ingresses,nodes,pods,secrets": false,
		"--resources=pods --node=$(NODE_NAME)":                                        false,
		"--metric-annotations-allowlist=namespaces=[*]":                               false,
		"--resources=namespaces,pods,services":                                        true,
		"--metric-allowlist=kube_pod_.+,kube_ingress_info":                            false,
		"--resources ingresses":                                                       true,
		"--resources=deployments,nodes --metric-allowlist=kube_.+_annotations":        true,
	} {
		if got := limitsStateMetrics(strings.Fields(args)); got != want {
			t.Errorf("%q: got %t, want %t", args, got, want)
		}
	}
}
