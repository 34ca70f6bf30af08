package nodes

import (
	"fmt"
	"log/slog"
	"maps"
	"reflect"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/rollcall-metrics/rollcall/aggregator/hardware"
	"github.com/rollcall-metrics/rollcall/aggregator/kube/watcher"
)

// realistic is a node as a cloud's are: 24 labels, 50 images with two names each.
func realistic(i int) *corev1.Node {
	name := fmt.Sprintf("node-%04d", i)
	n := nodeWith(name, "kubernetes.io/arch=amd64", "kubernetes.io/hostname="+name,
		"topology.kubernetes.io/region=eu-west-1", fmt.Sprintf("topology.kubernetes.io/zone=eu-west-1%c", 'a'+i%3),
		"node.kubernetes.io/instance-type=m7i.2xlarge", fmt.Sprintf("example.com/provider-id=i-%017x", i))
	for j := range 17 {
		n.Labels[fmt.Sprintf("feature.node.kubernetes.io/cpu-cpuid.FEATURE%02d", j)] = "true"
	}
	n.Annotations = map[string]string{"node.alpha.kubernetes.io/ttl": "0", "volumes.kubernetes.io/controller-managed-attach-detach": "true"}
	n.ManagedFields = []metav1.ManagedFieldsEntry{{Manager: "kubelet", FieldsV1: metav1.NewFieldsV1(strings.Repeat("f", 4<<10))}}
	n.Spec.ProviderID = fmt.Sprintf("aws:///eu-west-1a/i-%017x", i)
	if i%10 == 0 {
		n.Spec.Taints = []corev1.Taint{{Key: "dedicated", Value: "gpu", Effect: corev1.TaintEffectNoSchedule, TimeAdded: &metav1.Time{}}}
	}
	n.CreationTimestamp = metav1.Unix(1795262400, 0)
	n.Status.NodeInfo = corev1.NodeSystemInfo{OperatingSystem: "linux", KernelVersion: "6.12.1", OSImage: "Debian 13", Architecture: "amd64", KubeletVersion: "v1.36.0", ContainerRuntimeVersion: "containerd://2.1.0"}
	n.Status.Addresses = []corev1.NodeAddress{{Type: corev1.NodeHostName, Address: name}, {Type: corev1.NodeInternalIP, Address: fmt.Sprintf("10.0.%d.%d", i>>8, i&255)}}
	n.Status.Capacity = corev1.ResourceList{"cpu": resource.MustParse("8"), "memory": resource.MustParse("32Gi"), "pods": resource.MustParse("58"), "ephemeral-storage": resource.MustParse("100Gi")}
	n.Status.Allocatable = corev1.ResourceList{"cpu": resource.MustParse("7910m"), "memory": resource.MustParse("31Gi"), "pods": resource.MustParse("58"), "ephemeral-storage": resource.MustParse("90Gi")}
	for _, c := range []corev1.NodeConditionType{"MemoryPressure", "DiskPressure", "PIDPressure", "Ready"} {
		n.Status.Conditions = append(n.Status.Conditions, corev1.NodeCondition{Type: c, Status: "False", LastTransitionTime: metav1.Unix(1795262460, 0), LastHeartbeatTime: metav1.Unix(1795262999, 0)})
	}
	for j := range 50 {
		n.Status.Images = append(n.Status.Images, corev1.ContainerImage{SizeBytes: 1 << 28, Names: []string{
			fmt.Sprintf("registry.example.com/team-%02d/service@sha256:%064x", j, i*50+j), fmt.Sprintf("registry.example.com/team-%02d/service:v1.2.%d", j, j),
		}})
	}
	return n
}

func TestKept(t *testing.T) {
	n := realistic(0)
	kept := nodeOf(n)
	full := kept.full(n.Name)
	if !reflect.DeepEqual(full.Labels, n.Labels) || len(full.Labels) != 24 {
		t.Errorf("labels %v", full.Labels)
	}
	if want := []corev1.Taint{{Key: "dedicated", Value: "gpu", Effect: corev1.TaintEffectNoSchedule}}; !reflect.DeepEqual(full.Spec.Taints, want) {
		t.Errorf("taints %v", full.Spec.Taints)
	}
	for name, tc := range map[string]struct {
		change func(*corev1.Node)
		same   bool
	}{
		"status":     {func(n *corev1.Node) { n.Status = corev1.NodeStatus{} }, true},
		"annotation": {func(n *corev1.Node) { n.Annotations["a"] = "b" }, true},
		"label":      {func(n *corev1.Node) { n.Labels["a"] = "b" }, false},
		"no label":   {func(n *corev1.Node) { delete(n.Labels, "kubernetes.io/os") }, false},
		"value":      {func(n *corev1.Node) { n.Labels["kubernetes.io/os"] = "plan9" }, false},
		"taint":      {func(n *corev1.Node) { n.Spec.Taints[0].Value = "cpu" }, false},
		"no taint":   {func(n *corev1.Node) { n.Spec.Taints = nil }, false},
	} {
		changed := realistic(0)
		tc.change(changed)
		if got := kept.same(nodeOf(changed)); got != tc.same {
			t.Errorf("%s: same is %v", name, got)
		}
	}
}

// What series are made of follows a node, and heartbeats change nothing.
func TestStates(t *testing.T) {
	reg := prometheus.NewRegistry()
	c := New(Config{}, fallback{}, watcher.NewMetrics(reg), slog.New(slog.DiscardHandler), reg)
	if c.States() != nil {
		t.Error("there are nodes before any is listed")
	}
	n := realistic(3)
	nodeStore{c}.Replace([]node{nodeOf(n)})
	before := c.nodes[n.Name].state
	for _, kernel := range []string{n.Status.NodeInfo.KernelVersion, "7.0"} {
		n.Status.Conditions[3].LastHeartbeatTime = metav1.Unix(1795263999, 0)
		n.Status.NodeInfo.KernelVersion = kernel
		nodeStore{c}.Set(nodeOf(n))
		if same := c.nodes[n.Name].state == before; same != (kernel != "7.0") {
			t.Errorf("kernel %s: the same state: %v", kernel, same)
		}
	}
	for got := range c.States() {
		if got.Name != n.Name || got.System != "Linux" || got.Address != "10.0.0.3" || len(maps.Collect(got.Labels)) != 24 ||
			hardware.AmountOf(got.Capacity, "memory") != 32<<30 || hardware.AmountOf(got.Allocatable, "cpu") != 7.91 ||
			got.Kernel != "7.0" {
			t.Errorf("%+v", got)
		}
	}
}
