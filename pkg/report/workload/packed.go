package workload

import (
	"encoding/binary"
	"errors"
	"math"

	"github.com/rollcall-metrics/rollcall/pkg/packed"
	"github.com/rollcall-metrics/rollcall/pkg/report/usage"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// packedMark is the first byte of a packed [Record]. No JSON begins with it.
const packedMark = 0

// The smallest sizes of the elements of lists, in bytes.
const minTextSize, minAmountSize, minSpecSize, minContainerSize = 1, 2, 5, 16

// maxHistogramBytes limits the memory of a decoded record's histograms, because a few bytes can describe a wide one. It
// suffices for 500 containers with any usage.
const maxHistogramBytes = 16 << 20

// pack appends the binary form of the record. Members of all later versions read it, so it cannot change.
func (r *Record) pack(b []byte) []byte {
	b = append(b, packedMark)
	b = r.Key.pack(b)
	b = packed.AppendCount(b, r.Pods)
	b = packed.AppendCount(b, r.Ended)
	b = packed.AppendCount(b, r.Completed)
	b = packed.AppendCount(b, r.Guessed)
	b = packed.AppendPeriod(b, r.Existed)
	b = packed.AppendBool(b, r.SeenLater)
	b = packed.AppendBool(b, r.Spec != nil)
	if r.Spec != nil {
		b = r.Spec.pack(b)
	}
	b = packed.AppendCount(b, len(r.Limited))
	for _, pod := range r.Limited {
		b = packed.AppendText(b, pod)
	}
	b = packed.AppendCount(b, len(r.Containers))
	for _, c := range r.Containers {
		b = c.pack(b)
	}
	return b
}

// unpack decodes the bytes that follow [packedMark].
func (r *Record) unpack(b []byte) error {
	d := packed.NewDecoder(b)
	r.Key.unpack(&d)
	r.Pods = d.Count()
	r.Ended = d.Count()
	r.Completed = d.Count()
	r.Guessed = d.Count()
	r.Existed = d.Period()
	r.SeenLater = d.Bool()
	if hasSpec := d.Bool(); hasSpec {
		r.Spec = unpackSpec(&d)
	}
	r.Limited = listOf[string](d.Len(minTextSize))
	for i := range r.Limited {
		r.Limited[i] = d.Text()
	}
	r.Containers = listOf[*Container](d.Len(minContainerSize))
	histogramBytes := 0
	for i := range r.Containers {
		r.Containers[i] = unpackContainer(&d)
		histogramBytes += r.Containers[i].Use.Size()
		if histogramBytes > maxHistogramBytes {
			return errors.New("its histograms are too large")
		}
	}
	if d.Failed() || d.More() {
		return errors.New("it is malformed")
	}
	return nil
}

// listOf returns a list of n zero values. An empty list is nil, as in a record that was decoded from JSON.
func listOf[T any](n int) []T {
	if n == 0 {
		return nil
	}
	return make([]T, n)
}

func (k *Key) pack(b []byte) []byte {
	b = packed.AppendText(b, k.Namespace)
	b = packed.AppendText(b, k.Workload.Kind)
	b = packed.AppendText(b, k.Workload.Name)
	b = packed.AppendText(b, k.Revision)
	b = packed.AppendText(b, k.Unseen.Prefix)
	return packed.AppendText(b, k.Unseen.Suffix)
}

func (k *Key) unpack(d *packed.Decoder) {
	k.Namespace = d.Text()
	k.Workload.Kind = state.Kind(d.Text())
	k.Workload.Name = d.Text()
	k.Revision = d.Text()
	k.Unseen.Prefix = d.Text()
	k.Unseen.Suffix = Suffix(d.Text())
}

func (s *Spec) pack(b []byte) []byte {
	b = packed.AppendText(b, s.Pod)
	b = binary.AppendVarint(b, s.Created)
	b = packed.AppendBool(b, s.Ended)
	b = packResources(b, s.Resources)
	b = packed.AppendCount(b, len(s.Containers))
	for _, c := range s.Containers {
		b = packed.AppendText(b, c.Name)
		b = packed.AppendText(b, c.Role)
		b = packed.AppendText(b, c.Image)
		b = packResources(b, c.Resources)
	}
	return b
}

func unpackSpec(d *packed.Decoder) *Spec {
	s := new(Spec)
	s.Pod = d.Text()
	s.Created = d.Int()
	s.Ended = d.Bool()
	s.Resources = unpackResources(d)
	s.Containers = listOf[state.Container](d.Len(minSpecSize))
	for i := range s.Containers {
		c := &s.Containers[i]
		c.Name = d.Text()
		c.Role = state.Role(d.Text())
		c.Image = d.Text()
		c.Resources = unpackResources(d)
	}
	return s
}

func packResources(b []byte, r state.Resources) []byte {
	for _, amounts := range []state.Amounts{r.Requests, r.Limits} {
		b = packed.AppendCount(b, len(amounts))
		for _, a := range amounts {
			b = packed.AppendText(b, a.Resource)
			b = packed.AppendFloat(b, a.Value, 0)
		}
	}
	return b
}

func unpackResources(d *packed.Decoder) state.Resources {
	return state.Resources{Requests: unpackAmounts(d), Limits: unpackAmounts(d)}
}

func unpackAmounts(d *packed.Decoder) state.Amounts {
	all := listOf[state.Amount](d.Len(minAmountSize))
	for i := range all {
		all[i].Resource = resourceName(d.Bytes())
		all[i].Value = d.Float(0)
	}
	return all
}

// resourceName converts a name. It allocates no memory for the usual ones.
func resourceName(b []byte) string {
	switch string(b) {
	case "cpu":
		return "cpu"
	case "memory":
		return "memory"
	}
	return string(b)
}

func (c *Container) pack(b []byte) []byte {
	b = packed.AppendText(b, c.Use.Append(nil, usage.Container{Name: c.Name}))
	b = packed.AppendFloat(b, c.CPUSum, 0)
	b = packed.AppendFloat(b, c.MemorySum, 0)
	b = packed.AppendPeriod(b, c.Sampled)
	b = packed.AppendCount(b, c.Restarts)
	b = packed.AppendCount(b, c.OOMKills)
	return binary.AppendUvarint(b, c.KilledAt)
}

func unpackContainer(d *packed.Decoder) *Container {
	c := new(Container)
	named, err := c.Use.Read(d.Bytes())
	if err != nil {
		d.Fail()
	}
	c.Name = named.Name
	c.CPUSum = d.Float(0)
	c.MemorySum = d.Float(0)
	c.Sampled = d.Period()
	c.Restarts = d.Count()
	c.OOMKills = d.Count()
	c.KilledAt = d.Uint(math.MaxUint64)
	return c
}
