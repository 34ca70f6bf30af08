package aggregate

import (
	"fmt"
	"maps"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// A Merger combines the nodes' responses to a [Request]. It is not safe for concurrent use.
type Merger struct {
	request *Request
	byNode  bool
	limit   int                // the maximum number of values
	groups  map[string]*merged // by encoded labels, for a fast lookup
	name    []byte             // the encoded labels of the last group
	read    *group             // the last group
	top     *ranking           // nil: all groups are kept
	where   *model.Selector    // see Filter

	take func(bytes int64) error // see Charge
	paid int                     // groups for which take was called
	// pruneAt is the number of groups at which outranked ones are dropped next.
	pruneAt int
}

const (
	// valueBytes is the size of a value.
	valueBytes = 8
	// groupBytes is the memory of a group without its values and labels: its key, and its
	// entries in the merger's map and in that of [Merger.Groups].
	groupBytes = 464
)

type merged struct {
	key Key
	group
}

// NewMerger returns a merger that holds at most limit values. If byNode is set, it keeps the groups
// of different nodes apart.
func NewMerger(q *Request, byNode bool, limit int) *Merger {
	return &Merger{request: q, byNode: byNode, limit: limit, groups: map[string]*merged{}, read: newGroup(q.Operator, q.Steps()), top: newRanking(q)}
}

// Request returns the request that the merger was created for.
func (m *Merger) Request() Request { return *m.request }

// Filter makes the merger apply conditions that the nodes did not apply. The nodes must send all
// groups, not only their top ones. They must group by the labels in by, which must include those of
// the conditions.
func (m *Merger) Filter(where *model.Selector, by Labels) {
	if m.where = where; by != m.request.By { // A group arrives in several parts.
		m.top = nil
	}
}

// Charge makes the merger call take before it allocates memory. Charge or [Merger.Add] returns any
// error from take.
func (m *Merger) Charge(take func(bytes int64) error) error {
	m.take = take
	perStep := 2 // the values and counts of the last group
	if m.top != nil {
		perStep += 3 + 2*m.top.size // a slice that grows by doubling
	}
	return take(int64(m.request.Steps() * perStep * valueBytes))
}

// Add adds a group that a node has sent. It does not retain b. A [TooMuchError] concerns the whole
// query, not this node.
func (m *Merger) Add(node string, b []byte) error { return m.AddPart(node, m.request, b) }

// AddPart is like [Merger.Add] for the response to part of the request; see [Request.Within].
func (m *Merger) AddPart(node string, part *Request, b []byte) error {
	wanted, by := true, m.request.By
	var err error
	label := func(name model.Label, kept bool) []byte {
		value, n := protowire.ConsumeBytes(b)
		if n < 0 {
			err = errGroup
			return nil
		}
		b = b[n:]
		wanted = wanted && (m.where == nil || m.where.Match(name, string(value)))
		if !kept {
			return nil
		}
		return value
	}
	namespace, pod, container := label(model.NamespaceLabel, by.Namespace), label(model.PodLabel, by.Pod), label(model.ContainerLabel, by.Container)
	var workload, workloadType []byte
	if by.joined() {
		workload, workloadType = label("workload", by.Workload), label("workload_type", by.WorkloadType)
	}
	if err != nil || !wanted {
		return err
	}
	if err := m.read.decode(b, int((part.Start-m.request.Start)/max(1, part.Step.Milliseconds())), part.Steps()); err != nil {
		return err
	}
	if m.top != nil {
		if m.top.add(m.read); !m.top.ranks(m.read) {
			return nil
		}
	}
	if !m.byNode {
		node = ""
	}
	m.name = protowire.AppendString(m.name[:0], node)
	for _, value := range [][]byte{namespace, pod, container, workload, workloadType} {
		m.name = protowire.AppendBytes(m.name, value)
	}
	g := m.groups[string(m.name)]
	if g == nil {
		if err := m.makeRoom(); err != nil {
			return err
		}
		m.groups[string(m.name)] = &merged{
			Key{node, string(namespace), string(pod), string(container), string(workload), string(workloadType)},
			group{slices.Clone(m.read.values), slices.Clone(m.read.counts)},
		}
		return nil
	}
	m.request.Operator.Join(g.values, m.read.values)
	for i := range g.counts {
		g.counts[i] += m.read.counts[i]
	}
	return nil
}

// makeRoom makes room for the group that was read last.
func (m *Merger) makeRoom() error {
	most := m.limit / m.request.Steps()
	if len(m.groups) >= min(most, m.pruneAt) {
		if m.prune(); len(m.groups) > most*3/4 { // Avoid pruning for every new group.
			m.top = nil
		}
		m.pruneAt = 2 * len(m.groups)
	}
	if len(m.groups) >= most {
		return &TooMuchError{m.limit}
	}
	if m.take == nil || len(m.groups) < m.paid {
		return nil
	}
	m.paid++
	return m.take(int64(groupBytes + 2*len(m.name) + valueBytes*(len(m.read.values)+len(m.read.counts))))
}

// prune drops the groups that later ones have outranked.
func (m *Merger) prune() {
	if m.top != nil {
		maps.DeleteFunc(m.groups, func(_ string, g *merged) bool { return !m.top.ranks(&g.group) })
	}
}

// A TooMuchError reports that a result exceeds the merger's limit of values.
type TooMuchError struct{ Most int }

func (e *TooMuchError) Error() string {
	return fmt.Sprintf("the result has more than %d values: aggregate by fewer labels, select less, or take a larger step or a shorter time; inside topk, aggregate by node as well", e.Most)
}

// Groups returns the values of each group at each step, NaN where there is none.
func (m *Merger) Groups() map[Key][]float64 {
	m.prune()
	all := make(map[Key][]float64, len(m.groups))
	for _, g := range m.groups {
		for i := range g.counts {
			g.values[i] = g.value(i)
		}
		g.counts = nil
		all[g.key] = g.values
	}
	return all
}
