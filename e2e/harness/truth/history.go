package truth

import (
	"maps"
	"slices"
	"sync"

	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// Slot is the sampling interval, in seconds.
const Slot = 15

// An Entity is a node, a pod on a node, or a container of that pod.
type Entity struct{ Node, Namespace, Pod, Container string }

// Kind returns "node", "pod" or "container".
func (e Entity) Kind() string {
	switch {
	case e.Pod == "":
		return "node"
	case e.Container == "":
		return "pod"
	}
	return "container"
}

// A Sample is what a kubelet served about one entity in one slot.
type Sample struct {
	Entity
	Slot, Start int64 // Unix seconds
	model.Values
}

// Value returns a metric in the kubelet's unit, or 0 if it is absent.
func (s *Sample) Value(m model.Metric) float64 {
	v, _ := s.Get(m)
	return float64(v)
}

// A History records the responses of kubelets. The zero value is ready to use. It is safe for
// concurrent use; the unexported methods are for the copy that without returns.
type History struct {
	mu    sync.Mutex
	nodes map[string]map[int64][]Sample // by node and slot
	// left holds the last slot of each life of a node that has left the cluster.
	left map[string][]int64
}

// Leave records that a node has left the cluster after its last response. Its series end with that
// slot, until a node of that name returns.
func (h *History) Leave(node string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.left == nil {
		h.left = map[string][]int64{}
	}
	if slots := h.slots(node); len(slots) > 0 {
		h.left[node] = append(h.left[node], slots[len(slots)-1])
	}
}

// Add records a response. It replaces an earlier one for the same slot.
func (h *History) Add(node string, slot int64, groups []model.PodSamples) {
	var samples []Sample
	for _, g := range groups {
		for _, s := range g.Samples {
			samples = append(samples, Sample{Entity{node, g.Pod.Namespace, g.Pod.Name, s.Name}, slot, s.Start, s.Values})
		}
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.nodes == nil {
		h.nodes = map[string]map[int64][]Sample{}
	}
	if h.nodes[node] == nil {
		h.nodes[node] = map[int64][]Sample{}
	}
	h.nodes[node][slot] = samples
}

// names returns the sorted names of the nodes that have served a response.
func (h *History) names() []string { return slices.Sorted(maps.Keys(h.nodes)) }

// Samples returns the samples of the slots from from to to, by node and then by slot.
func (h *History) Samples(from, to int64) (all []Sample) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, node := range h.names() {
		for _, slot := range h.slots(node) {
			if from <= slot && slot <= to {
				all = append(all, h.nodes[node][slot]...)
			}
		}
	}
	return all
}

// slots returns the sorted slots in which a node has served a response.
func (h *History) slots(node string) []int64 { return slices.Sorted(maps.Keys(h.nodes[node])) }

// without returns a copy in which these nodes lack their last n slots.
func (h *History) without(nodes []string, n int) *History {
	h.mu.Lock()
	defer h.mu.Unlock()
	rest := map[string]map[int64][]Sample{}
	for node, slots := range h.nodes {
		rest[node] = maps.Clone(slots)
	}
	for _, node := range nodes {
		slots := h.slots(node)
		for _, slot := range slots[max(0, len(slots)-n):] {
			delete(rest[node], slot)
		}
	}
	return &History{nodes: rest}
}

// A gap is a time in which a node has served nothing, from the first slot that it lacks.
type gap struct {
	Span
	before []Sample // of the last slot before it
}

// gaps returns a node's gaps. The last one is the future.
func (h *History) gaps(node string) (all []gap) {
	slots := append(h.slots(node), Forever)
	for i, slot := range slots[:len(slots)-1] {
		if next := slots[i+1]; next > slot+Slot {
			all = append(all, gap{Span{slot + Slot, next}, h.nodes[node][slot]})
		}
	}
	return all
}
