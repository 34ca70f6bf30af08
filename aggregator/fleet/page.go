package fleet

import (
	"maps"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet/snapshot"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query"
)

// A pageCutter divides the sorted keys of a list into a page and its rest.
type pageCutter struct {
	page  *query.Page
	size  int       // of the page so far
	last  query.Key // the last key of the list so far
	after query.Key // the last key of the page so far
	// rest counts the current nodes or pods after the page. The index overstates how long the others have run.
	rest int
}

// add adds the next key, which may equal the previous one. It reports whether the key is on the page.
func (c *pageCutter) add(k query.Key, isCurrent bool) bool {
	if k.Compare(c.page.After) <= 0 || !c.page.Match(k) {
		return false
	}
	switch {
	case k == c.last:
	case c.size < c.page.Size:
		c.size++
		c.after = k
	case isCurrent:
		c.rest++
	}
	c.last = k
	return k == c.after
}

func (c *pageCutter) result() query.Rest {
	if c.last == c.after {
		return query.Rest{}
	}
	return query.Rest{After: c.after, Count: max(1, c.rest)}
}

// countsCheaply reports whether a selection is the first page of a list in a small cluster. That page has the
// length of the list, so it reads all nodes unless a good estimate exists.
func (f *Fleet) countsCheaply(known topology, s *selection) bool {
	return s.page.After == (query.Key{}) && len(known.expected) <= f.Fanout.FewNodes()
}

// isPresent reports whether the selected period reaches the newest values, and has only today's nodes.
func (f *Fleet) isPresent(known topology, s *selection) bool {
	newest := model.NewestVisibleSlot(time.Now(), max(f.Resolution, time.Second))
	return s.from <= newest && s.to >= newest && len(known.departed(s.period())) == 0
}

// pageOfNodes returns the nodes that are on the selected page of the list of nodes.
func (f *Fleet) pageOfNodes(known topology, s *selection, nodes []string) ([]string, query.Rest) {
	if f.countsCheaply(known, s) && !f.isPresent(known, s) {
		return nodes, query.Rest{}
	}
	cutter := pageCutter{page: s.page}
	var onPage []string
	for _, node := range slices.Sorted(slices.Values(nodes)) {
		if cutter.add(query.Key{Name: node}, true) {
			onPage = append(onPage, node)
		}
	}
	return onPage, cutter.result()
}

// pageOfPods returns the nodes that may have a pod of the selected page. They include each node of which the index
// may lack a pod, so the page can be longer than requested.
func (f *Fleet) pageOfPods(known topology, s *selection, view *snapshot.View, nodes []string) ([]string, query.Rest) {
	cutter := pageCutter{page: s.page}
	complete := view.Complete(s.from)
	needless := maps.Clone(complete)
	isCertain := len(complete) == len(known.expected)
	for p := range view.Placements(s.matches, s.from) {
		if cutter.add(query.Key{Namespace: p.Namespace, Name: p.Pod}, !p.Ended) {
			delete(needless, p.Node)
		}
		isCertain = isCertain && !p.Ended
	}
	if f.countsCheaply(known, s) && (!isCertain || !f.isPresent(known, s)) {
		return nodes, query.Rest{}
	}
	return slices.DeleteFunc(slices.Clone(nodes), func(node string) bool { return needless[node] }), cutter.result()
}

// narrowToPage adds conditions to a selector of pods that exclude most pods before and after a page.
func narrowToPage(where *model.Selector, page *query.Page, rest query.Rest) *model.Selector {
	first, last := page.After, rest.After
	if first == last { // The page is the whole list.
		return where
	}
	where = where.With(model.Between(model.NamespaceLabel, first.Namespace, last.Namespace))
	if first.Namespace == last.Namespace {
		where = where.With(model.Between(model.PodLabel, first.Name, last.Name))
	}
	return where
}
