package capacity

import (
	"math"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/report/capacity"
)

// maxGroups limits the groups of nodes. Each has six curves in the response.
const maxGroups = 100

// The memory of a namespace, and of one step of a group with its part of the response, in bytes.
const namespaceBytes, stepBytes = 512, 256

func tooManyGroups(label string) error {
	return query.Errorf(query.Invalid, "the label %q divides the nodes into more than %d groups; use one with fewer values, such as the pool or the zone", label, maxGroups)
}

// groupName returns the name of the group that has a value of a label, or lacks the label.
func groupName(value string, hasLabel bool) string {
	switch {
	case !hasLabel:
		return apiv1.GroupNoLabel
	case value == "":
		return apiv1.GroupEmptyLabel
	}
	return value
}

// totals adds up the histories of nodes. It is not safe for concurrent use.
type totals struct {
	op         *capacity.History
	all        *curves
	groups     map[string]*curves
	namespaces map[string]capacity.Total
	// isComplete is set if no node's states are missing.
	isComplete       bool
	hasTooManyGroups bool
}

func newTotals(op *capacity.History) *totals {
	return &totals{op: op, all: newCurves(op.Grid), groups: map[string]*curves{}, namespaces: map[string]capacity.Total{}}
}

// add adds the record of a node, and returns the memory that this took, in bytes.
func (t *totals) add(r *capacity.HistoryRecord) (grown int64) {
	before := t.size()
	for name, total := range r.Namespaces {
		t.namespaces[name] = t.namespaces[name].Plus(total)
	}
	t.all.add(r)
	hasData := len(r.Watched)+len(r.Sampled) > 0
	if t.op.Label != "" && hasData {
		t.addToGroup(r)
	}
	return t.size() - before
}

func (t *totals) size() int64 {
	return int64(len(t.namespaces)*namespaceBytes + len(t.groups)*t.op.Len()*stepBytes)
}

func (t *totals) addToGroup(r *capacity.HistoryRecord) {
	name := apiv1.GroupUnknown
	if r.Label != nil {
		name = groupName(*r.Label, true)
	} else if r.HasNode {
		name = apiv1.GroupNoLabel
	}
	if t.groups[name] == nil {
		if len(t.groups) == maxGroups {
			t.hasTooManyGroups = true
			return
		}
		t.groups[name] = newCurves(t.op.Grid)
	}
	t.groups[name].add(r)
}

// curves holds the sums of some nodes in each step, as products with seconds.
type curves struct {
	grid                         capacity.Grid
	allocatable, requested, used []capacity.Amounts
	// watched and sampled are the times in which any of the nodes has states and samples.
	watched, sampled period.Set
}

func newCurves(g capacity.Grid) *curves {
	n := g.Len()
	return &curves{grid: g, allocatable: make([]capacity.Amounts, n), requested: make([]capacity.Amounts, n), used: make([]capacity.Amounts, n)}
}

func (c *curves) isEmpty() bool { return len(c.watched)+len(c.sampled) == 0 }

func (c *curves) add(r *capacity.HistoryRecord) {
	for i := range c.used {
		c.allocatable[i] = c.allocatable[i].Plus(r.Allocatable[i])
		c.requested[i] = c.requested[i].Plus(r.Requested[i])
		c.used[i] = c.used[i].Plus(r.Used[i])
	}
	c.watched = c.watched.Union(r.Watched)
	c.sampled = c.sampled.Union(r.Sampled)
}

// describe returns the points and the mean usage of one resource.
func (c *curves) describe(resource int) apiv1.ResourceCapacity {
	var used float64
	for _, a := range c.used {
		used += a[resource]
	}
	return apiv1.ResourceCapacity{
		MeanUsed:          mean(used, float64(c.sampled.Seconds())),
		AllocatablePoints: c.points(c.allocatable, resource, c.watched),
		RequestedPoints:   c.points(c.requested, resource, c.watched),
		UsedPoints:        c.points(c.used, resource, c.sampled),
	}
}

// points returns the mean of each step over the time that is known of it.
func (c *curves) points(sums []capacity.Amounts, resource int, known period.Set) []*float64 {
	points := make([]*float64, len(sums))
	for i, seconds := range c.grid.Seconds(known) {
		points[i] = mean(sums[i][resource], seconds)
	}
	return points
}

// mean returns a sum divided by its seconds, as a whole number, or nil for no time.
func mean(sum, seconds float64) *float64 {
	if seconds == 0 {
		return nil
	}
	return new(math.Round(sum / seconds))
}
