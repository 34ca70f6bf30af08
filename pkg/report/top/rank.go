package top

import (
	"cmp"
	"iter"
	"maps"
	"slices"
	"sync"

	"github.com/rollcall-metrics/rollcall/pkg/report/health"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// A Runner runs an operation, and passes each record to add, which is safe for concurrent use. If nodes is
// not nil, no other node has any of the requested items.
type Runner func(o *Operation, nodes []string, add func(node string, record []byte) error) error

// A Ranking is a [Result] whose items are built one at a time.
type Ranking struct {
	// Result lacks [Result.Items].
	Result
	// Readiness, which may be nil, has the readiness of the [Ranking.Objects].
	Readiness map[state.Ref]*health.Readiness

	request *Request
	best    []*summary
	seconds [2][]int64 // of the sum, in each step
}

// All yields the items in order.
func (r *Ranking) All() iter.Seq[Item] {
	return func(yield func(Item) bool) {
		for _, s := range r.best {
			item := r.request.item(s, &r.seconds)
			item.Readiness = r.Readiness[s.object()]
			if !yield(item) {
				return
			}
		}
	}
}

// Objects returns the items of a ranking of pods or workloads, without UIDs.
func (r *Ranking) Objects() []state.Ref {
	objects := make([]state.Ref, len(r.best))
	for i, s := range r.best {
		objects[i] = s.object()
	}
	return objects
}

// Nodes returns the sorted names of the nodes that have reported the items.
func (r *Ranking) Nodes() (nodes []string) {
	for _, s := range r.best {
		nodes = append(nodes, s.nodes...)
	}
	slices.Sort(nodes)
	return slices.Compact(nodes)
}

// object returns the pod or the workload that a key names.
func (k key) object() state.Ref {
	return state.Ref{Kind: cmp.Or(k.kind, state.KindPod), Namespace: k.namespace, Name: k.name}
}

// Rank computes a ranking. It calls reserve with each change of its memory, in bytes, and stops if that fails.
//
// Most of the items that nodes send do not make the limit. Their points are therefore fetched by a second
// run, for the items that did. For groups, that needs [Request.Shortlist].
func Rank(r Request, run Runner, reserve func(bytes int64) error) (*Ranking, error) {
	if err := r.validate(); err != nil {
		return nil, err
	}
	r.Weighted = true
	m := merger{Request: &r, reserve: reserve, open: map[key]*summary{}}
	if err := m.fetch(run); err != nil {
		return nil, err
	}
	ranking := &Ranking{request: &r}
	var also []*summary
	if r.Of.grouped() {
		if err := m.findPeaks(run, &ranking.Result); err != nil {
			return nil, err
		}
		also = r.selectAlso(m.listedGroups())
	}
	for k, s := range m.open {
		delete(m.open, k)
		if err := m.complete(s, s.size()); err != nil {
			return nil, err
		}
	}
	ranking.Total = m.total
	ranking.best, _ = r.best(m.ranked)
	if r.Step > 0 {
		ranking.setSum(&m.sum)
	}
	for _, s := range also {
		if !slices.Contains(ranking.best, s) {
			ranking.Also = append(ranking.Also, r.item(s, &ranking.seconds))
		}
	}
	lacksCurves := r.Step > 0 && r.Limit > 0 && !r.Of.grouped()
	if !lacksCurves {
		return ranking, nil
	}
	return ranking, m.fetchCurves(ranking.best, run)
}

// setSum sets the steps, and the points of the sum.
func (r *Ranking) setSum(sum *summary) {
	means := *r.request
	means.Max = false
	steps := means.grid(means.Step)
	r.Start = steps.start
	r.Step = steps.width
	for i, into := range [...]*Curve{&r.Sum.CPU, &r.Sum.Memory} {
		r.seconds[i] = steps.seconds(sum.tracks[i].sampled)
		into.Points = means.points(&sum.tracks[i], i, r.seconds[i])
	}
}

// A merger merges the records of all nodes.
type merger struct {
	*Request
	reserve func(bytes int64) error

	// mu serializes the merges of a run, and their calls of reserve. Decoding costs more, and needs no lock.
	mu sync.Mutex
	// open holds the items of which more parts may arrive, and ranked the best of the others.
	open   map[key]*summary
	ranked []*summary
	total  int
	sum    summary
	// lacksBounds is set if a node has sent samples of a group without bounds.
	lacksBounds bool
}

// fetch merges the summaries of all items, or of a shortlist.
func (m *merger) fetch(run Runner) error {
	if m.usesShortlist() {
		list := shortlist{merger: m, run: run, candidates: map[key]*candidate{}}
		return list.fetch()
	}
	return run(&Operation{Request: *m.Request, Curves: m.Limit == 0, Bounds: m.Of.grouped() && !m.MeansOnly}, nil, m.add)
}

func (m *merger) add(node string, record []byte) error {
	s, err := m.read(record)
	if err != nil {
		return err
	}
	return m.addSummary(node, s)
}

func (m *merger) addSummary(node string, s *summary) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if s.name == "" {
		m.total += s.current
		m.sum.merge(s, false)
		return nil
	}
	if !m.Of.grouped() {
		s.nodes = []string{node}
	} else if s.until() > 0 {
		s.nodes = []string{node}
		m.lacksBounds = m.lacksBounds || s.lacksBounds()
	}
	if !m.Of.spansNodes(s.key, node) {
		return m.complete(s, 0)
	}
	into := m.open[s.key]
	if into == nil {
		m.open[s.key] = s
		return m.reserve(s.size())
	}
	before := into.size()
	into.merge(s, m.maxima())
	return m.reserve(into.size() - before)
}

// listedGroups returns the open groups that are items of the ranking.
func (m *merger) listedGroups() []*summary {
	groups := slices.Collect(maps.Values(m.open))
	return slices.DeleteFunc(groups, func(s *summary) bool { return !m.listed(s) })
}

// findPeaks sets the extremes and the percentiles of the groups, and their steps in the result.
func (m *merger) findPeaks(run Runner, result *Result) error {
	groups := m.listedGroups()
	if !m.lacksBounds {
		finder := peakFinder{Request: m.Request, run: run, reserve: m.reserve, budget: probeBudget, groups: groups}
		return finder.find(result)
	}
	for _, s := range groups {
		m.summarizeBuckets(&s.tracks[cpu])
		m.summarizeBuckets(&s.tracks[memory])
	}
	result.PeakStep = m.buckets().width
	return nil
}

// complete ranks an item that has all its parts. taken is the memory that has been counted for it.
func (m *merger) complete(s *summary, taken int64) error {
	if !m.listed(s) {
		return m.reserve(-taken)
	}
	m.settle(s)
	m.total, m.ranked = m.total+1, append(m.ranked, s)
	grown := s.size() - taken
	if len(m.ranked) == 2*m.Limit {
		var others []*summary
		m.ranked, others = m.best(m.ranked)
		for _, o := range others {
			grown -= o.size()
		}
		clear(others)
	}
	return m.reserve(grown)
}

// fetchCurves adds their curves to nodes, pods or containers.
func (m *merger) fetchCurves(items []*summary, run Runner) error {
	type place struct {
		key
		node string
	}
	wanted, nodes, pods := map[place]*summary{}, map[string]bool{}, map[string]bool{}
	for _, s := range items {
		for _, node := range s.nodes {
			if s.until() > 0 && node != "" {
				wanted[place{s.key, node}], nodes[node], pods[s.text()] = s, true, true
			}
		}
	}
	if len(wanted) == 0 {
		return nil
	}
	o := &Operation{Request: *m.Request, Curves: true, Only: slices.Sorted(maps.Keys(pods))}
	o.Limit = 0
	return run(o, slices.Sorted(maps.Keys(nodes)), func(node string, record []byte) error {
		s, err := m.read(record)
		if err != nil {
			return err
		}
		into := wanted[place{s.key, node}]
		if into == nil {
			return nil
		}
		m.mu.Lock()
		defer m.mu.Unlock()
		before := into.size()
		for i := range s.tracks {
			into.tracks[i].curve.merge(&s.tracks[i].curve, m.Max)
		}
		return m.reserve(into.size() - before)
	})
}
