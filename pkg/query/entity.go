package query

import (
	"errors"
	"fmt"

	"github.com/rollcall-metrics/rollcall/pkg/chunk"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query/columnar"
)

// An entity holds the points of one node, pod, container or volume.
type entity struct {
	name string
	// slots holds the raw points. When downsampling, it holds only those of the current node:
	// two samples of one slot are duplicates only within a node.
	slots columnar.Series
	steps columnar.Bins
	// node holds the newest point. newest is its slot, and start is the start time of its
	// entity.
	node          string
	newest, start int64
}

// len returns the number of points.
func (e *entity) len() int { return max(e.slots.Len(), e.steps.Len()) }

// entities holds the entities of one node or pod. Their memory is reused for the next one.
type entities struct {
	request    *Request
	columns    []model.Metric
	used, free []*entity
	byName     map[string]*entity
	node       string          // the node being read
	total      columnar.Series // scratch
}

// maxNames limits the distinct container names in a pod or chunk, so that a faulty agent
// cannot exhaust memory.
const maxNames = 4096

var errNames = fmt.Errorf("more than %d containers in a pod", maxNames)

// begin resets x for the next node or pod.
func (x *entities) begin() {
	for _, e := range x.used {
		delete(x.byName, e.name)
	}
	x.free, x.used = append(x.free, x.used...), x.used[:0]
}

// entity returns the entity with a name, creating it if necessary. It returns nil if there are
// too many.
func (x *entities) entity(name string) *entity {
	if e := x.byName[name]; e != nil || len(x.used) >= maxNames {
		return e
	}
	var e *entity
	if n := len(x.free); n > 0 {
		e, x.free = x.free[n-1], x.free[:n-1]
	} else {
		e = new(entity)
	}
	e.name, e.node = name, ""
	e.slots.Reset(name, x.columns)
	if q := x.request; q.Step > 0 {
		e.steps.Reset(name, q.Step, q.Agg, x.columns)
	}
	if x.byName == nil {
		x.byName = map[string]*entity{}
	}
	x.used, x.byName[name] = append(x.used, e), e
	return e
}

// errNoSteps reports that a node sent steps in response to a request for slots.
var errNoSteps = errors.New("steps where slots were asked for")

// addStep adds a partial step to its entity, if the step lies in the window.
func (x *entities) addStep(row *chunk.Row, weights *model.Values) error {
	e := x.entity(row.Name)
	if e == nil {
		return errNames
	}
	q := x.request
	if row.Slot < q.FirstStep() || row.Slot > q.To {
		return nil
	}
	if q.Step == 0 {
		return errNoSteps
	}
	e.observe(x.node, row.Slot, row.Start)
	return e.steps.AddPart(row, weights)
}

// observe records that a node has a point in a slot.
func (e *entity) observe(node string, slot, start int64) {
	if e.node == "" || slot > e.newest || (slot == e.newest && start > e.start) {
		e.node, e.newest, e.start = node, slot, start
	}
}

// settle completes the slots of the current node, which is the pod's last one if last is set. It
// sorts them, and sums and downsamples them as the request requires.
func (x *entities) settle(last bool) {
	q := x.request
	for _, e := range x.used {
		e.slots.Finish()
		if n := e.slots.Len(); n > 0 {
			p := &e.slots.Points()[n-1]
			if q.Sum {
				e = x.used[0]
			}
			e.observe(x.node, p.Slot, p.Start())
		}
	}
	if q.Sum && (last || q.Step > 0) {
		x.sum()
	}
	if q.Step > 0 {
		for _, e := range x.used {
			e.steps.AddSeries(&e.slots)
			e.slots.Reset(e.name, x.columns)
		}
	}
}

// sum moves the slots of all entities into the pod's own, which is the first; see
// [model.Query.Sum].
func (x *entities) sum() {
	own := x.used[0]
	x.total.Reset("", x.columns)
	for _, e := range x.used[1:] {
		x.total.Sum(&e.slots)
		e.slots.Reset(e.name, x.columns)
	}
	x.total.Fill(&own.slots)
	own.slots, x.total = x.total, own.slots
}
