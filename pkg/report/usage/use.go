package usage

import (
	"encoding/base64"
	"encoding/binary"
	"math"
	"math/bits"

	"github.com/rollcall-metrics/rollcall/pkg/chunk"
	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// A Container identifies a container across its restarts.
type Container struct{ Namespace, Pod, Name string }

// A Use summarizes the usage of one or more containers over a time range.
type Use struct {
	CPU    Distribution // millicores
	Memory Distribution // bytes, the working set
	// seen has a bit for each part of the time range that has a sample.
	seen uint64
}

// Merge adds the usage of o to u.
func (u *Use) Merge(o *Use) {
	u.CPU.Merge(&o.CPU)
	u.Memory.Merge(&o.Memory)
	u.seen |= o.seen
}

// minPart is the minimum length of a part of the time range, in seconds. A
// shorter part could be empty only because its node was late.
const minPart = 60

// parts returns the number of parts into which a query's time range is divided.
func parts(q *model.Query) int64 { return max(1, min(64, (q.To-q.From+1)/minPart)) }

// Covered returns the share of the query's time range that has samples. Its
// granularity is 1/64 of the range or a minute, whichever is longer.
func (u *Use) Covered(q *model.Query) float64 {
	return float64(bits.OnesCount64(u.seen)) / float64(parts(q))
}

// nanocores is the number of nanocores in a millicore. CPU is counted in
// millicores, because a pod cannot request less and finer values need more
// buckets.
const nanocores = 1_000_000

// Add adds a run that [Blocks] has read, and overwrites its values. It returns the sums of its millicores and bytes.
func (u *Use) Add(q *model.Query, run *chunk.Run) (cpu, memory float64) {
	u.see(q, run)
	if run.HasColumn(cpuColumn) {
		millicores := run.Column(cpuColumn)
		for i, v := range millicores {
			millicores[i] = (v + nanocores/2) / nanocores
		}
		u.CPU.AddAll(millicores, 1)
		cpu = chunk.Sum(millicores)
	}
	if run.HasColumn(memoryColumn) {
		bytes := run.Column(memoryColumn)
		u.Memory.AddAll(bytes, 1)
		memory = chunk.Sum(bytes)
	}
	return cpu, memory
}

// see records the parts of the time range in which the slots of a run lie.
func (u *Use) see(q *model.Query, run *chunk.Run) {
	count, seconds := parts(q), q.To-q.From+1
	for i := 0; i < run.Len; {
		part := (run.Slot(i) - q.From) * count / seconds
		u.seen |= 1 << part
		nextPart := q.From + ((part+1)*seconds+count-1)/count
		i = max(i+1, run.SlotsBefore(nextPart))
	}
}

// Size returns the memory that the distributions hold, in bytes.
func (u *Use) Size() int { return 4 * (cap(u.CPU.counts) + cap(u.Memory.counts)) }

// MarshalText implements [encoding.TextMarshaler], as [Use.Append] in base64.
func (u *Use) MarshalText() ([]byte, error) {
	return base64.StdEncoding.AppendEncode(nil, u.Append(nil, Container{})), nil
}

// UnmarshalText implements [encoding.TextUnmarshaler].
func (u *Use) UnmarshalText(text []byte) error {
	b, err := base64.StdEncoding.AppendDecode(nil, text)
	if err == nil {
		_, err = u.Read(b)
	}
	return err
}

// Append appends the encoded summary: the container's length-prefixed names,
// followed by its usage.
func (u *Use) Append(b []byte, c Container) []byte {
	for _, name := range []string{c.Namespace, c.Pod, c.Name} {
		b = binary.AppendUvarint(b, uint64(len(name)))
		b = append(b, name...)
	}
	b = binary.AppendUvarint(b, u.seen)
	return u.Memory.append(u.CPU.append(b))
}

// Read decodes the output of [Use.Append] into u and returns the container. It
// does not panic on any input, and does not retain b.
func (u *Use) Read(b []byte) (c Container, err error) {
	for _, name := range []*string{&c.Namespace, &c.Pod, &c.Name} {
		n, rest, err := readUvarint(b, uint64(len(b)))
		if err != nil || n > uint64(len(rest)) {
			return c, errCorrupt
		}
		*name, b = string(rest[:n]), rest[n:]
	}
	if u.seen, b, err = readUvarint(b, math.MaxUint64); err != nil {
		return c, err
	}
	if b, err = u.CPU.read(b); err == nil {
		b, err = u.Memory.read(b)
	}
	if err == nil && len(b) > 0 {
		err = errCorrupt
	}
	return c, err
}
