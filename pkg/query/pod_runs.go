package query

import (
	"slices"
	"strings"

	"github.com/rollcall-metrics/rollcall/pkg/chunk"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query/columnar"
)

// A podRuns assembles the runs of one node or pod. Its memory is reused for the next one.
type podRuns struct {
	columns []model.Metric
	buffer  chunk.RunBuffer
	// entities is sorted by name, so the first is the node or pod itself.
	entities, free []*entityRuns

	points columnar.Series // scratch
	total  columnar.Total
}

type entityRuns struct {
	name string
	runs []chunk.Run
}

// reset leaves only the node or pod itself, without samples.
func (p *podRuns) reset() {
	p.buffer.Reset()
	p.free = append(p.free, p.entities...)
	p.entities = p.entities[:0]
	p.insert(0, "")
}

// insert adds an entity without samples at an index.
func (p *podRuns) insert(i int, name string) {
	var e *entityRuns
	if n := len(p.free); n > 0 {
		e = p.free[n-1]
		p.free = p.free[:n-1]
	} else {
		e = new(entityRuns)
	}
	e.name = name
	e.runs = e.runs[:0]
	p.entities = slices.Insert(p.entities, i, e)
}

// add adds runs to the entity with a name.
func (p *podRuns) add(name string, runs []chunk.Run) error {
	i, found := slices.BinarySearchFunc(p.entities, name, func(e *entityRuns, name string) int { return strings.Compare(e.name, name) })
	if !found {
		if len(p.entities) >= maxNames {
			return errNames
		}
		p.insert(i, name)
	}
	e := p.entities[i]
	e.runs = append(e.runs, runs...)
	return nil
}

// resolve orders the runs of each entity. Restarts, namesakes and overlapping blocks may have given it a slot twice. A
// [columnar.Series] then chooses the sample.
func (p *podRuns) resolve() {
	for _, e := range p.entities {
		if columnar.AreOrdered(e.runs) {
			continue
		}
		p.points.Reset(e.name, p.columns)
		p.points.AddRuns(e.runs)
		p.points.Finish()
		e.runs = p.points.AppendRuns(e.runs[:0], &p.buffer)
	}
}

// sum moves the samples of all entities into the pod's own; see [model.Query.Sum].
func (p *podRuns) sum() {
	p.total.Reset(len(p.columns))
	for _, e := range p.entities[1:] {
		p.total.Add(e.runs)
		e.runs = e.runs[:0]
	}
	own := p.entities[0]
	p.total.Fill(own.runs)
	own.runs = append(own.runs[:0], p.total.Runs()...)
}
