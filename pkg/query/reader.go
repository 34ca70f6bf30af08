package query

import (
	"cmp"
	"errors"
	"iter"
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/chunk"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query/columnar"
)

// An Entity is a node, pod, container or volume.
type Entity struct {
	// Node is the node that the series describes. For a pod, it is the node with the newest
	// point.
	Node string
	// Namespace and Pod are empty for a node. Container is empty for a node and for pod-level
	// series. For a volume, Pod is the name of the claim.
	Namespace, Pod, Container string
	Kind                      model.Kinds
}

// A Series holds the points of an entity. Its columns are the metrics passed to the [Reader].
type Series struct {
	Entity
	*columnar.Series
}

// A Reader decodes a result into series. It holds one node or pod at a time, and reuses that
// memory.
type Reader struct {
	request Request
	result  *Result
	decoder chunk.Decoder
	steps   columnar.Binned
	points  columnar.Series // scratch
	yielded Series
	entities

	runs        podRuns
	yieldedRuns RunSeries
}

// NewReader returns a reader for the result of a request.
func NewReader(q Request, a *Result, columns []model.Metric) *Reader {
	r := new(Reader)
	r.Reset(q, a, columns)
	return r
}

// Reset switches r to another result, keeping its memory.
func (r *Reader) Reset(q Request, a *Result, columns []model.Metric) {
	if a.Slot != 0 {
		q.From, q.To = a.Oldest, a.Slot
	}
	r.request, r.result = q, a
	r.entities.request, r.columns = &r.request, columns
}

// Result returns the result that r reads.
func (r *Reader) Result() *Result { return r.result }

// Latest reports whether the request is for the newest values.
func (r *Reader) Latest() bool { return r.request.Latest }

// Series yields the series, each valid until the next iteration. Series of nodes are sorted by
// name, with one for every node that responded. Series of pods are sorted by namespace, pod
// and container, and those without points are omitted.
//
// A pod is read completely before its first series is yielded, so a slow client holds nothing
// open. Nodes with unreadable parts are added to the missing nodes of the result's coverage.
func (r *Reader) Series() iter.Seq[*Series] {
	return func(yield func(*Series) bool) {
		for of := range r.readGroups(r.request.ByNode, r.addPart) {
			if !r.yield(of, yield) {
				return
			}
		}
	}
}

// readGroups calls read for the parts of each node or pod, and then yields the first of them. If byNode is set, the parts of
// a pod on each node are a group of their own.
func (r *Reader) readGroups(byNode bool, read func(p *Part, isFirst bool) error) iter.Seq[*Part] {
	return func(yield func(*Part) bool) {
		var first Part
		isOpen := false
		r.decoder.Only(model.MetricsOf(r.columns...), r.wantsName)
		for p, err := range r.result.Parts {
			continues := isOpen && r.same(p, &first, byNode)
			if !continues && !r.wants(p) {
				continue
			}
			if err != nil {
				r.result.markUnreadable(p.Node, err)
				continue
			}
			if !continues {
				if isOpen && !yield(&first) {
					return
				}
				first = *p
				isOpen = true
			}
			r.result.markUnreadable(p.Node, read(p, !continues))
		}
		if isOpen {
			yield(&first)
		}
	}
}

// addPart adds a part to the entities of its node or pod.
func (r *Reader) addPart(p *Part, isFirst bool) error {
	switch {
	case isFirst:
		r.begin()
		r.entity("")
	case r.node != p.Node:
		r.settle(false)
	}
	r.node = p.Node
	return r.read(p)
}

// wants reports whether a part matches the request. Nodes may send more than was requested.
func (r *Reader) wants(p *Part) bool { return selectsPod(&r.request.Query, &p.Chunk.Pod) }

// selectsPod reports whether a query selects a pod. A query for a node selects any chunk.
func selectsPod(q *model.Query, pod *model.PodRef) bool {
	return !q.Pods || (q.Namespace == "" || q.Namespace == pod.Namespace) && (q.Pod == "" || q.Pod == pod.Name) &&
		q.Where.Pod(pod.Namespace, pod.Name)
}

// wantsName reports whether the request selects a container name.
func (r *Reader) wantsName(name string) bool {
	q := &r.request
	return !q.Pods || (q.Container == "" || q.Container == name) && q.Where.Match(model.ContainerLabel, name)
}

// same reports whether two parts belong to the same node or pod.
func (r *Reader) same(a, b *Part, byNode bool) bool {
	if !r.request.Pods {
		return a.Node == b.Node
	}
	return a.Chunk.Pod.Name == b.Chunk.Pod.Name && a.Chunk.Pod.Namespace == b.Chunk.Pod.Namespace &&
		(!byNode || a.Node == b.Node)
}

// yield yields the series of the current node or pod, whose first part is of.
func (r *Reader) yield(of *Part, yield func(*Series) bool) bool {
	r.settle(true)
	q, s := &r.request, &r.yielded
	if !q.Pods {
		*s = Series{Entity: r.entityOf(of, ""), Series: r.pointsOf(r.used[0])}
		return yield(s)
	}
	if len(r.used) > 1 {
		slices.SortFunc(r.used, func(a, b *entity) int { return cmp.Compare(a.name, b.name) })
	}
	for _, e := range r.used {
		if e.len() == 0 || q.Sum && e.name != "" || !r.wantsName(e.name) { // steps are decoded for all names
			continue
		}
		s.Entity = r.entityOf(of, e.name)
		s.Node = e.node
		s.Series = r.pointsOf(e)
		if !yield(s) {
			return false
		}
	}
	return true
}

// entityOf returns the entity with a name in a part.
func (r *Reader) entityOf(p *Part, name string) Entity {
	if !r.request.Pods {
		return Entity{Node: p.Node, Kind: model.Nodes}
	}
	e := Entity{Node: p.Node, Namespace: p.Chunk.Pod.Namespace, Pod: p.Chunk.Pod.Name, Container: name}
	switch {
	case r.request.Volumes:
		e.Kind = model.Volumes
	case name == "":
		e.Kind = model.Pods
	default:
		e.Kind = model.Containers
	}
	return e
}

// pointsOf returns an entity's points, or only the newest one if the request has Latest set.
func (r *Reader) pointsOf(e *entity) *columnar.Series {
	s := &e.slots
	if r.request.Step > 0 {
		e.steps.Points(&r.points)
		s = &r.points
	}
	if r.request.Latest {
		s.KeepNewest()
	}
	return s
}

// read adds a part's points within the window to its entities.
func (r *Reader) read(p *Part) error {
	if p.Steps != nil {
		return r.decode(p, r.addStep)
	}
	tables, err := r.decoder.Tables(p.Chunk, r.columns, r.request.From, r.request.To)
	for i := range tables {
		if t := &tables[i]; len(t.Lines) > 0 {
			e := r.entity(t.Name)
			if e == nil {
				return errNames
			}
			e.slots.AddTable(t)
		}
	}
	return err
}

// errFound stops decoding a part early.
var errFound = errors.New("found")

// decode calls visit for each row of a part, until visit returns an error. The weights are nil
// unless the rows are steps.
func (r *Reader) decode(p *Part, visit func(*chunk.Row, *model.Values) error) error {
	if p.Steps == nil {
		for r.decoder.Reset(p.Chunk); r.decoder.Next(); {
			if err := visit(r.decoder.Row(), nil); err != nil {
				return err
			}
		}
		return r.decoder.Err()
	}
	for r.steps.Reset(p.Chunk, p.Steps.Weights); r.steps.Next(); {
		if err := visit(r.steps.Row()); err != nil {
			return err
		}
	}
	return r.steps.Err()
}

// Verify decodes all parts and discards the points. The coverage is then final before any
// series is written.
func (r *Reader) Verify() {
	verify := func(row *chunk.Row, weights *model.Values) error {
		if weights == nil {
			return nil
		}
		return r.addStep(row, weights)
	}
	r.decoder.Only(model.AllMetrics, nil)
	for p, err := range r.result.Parts {
		if err == nil {
			r.begin()
			err = r.decode(p, verify)
		}
		r.result.markUnreadable(p.Node, err)
	}
}

// Unknown returns a [NotFound] error if no node has samples of the requested namespace, pod or
// container. Otherwise it returns nil.
func (r *Reader) Unknown() error {
	q := &r.request
	if q.Namespace == "" {
		return nil
	}
	found, known := r.find(func(*Part) bool { return true }), r.result.Known
	switch {
	case !found && !known && q.Pod == "":
		return Errorf(NotFound, "no node has samples of a pod in namespace %q", q.Namespace)
	case !found && !known:
		return Errorf(NotFound, "no node has samples of pod %q in namespace %q", q.Pod, q.Namespace)
	case q.Container != "" && found && !r.find(r.hasContainer):
		return Errorf(NotFound, "pod %q in namespace %q has no samples of a container %q around this window", q.Pod, q.Namespace, q.Container)
	}
	return nil
}

// find reports whether a readable part matches the request and satisfies is.
func (r *Reader) find(is func(*Part) bool) bool {
	for p, err := range r.result.Parts {
		if !r.wants(p) {
			continue
		}
		r.result.markUnreadable(p.Node, err)
		if err == nil && is(p) {
			return true
		}
	}
	return false
}

// hasContainer reports whether a part has a row of the requested container.
func (r *Reader) hasContainer(p *Part) bool {
	r.decoder.Only(0, nil)
	err := r.decode(p, func(row *chunk.Row, _ *model.Values) error {
		if row.Name == r.request.Container {
			return errFound
		}
		return nil
	})
	if errors.Is(err, errFound) {
		return true
	}
	r.result.markUnreadable(p.Node, err)
	return false
}
