package metricsapi

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	core "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/rollcall-metrics/rollcall/aggregator/kube/pods"
	"github.com/rollcall-metrics/rollcall/pkg/chunk"
	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// Swap is the resource name of swap usage, which kubectl top --show-swap reads.
const Swap core.ResourceName = "swap"

// longestWindow is the longest interval over which a kubelet measures a rate: it measures every 10
// to 30 s. It is used if a rate's window is unknown because the agent has just started. Too long a
// window is the safe error: autoscalers then wait for the next sample if the pod may not have been
// ready throughout.
const longestWindow = 30 * time.Second

// amounts are the resources that a node or a container uses.
type amounts struct {
	cpu, memory, swap uint64 // nanocores, bytes
	hasSwap           bool
}

// usage holds amounts and the time of their measurement.
type usage struct {
	amounts
	// CPU was measured from begin to end, in Unix milliseconds. Memory was measured at end.
	begin, end int64
}

// usageOf reads a sample. The error names the missing value.
func usageOf(s *model.Sample) (u usage, err error) {
	measured, ok := s.Get(model.Measured)
	if !ok || measured > math.MaxInt64/1000 {
		return u, fmt.Errorf("the kubelet does not report when it was measured")
	}
	if s.Present() == 1<<model.Measured { // as for the node of a virtual kubelet
		return u, fmt.Errorf("the kubelet reports no usage for it")
	}
	u.end = int64(measured) * 1000
	window := int64(longestWindow / time.Millisecond)
	if w, ok := s.Get(model.CPUWindow); ok && w > 0 && int64(min(w, math.MaxInt64)) < u.end {
		window = int64(w)
	} else if age := u.end - s.Start*1000; s.Start > 0 && age > 0 {
		window = min(window, age)
	}
	u.begin = u.end - window
	if u.cpu, ok = s.Get(model.CPUMean); !ok {
		u.cpu, ok = s.Get(model.CPU)
	}
	if !ok || u.cpu > math.MaxInt64 {
		return u, fmt.Errorf("its CPU was measured only once so far")
	}
	if u.memory, ok = s.Get(model.WorkingSet); !ok || u.memory > math.MaxInt64 {
		return u, fmt.Errorf("the kubelet does not say how much memory it uses")
	}
	u.swap, u.hasSwap = s.Get(model.Swap)
	u.hasSwap = u.hasSwap && u.swap <= math.MaxInt64
	return u, nil
}

// list converts the amounts into the API's type.
func (a *amounts) list() core.ResourceList {
	l := make(core.ResourceList, 3)
	l[core.ResourceCPU], l[core.ResourceMemory] = a.cpuQuantity(), a.memoryQuantity()
	if a.hasSwap {
		l[Swap] = a.swapQuantity()
	}
	return l
}

func (a *amounts) cpuQuantity() resource.Quantity {
	return *resource.NewScaledQuantity(int64(a.cpu), resource.Nano)
}

func (a *amounts) memoryQuantity() resource.Quantity {
	return *resource.NewQuantity(int64(a.memory), resource.BinarySI)
}

func (a *amounts) swapQuantity() resource.Quantity {
	return *resource.NewQuantity(int64(a.swap), resource.BinarySI)
}

// A reader reads chunks of one slot. It reuses its memory, and is not safe for
// concurrent use.
type reader struct {
	decoder    chunk.Decoder
	containers []container
}

// node reads the usage of a node.
func (r *reader) node(b []byte) (usage, error) {
	c, err := chunk.ParseOf(b, "", "")
	if err != nil {
		return usage{}, err
	}
	r.decoder.Reset(c)
	if r.decoder.Next() {
		return usageOf(&r.decoder.Row().Sample)
	}
	return usage{}, fmt.Errorf("its response has no sample: %w", r.decoder.Err())
}

// pod returns the usage of a pod's containers, sorted by name, or the reason why the pod has no
// metrics. The result is valid until the next call.
func (r *reader) pod(b []byte, p *pods.Pod) ([]container, error) {
	c, err := chunk.ParseOf(b, p.Namespace, p.Name)
	if err != nil {
		return nil, err
	}
	r.containers = r.containers[:0]
	for r.decoder.Reset(c); r.decoder.Next(); {
		if s := &r.decoder.Row().Sample; s.Name != "" { // otherwise it is the pod itself
			u, err := usageOf(s)
			r.add(container{name: s.Name, start: s.Start, usage: u, unknown: err})
		}
	}
	if err := r.decoder.Err(); err != nil {
		return nil, err
	}
	return measured(r.containers, p)
}

// add inserts a container in order of name. Of two containers with the same name, it keeps the one
// that started last.
func (r *reader) add(c container) {
	if i, found := slices.BinarySearchFunc(r.containers, c.name, compareName); !found {
		r.containers = slices.Insert(r.containers, i, c)
	} else if r.containers[i].start < c.start {
		r.containers[i] = c
	}
}

func compareName(c container, name string) int { return strings.Compare(c.name, name) }
