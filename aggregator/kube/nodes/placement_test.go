package nodes

import (
	"log/slog"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/rollcall-metrics/rollcall/aggregator/kube/watcher"
)

func TestPlacement(t *testing.T) {
	reg := prometheus.NewRegistry()
	store := nodeStore{New(Config{}, fallback{}, watcher.NewMetrics(reg), slog.New(slog.DiscardHandler), reg)}
	list := store.Placement()
	if list.All() != nil {
		t.Error("there are nodes before the first list")
	}
	healthy := func() *corev1.Node {
		n := realistic(0)
		n.Status.Conditions = []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionTrue}}
		return n
	}
	store.Replace([]node{nodeOf(healthy())})
	if n := list.All()["node-0000"]; n.Zone != "eu-west-1a" || n.Created.Unix() != 1795262400 || n.Leaving != "" || !n.Labels.Has("kubernetes.io/arch") {
		t.Errorf("a healthy node: %+v", n)
	}
	taint := func(key string) func(*corev1.Node) {
		return func(n *corev1.Node) { n.Spec.Taints = append(n.Spec.Taints, corev1.Taint{Key: key}) }
	}
	for want, change := range map[string]func(*corev1.Node){
		"":                                    func(n *corev1.Node) { n.Status.Conditions[0].LastHeartbeatTime = metav1.Now() },
		"cordoned":                            func(n *corev1.Node) { n.Spec.Unschedulable = true },
		"being deleted":                       func(n *corev1.Node) { n.DeletionTimestamp = new(metav1.Now()) },
		"not ready":                           func(n *corev1.Node) { n.Status.Conditions[0].Status = corev1.ConditionUnknown },
		"tainted with karpenter.sh/disrupted": taint("karpenter.sh/disrupted"),
		"tainted with ToBeDeletedByClusterAutoscaler":       taint("ToBeDeletedByClusterAutoscaler"),
		"tainted with DeletionCandidateOfClusterAutoscaler": taint("DeletionCandidateOfClusterAutoscaler"),
	} {
		store.Set(nodeOf(healthy()))
		changed, notified, n := list.Changed(), false, healthy()
		change(n)
		store.Set(nodeOf(n))
		select {
		case <-changed:
			notified = true
		default:
		}
		if got := list.All()[n.Name].Leaving; got != want || notified != (want != "") {
			t.Errorf("leaving: %q, want %q; notified: %t", got, want, notified)
		}
	}
	if store.Delete(nodeOf(healthy())); len(list.All()) > 0 {
		t.Error("a deleted node is still listed")
	}
}
