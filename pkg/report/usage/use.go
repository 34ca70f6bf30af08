package usage

import (
	"encoding/base64"
	"encoding/binary"
	"math"
	"math/bits"

	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query/columnar"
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

// Add adds consecutive points of a series that [Read] visits. It returns the sums of their millicores and bytes.
func (u *Use) Add(q *model.Query, s *columnar.Series, points []columnar.Point) (cpu, memory float64) {
	u.see(q, points)
	const usual = model.BlockSeconds / 15 // points in a block
	millicores := make([]uint64, 0, usual)
	bytes := make([]uint64, 0, usual)
	for i := range points {
		p := &points[i]
		values := s.Values(p)
		if p.Has&1 != 0 {
			rounded := (values[0] + nanocores/2) / nanocores
			millicores = append(millicores, rounded)
			cpu += float64(rounded)
		}
		if p.Has&2 != 0 {
			bytes = append(bytes, values[1])
			memory += float64(values[1])
		}
	}
	u.CPU.AddAll(millicores, 1)
	u.Memory.AddAll(bytes, 1)
	return cpu, memory
}

// see notes the parts of the time range in which some points lie. There must be one.
func (u *Use) see(q *model.Query, points []columnar.Point) {
	partOf := func(p columnar.Point) int64 { return (p.Slot - q.From) * parts(q) / (q.To - q.From + 1) }
	if partOf(points[0]) == partOf(points[len(points)-1]) {
		points = points[:1]
	}
	for _, p := range points {
		u.seen |= 1 << partOf(p)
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
