package objects

import (
	"fmt"
	"testing"

	corev1 "k8s.io/api/core/v1"
)

func TestPodsShareParts(t *testing.T) {
	web := func(name string) *corev1.Pod { return pod(name, "ReplicaSet/web-1", "app", "web") }
	c := new(converter)
	a, b := c.pod(web("a")), c.pod(web("b"))
	if a.Pod.Spec != b.Pod.Spec || &a.Labels[0] != &b.Labels[0] || &a.Owners[0] != &b.Owners[0] {
		t.Error("two pods of a workload have separate parts")
	}
	later := new(converter).pod(web("a")) // as after the tables were emptied
	if reuse(a, later) != a {
		t.Error("an unchanged pod is held twice")
	}
	later.Pod.Phase = "Failed"
	if next := reuse(a, later); next.Pod.Phase != "Failed" || next.Pod.Spec != a.Pod.Spec || &next.Labels[0] != &a.Labels[0] {
		t.Errorf("the next version is %s, or has separate parts", text(next))
	}
}

func TestTableIsBounded(t *testing.T) {
	var c converter
	for i := range 2 * maxTable / entrySize {
		c.str(fmt.Sprint(i))
	}
	if n := len(c.strings.values); n > maxTable/entrySize {
		t.Errorf("%d strings", n)
	}
}
