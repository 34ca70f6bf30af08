package nodes

import (
	"log/slog"
	"slices"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	corev1 "k8s.io/api/core/v1"

	"github.com/rollcall-metrics/rollcall/aggregator/kube/watcher"
)

func TestEndpoint(t *testing.T) {
	inCluster(t, func(f *fixture) {
		f.cfg.AddressTypes = []corev1.NodeAddressType{corev1.NodeInternalIP, corev1.NodeHostName}
		f.api.Set(daemonSet(ours()))
		f.api.Set(nodeWith("linux"))
		f.start()
		name := corev1.NodeAddress{Type: corev1.NodeHostName, Address: "win"}
		for _, step := range []struct {
			addresses []corev1.NodeAddress
			port      int32
			want      Endpoint // zero for an error
		}{
			{[]corev1.NodeAddress{name}, 0, Endpoint{"win", 10250}},
			{[]corev1.NodeAddress{name}, 10255, Endpoint{"win", 10255}},
			{[]corev1.NodeAddress{name, {Type: corev1.NodeInternalIP, Address: "192.0.2.1"}}, 443, Endpoint{"192.0.2.1", 443}},
			{[]corev1.NodeAddress{{Type: corev1.NodeExternalIP, Address: "192.0.2.2"}}, 443, Endpoint{}},
		} {
			n := nodeWith("win", "kubernetes.io/os=windows")
			n.Status.Addresses, n.Status.DaemonEndpoints.KubeletEndpoint.Port = step.addresses, step.port
			f.api.Set(n)
			f.want("changed", "linux | win")
			if got, err := f.Endpoint("win"); got != step.want || (err != nil) != (step.want == Endpoint{}) {
				f.Errorf("%v: %v, %v", step, got, err)
			}
		}
		if got := f.Agentless(); !slices.Equal(got, []string{"win"}) {
			f.Errorf("agentless: %q", got)
		}
	})
}

func TestWithoutDaemonSets(t *testing.T) {
	inCluster(t, func(f *fixture) {
		cfg, reg := configOf(f.T, f.api), prometheus.NewRegistry()
		cfg.DaemonSets = nil
		f.Store = New(cfg, fallback{}, watcher.NewMetrics(reg), slog.New(slog.DiscardHandler), reg)
		f.api.Set(nodeWith("win", "kubernetes.io/os=windows"))
		f.start()
		f.want("listed", "win")
		f.wantProblems("listed")
	})
}
