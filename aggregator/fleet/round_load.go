package fleet

import "github.com/rollcall-metrics/rollcall/pkg/labelled/eval"

const (
	// maxRoundWeight limits the operations that a round sends to one node, so that agents accept its requests; see [call.weight].
	maxRoundWeight = eval.MaxPatternSize
	// maxRoundOperations limits the operations of a round on all nodes. A [sharedTask] has 16 bits for their indexes.
	maxRoundOperations = 8 * eval.MaxOperations
)

// A load is the size of the operations of some calls.
type load struct{ operations, weight int }

func (l load) plus(other load) load {
	return load{l.operations + other.operations, l.weight + other.weight}
}

func (l load) fitsRequest() bool {
	return l.operations <= eval.MaxOperations && l.weight <= maxRoundWeight
}

func (c *call) load() load { return load{len(c.operations), c.weight} }

// hasRoomFor reports whether each node can get the operations of a further call in the same request. The rules of different teams
// mostly go to different nodes.
func (r *round) hasRoomFor(c *call) bool {
	total := r.total.plus(c.load())
	if total.fitsRequest() {
		return true
	}
	if total.operations > maxRoundOperations {
		return false
	}
	loads := r.loadsByNode()
	for _, p := range c.planned {
		for _, t := range p.nodePeriods {
			if !loads[t.Node].plus(c.load()).fitsRequest() {
				return false
			}
		}
	}
	return true
}

// loadsByNode returns the load of the calls that go to each node. Only large rounds need it.
func (r *round) loadsByNode() map[string]load {
	if r.loads == nil {
		r.loads = map[string]load{}
	}
	for _, c := range r.calls[r.loaded:] {
		for node := range numberNodes(c.planned) {
			r.loads[node] = r.loads[node].plus(c.load())
		}
	}
	r.loaded = len(r.calls)
	return r.loads
}
