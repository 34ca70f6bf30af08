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

// A choice holds the parameters q, sort, limit and continue, which filter and order the
// nodes or pods of a response.
type choice struct {
	text  string       // substring of the name
	sort  model.Metric // sorts by newest value, descending; Measured sorts by name
	limit int          // 0 disables filtering and sorting
	after item         // the last item of the previous page; zero for the first page
}

// An item is a node or a pod with the value by which it is sorted.
type item struct {
	query.Key
	Value uint64
}

func compareItems(a, b item) int { return cmp.Or(cmp.Compare(b.Value, a.Value), a.Compare(b.Key)) }

func (c *choice) isByName() bool    { return c.sort == model.Measured }
func (c *choice) isFirstPage() bool { return c.after == item{} }

// matches reports whether a node or pod has the text of the parameter q.
func (c *choice) matches(k query.Key) bool {
	if c.text == "" || k.Namespace == "" {
		return strings.Contains(k.Name, c.text)
	}
	return strings.Contains(k.Namespace+"/"+k.Name, c.text)
}

// A pageSummary describes the nodes or pods that a [choice] has chosen.
type pageSummary struct {
	// total counts the items of this page and all later ones. It is an estimate if isEstimate is set.
	total      int
	isEstimate bool
	// end is the item after which the next page begins. It is zero for the last page.
	end item
}

// candidates yields the items of a result that may be on the page, in the order of their names.
func (c *choice) candidates(q query.Request, a *query.Result, metrics []model.Metric) iter.Seq[item] {
	return func(yield func(item) bool) {
		all := a.Parts
		defer func() { a.Parts = all }()
		a.Parts = func(yield func(*query.Part, error) bool) {
			for p, err := range all {
				k := p.Key()
				isEarlier := c.isByName() && k.Compare(c.after.Key) <= 0
				if isEarlier || a.Rest.Has(k) || !c.matches(k) {
					continue
				}
				if !yield(p, err) {
					return
				}
			}
		}
		// Steps can be summed only before they are downsampled.
		q.Sum = q.Sum || (q.Pods && q.Container == "" && q.Step == 0)
		for i := range c.items(query.NewReader(q, a, append(slices.Clip(metrics), c.sort)), q.Sum) {
			if (c.isFirstPage() || compareItems(i, c.after) > 0) && !yield(i) {
				return
			}
		}
	}
}

// choose reduces a result with the given metrics to the nodes or pods of the page.
func (c *choice) choose(q query.Request, a *query.Result, metrics []model.Metric) pageSummary {
	var best []item
	var last item // the lowest item that survived the latest cut
	cut := func() {
		slices.SortFunc(best, compareItems)
		if len(best) >= c.limit {
			best = best[:c.limit]
			last = best[c.limit-1]
		}
	}
	page := pageSummary{total: a.Rest.Count, isEstimate: a.Rest.Count > 0}
	for i := range c.candidates(q, a, metrics) {
		page.total++
		if last.Name != "" && compareItems(i, last) > 0 {
			continue
		}
		best = append(best, i)
		if len(best) == 2*c.limit {
			cut()
		}
	}
	cut()
	if page.total > len(best) {
		page.end = cmp.Or(last, item{Key: a.Rest.After})
	}
	a.Parts = partsOf(best, a.Parts)
	return page
}

// partsOf copies the readable parts of some items, and yields them in the order of the items.
func partsOf(items []item, all iter.Seq2[*query.Part, error]) iter.Seq2[*query.Part, error] {
	rank := make(map[query.Key]int, len(items))
	for n, i := range items {
		rank[i.Key] = n
	}
	chosen := make([][]query.Part, len(items))
	for p, err := range all {
		if n, ok := rank[p.Key()]; ok && err == nil {
			chosen[n] = append(chosen[n], p.Clone())
		}
	}
	return func(yield func(*query.Part, error) bool) {
		for _, parts := range chosen {
			for i := range parts {
				if !yield(&parts[i], nil) {
					return
				}
			}
		}
	}
}

// items yields each node or pod with its newest value in the reader's last
// column. A pod's value is the sum over its containers, which the reader has
// computed if summed is set.
func (c *choice) items(r *query.Reader, summed bool) iter.Seq[item] {
	return func(yield func(item) bool) {
		var current item
		for s := range r.Series() {
			next := query.Key{Namespace: s.Namespace, Name: cmp.Or(s.Pod, s.Node)}
			if next != current.Key {
				if current.Name != "" && !yield(current) {
					return
				}
				current = item{Key: next}
			}
			if points := s.Points(); len(points) > 0 && !c.isByName() && (summed || s.Pod == "" || s.Container != "") {
				values := s.Values(&points[len(points)-1])
				current.Value += values[len(values)-1]
			}
		}
		if current.Name != "" {
			yield(current)
		}
	}
}
