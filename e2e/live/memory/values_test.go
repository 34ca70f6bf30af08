package memory

import (
	"fmt"
	"math"
	"slices"
)

// tolerance is the relative error that rounding may cause.
const tolerance = 1e-4

// values holds the value of each group at each step.
type values map[string][]float64

// add adds the steps of a series to a group.
func (v values) add(group string, steps ...float64) {
	for i, x := range steps {
		if i == len(v[group]) {
			v[group] = append(v[group], 0)
		}
		v[group][i] += x
	}
}

// means returns one step for each group, with the mean of its steps.
func (v values) means() values {
	means := values{}
	for group, steps := range v {
		for _, x := range steps {
			means.add(group, x/float64(len(steps)))
		}
	}
	return means
}

// present returns the steps in which each group has usage.
func (v values) present() values {
	present := values{}
	for group, steps := range v {
		present[group] = slices.DeleteFunc(slices.Clone(steps), func(x float64) bool { return x == 0 })
	}
	return present
}

// compare returns an error that describes the first difference.
func (v values) compare(want values) error {
	if len(v) != len(want) {
		return fmt.Errorf("got %d groups, want %d", len(v), len(want))
	}
	for group, steps := range want {
		got := v[group]
		if len(got) != len(steps) {
			return fmt.Errorf("%s has %d steps, want %d", group, len(got), len(steps))
		}
		for i, x := range steps {
			if math.IsNaN(got[i]) || math.Abs(got[i]-x) > tolerance*x {
				return fmt.Errorf("%s is %g at step %d, want %g", group, got[i], i, x)
			}
		}
	}
	return nil
}

// A truth holds the right results, with a step for each hour.
type truth struct {
	podMemory, workloadMemory, namespaceMemory, nodeMemory, namespaceCPU, nodeCPU values
}

// truthOf returns the usage that [history.write] has stored.
func truthOf(histories ...*history) truth {
	t := truth{values{}, values{}, values{}, values{}, values{}, values{}}
	for _, h := range histories {
		for _, p := range h.pods {
			t.podMemory.add(p.Name, p.memory...)
			t.workloadMemory.add(p.workload, p.memory...)
			t.namespaceMemory.add(p.Namespace, p.memory...)
			t.nodeMemory.add(h.node, p.memory...)
			t.namespaceCPU.add(p.Namespace, p.cpu...)
		}
		t.nodeCPU[h.node] = slices.Repeat([]float64{cores}, h.hours())
	}
	return t
}
