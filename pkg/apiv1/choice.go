package apiv1

import (
	"cmp"
	"iter"
	"slices"
	"strings"

	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query"
)

const (
	// defaultLimit and maxLimit apply to the limit parameter. There is a
	// maximum because the chunks of the chosen nodes or pods are copied.
	defaultLimit, maxLimit = 100, 1000
)

// A choice holds the parameters q, sort and limit, which filter and order the
// nodes or pods of a response.
type choice struct {
	text  string       // substring of the name
	sort  model.Metric // sorts by newest value, descending; Measured sorts by name
	limit int          // 0 disables filtering and sorting
}

// An item is a node or a pod with its sort key. A node has no namespace.
type item struct {
	namespace, name string
	value           uint64
}

func (c *choice) compare(a, b item) int {
	return cmp.Or(cmp.Compare(b.value, a.value), strings.Compare(a.namespace, b.namespace), strings.Compare(a.name, b.name))
}

// itemOf returns the node or pod that a part belongs to.
func (c *choice) itemOf(p *query.Part) item {
	if p.Chunk.Pod == (model.PodRef{}) {
		return item{name: p.Node}
	}
	return item{namespace: p.Chunk.Pod.Namespace, name: p.Chunk.Pod.Name}
}

// choose reduces a result with the given metrics to the chosen nodes or pods.
// It returns their number before the limit was applied.
func (c *choice) choose(q query.Request, a *query.Result, metrics []model.Metric) (total int) {
	if c.text != "" {
		all := a.Parts
		a.Parts = func(yield func(*query.Part, error) bool) {
			for p, err := range all {
				name := p.Node
				if i := c.itemOf(p); i.namespace != "" {
					name = i.namespace + "/" + i.name
				}
				if strings.Contains(name, c.text) && !yield(p, err) {
					return
				}
			}
		}
	}
	var best []item
	var last item // the lowest item that survived the latest cut
	cut := func() {
		slices.SortFunc(best, c.compare)
		if len(best) >= c.limit {
			best = best[:c.limit]
			last = best[c.limit-1]
		}
	}
	// Steps can be summed only before they are downsampled.
	q.Sum = q.Sum || q.Pods && q.Container == "" && q.Step == 0
	for i := range c.items(query.NewReader(q, a, append(slices.Clip(metrics), c.sort)), q.Sum) {
		total++
		if last.name != "" && c.compare(i, last) > 0 {
			continue
		}
		best = append(best, i)
		if len(best) == 2*c.limit {
			cut()
		}
	}
	cut()
	rank := make(map[item]int, len(best))
	for n, i := range best {
		i.value = 0
		rank[i] = n
	}
	chosen := make([][]query.Part, len(best))
	for p, err := range a.Parts {
		if n, ok := rank[c.itemOf(p)]; ok && err == nil {
			chosen[n] = append(chosen[n], p.Clone())
		}
	}
	a.Parts = func(yield func(*query.Part, error) bool) {
		for _, parts := range chosen {
			for i := range parts {
				if !yield(&parts[i], nil) {
					return
				}
			}
		}
	}
	return total
}

// items yields each node or pod with its newest value in the reader's last
// column. A pod's value is the sum over its containers, which the reader has
// computed if summed is set.
func (c *choice) items(r *query.Reader, summed bool) iter.Seq[item] {
	return func(yield func(item) bool) {
		var current item
		for s := range r.Series() {
			next := item{namespace: s.Namespace, name: cmp.Or(s.Pod, s.Node)}
			if next.namespace != current.namespace || next.name != current.name {
				if current.name != "" && !yield(current) {
					return
				}
				current = next
			}
			if points := s.Points(); len(points) > 0 && c.sort != model.Measured && (summed || s.Pod == "" || s.Container != "") {
				values := s.Values(&points[len(points)-1])
				current.value += values[len(values)-1]
			}
		}
		if current.name != "" {
			yield(current)
		}
	}
}
