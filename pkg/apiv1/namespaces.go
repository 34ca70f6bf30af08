package apiv1

import (
	"cmp"
	"slices"
	"strconv"

	"github.com/gin-gonic/gin"

	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query"
)

// namespaces serves the sums of all namespaces or of one namespace.
func (h *handler) namespaces(c *gin.Context) {
	a := h.run(c, query.Request{Query: model.Query{Pods: true, Namespace: c.Param("namespace"), NoOwn: true}})
	if a == nil {
		return
	}
	defer a.Close()
	for _, m := range a.params.metrics {
		if m.Counter() {
			writeError(c.Writer, query.Errorf(query.Invalid, "parameter %q: the sum of counters such as %v falls when a pod ends", "metrics", m), nil)
			return
		}
	}
	if err := a.reader.Unknown(); err != nil && a.Coverage.Complete() {
		writeError(c.Writer, err, &a.Coverage)
		return
	}
	if text := a.params.choice.text; text != "" {
		filterByName(a.Result, text, func(p *query.Part) string { return p.Chunk.Pod.Namespace })
	}
	a.params.choice = choice{} // sort and limit do not apply to namespaces
	h.respond(c, a, (*renderer).namespaces)
}

// A sum is the usage of all containers of a namespace in one slot or step.
type sum struct {
	slot   int64
	has    uint32 // a bit per column
	values []uint64
}

// sums holds the sums of one namespace, by slot.
type sums struct {
	pods int
	at   map[int64]*sum
}

// add adds a container's points. If newest is not 0, all points count for that
// slot, because the newest values of different nodes can be from different
// slots.
func (x *sums) add(s *query.Series, newest int64) {
	points := s.Points()
	for i := range points {
		p := &points[i]
		slot := cmp.Or(newest, p.Slot)
		total := x.at[slot]
		if total == nil {
			total = &sum{slot: slot, values: make([]uint64, len(s.Values(p)))}
			x.at[slot] = total
		}
		total.has |= p.Has
		for column, value := range s.Values(p) {
			total.values[column] += value
		}
	}
}

// namespaces writes the body of a namespace response.
func (r *renderer) namespaces(a *response) {
	r.buf = append(r.buf, `{"namespaces":[`...)
	var newest int64
	if a.params.latest {
		newest = cmp.Or(a.Slot, a.request.To)
	}
	var namespace, pod string
	all, first := sums{at: map[int64]*sum{}}, true
	for s := range a.reader.Series() {
		if s.Container == "" {
			continue // the pod's own series would count its containers twice
		}
		if s.Namespace != namespace {
			r.sums(namespace, &all, &first)
			namespace, pod = s.Namespace, ""
		}
		if s.Pod != pod {
			all.pods++
			pod = s.Pod
		}
		all.add(s, newest)
		if r.flush(false); r.failed != nil {
			return
		}
	}
	r.sums(namespace, &all, &first)
	r.end(a)
}

// sums appends a namespace, if it has pods, and empties its sums.
func (r *renderer) sums(namespace string, all *sums, first *bool) {
	if all.pods == 0 {
		return
	}
	r.comma(first)
	r.buf = append(r.buf, `{"name":`...)
	r.name(namespace)
	r.buf = append(r.buf, `,"pods":`...)
	r.buf = strconv.AppendInt(r.buf, int64(all.pods), 10)
	r.buf = append(r.buf, `,"metrics":[`...)
	ordered := make([]*sum, 0, len(all.at))
	for _, s := range all.at {
		ordered = append(ordered, s)
	}
	slices.SortFunc(ordered, func(a, b *sum) int { return cmp.Compare(a.slot, b.slot) })
	for i, s := range ordered {
		if i > 0 {
			r.buf = append(r.buf, ',')
		}
		r.buf = r.point(r.buf, s.slot, s.has, s.values)
	}
	r.buf = append(r.buf, ']', '}')
	all.pods = 0
	clear(all.at)
}
