package apiv1

import (
	"encoding/json"
	"fmt"
	"io"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/columnar"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

// flushAt is the buffer size at which JSON is written, in bytes: a few packets.
const flushAt = 32 << 10

// A renderer streams the JSON of a response. A write fails if the client has
// disconnected. The renderer then stops, and net/http closes the connection.
type renderer struct {
	params
	w      io.Writer
	buf    []byte
	keys   []string // the JSON key of each metric, with its comma and colon
	failed error
	// allocatable is Config.Allocatable.
	allocatable func(node string) model.Resources
	// containers holds the states of a single pod's containers that have not
	// been written yet.
	containers []Container
}

func newRenderer(p params, w io.Writer) *renderer {
	r := &renderer{params: p, w: w}
	for _, m := range p.metrics {
		r.keys = append(r.keys, `,"`+m.String()+`":`)
	}
	return r
}

// flush writes the buffer if it has reached flushAt or if force is set.
func (r *renderer) flush(force bool) {
	if r.failed != nil || (!force && len(r.buf) < flushAt) {
		return
	}
	_, r.failed = r.w.Write(r.buf)
	r.buf = r.buf[:0]
}

// nodes writes the body of a node response.
func (r *renderer) nodes(a *response) {
	r.buf = append(r.buf, `{"nodes":[`...)
	first := true
	for s := range a.reader.Series() {
		r.comma(&first)
		r.buf = append(r.buf, `{"name":`...)
		r.name(s.Node)
		if r.allocatable != nil {
			if of := r.allocatable(s.Node); of != (model.Resources{}) {
				r.buf = fmt.Appendf(r.buf, `,"allocatable":{"cpu":%d,"memory":%d}`, ToAPIUnit(model.CPU, of.CPU), of.Memory)
			}
		}
		r.points(s.Series)
		r.buf = append(r.buf, '}')
		r.flush(false)
		if r.failed != nil {
			return
		}
	}
	r.end(a)
}

// pods writes the body of a pod response.
func (r *renderer) pods(a *response) {
	r.buf = append(r.buf, `{"pods":[`...)
	var pod query.Series // the first series of the current pod
	open, first := false, true
	r.containers = a.containers()
	for s := range a.reader.Series() {
		if !open || s.Pod != pod.Pod || s.Namespace != pod.Namespace {
			if open {
				r.buf = append(r.buf, ']', '}', ',')
			}
			r.begin(s, a)
			open, first, pod = true, true, *s
		}
		if s.Container != "" {
			for len(r.containers) > 0 && r.containers[0].Name < s.Container {
				r.writeUnsampled(&first)
			}
			r.comma(&first)
			r.container(s.Container)
			r.starts(s, a)
			r.points(s.Series)
			r.buf = append(r.buf, '}')
		}
		r.flush(false)
		if r.failed != nil {
			return
		}
	}
	if q := &a.request; !open && a.hasState() && strings.Contains(q.Namespace+"/"+q.Pod, r.choice.text) {
		r.begin(&query.Series{Entity: query.Entity{Node: a.state.Node, Namespace: q.Namespace, Pod: q.Pod}, Series: new(columnar.Series)}, a)
		open, a.page.total = true, 1
	}
	if open {
		for len(r.containers) > 0 {
			r.writeUnsampled(&first)
		}
		r.buf = append(r.buf, ']', '}')
	}
	r.end(a)
}

// writeUnsampled writes the next container that has a state but no points, if the request asks for those.
func (r *renderer) writeUnsampled(first *bool) {
	if !r.unsampled {
		r.containers = r.containers[1:]
		return
	}
	r.comma(first)
	r.container(r.containers[0].Name)
	r.buf = append(r.buf, `,"metrics":[]}`...)
}

// container opens a container's object and appends its fields, except the
// points.
func (r *renderer) container(name string) {
	if len(r.containers) > 0 && r.containers[0].Name == name {
		b, _ := json.Marshal(r.containers[0]) // cannot fail for this type
		r.buf, r.containers = append(r.buf, b[:len(b)-1]...), r.containers[1:]
		return
	}
	r.buf = append(r.buf, `{"name":`...)
	r.name(name)
}

// starts appends the start times that occur in a container's points. For a
// single pod it appends all of them. Otherwise it appends only those in the
// queried range, because thousands of containers started long before.
func (r *renderer) starts(s *query.Series, a *response) {
	last := a.request.From - 1
	if a.request.Pod != "" {
		last = 0 // a start of 0 is unknown
	}
	separator := `,"starts":[`
	for i := range s.Points() {
		if start := s.Points()[i].Start(); start > last {
			r.buf = strconv.AppendInt(append(r.buf, separator...), start, 10)
			last, separator = start, ","
		}
	}
	if separator == "," {
		r.buf = append(r.buf, ']')
	}
}

// begin opens a pod's object. s is the pod's first series.
func (r *renderer) begin(s *query.Series, a *response) {
	r.buf = append(r.buf, `{"namespace":`...)
	r.name(s.Namespace)
	r.buf = append(r.buf, `,"name":`...)
	r.name(s.Pod)
	r.buf = append(r.buf, `,"node":`...)
	r.name(s.Node)
	if a.state != nil {
		if b, _ := json.Marshal(a.state); len(b) > len("{}") { // cannot fail for this type
			r.buf = append(append(r.buf, ','), b[1:len(b)-1]...)
		}
	}
	if r.sum || r.explicit && a.params.container == "" {
		// Some metrics exist only for the pod itself: network and ephemeral
		// storage.
		if s.Container == "" {
			r.points(s.Series)
		} else {
			r.buf = append(r.buf, `,"metrics":[]`...)
		}
	}
	r.buf = append(r.buf, `,"containers":[`...)
}

// end closes the list and adds the coverage, which is final only now.
func (r *renderer) end(a *response) {
	r.buf = append(r.buf, ']')
	if c := &a.params.choice; c.limit > 0 && c.isFirstPage() {
		r.buf = append(r.buf, `,"total":`...)
		r.buf = strconv.AppendInt(r.buf, int64(a.page.total), 10)
		if a.page.isEstimate {
			r.buf = append(r.buf, `,"totalIsEstimate":true`...)
		}
	}
	if a.page.end != (item{}) {
		r.buf = coverage.AppendString(append(r.buf, `,"continue":`...), a.nextToken())
	}
	if a.stateErr != nil {
		r.buf = coverage.AppendString(append(r.buf, `,"stateError":`...), a.stateErr.Error())
	}
	r.buf = append(r.buf, `,"coverage":`...)
	r.buf = a.Coverage.AppendJSON(r.buf)
	r.buf = append(r.buf, '}', '\n')
	r.flush(true)
}

func (r *renderer) comma(first *bool) {
	if !*first {
		r.buf = append(r.buf, ',')
	}
	*first = false
}

// name appends a name as a JSON string. The fast path covers Kubernetes names,
// which need no escaping.
func (r *renderer) name(s string) {
	for i := range len(s) {
		if c := s[i]; c <= '"' || c >= utf8.RuneSelf || c == '\\' {
			r.buf = coverage.AppendString(r.buf, s)
			return
		}
	}
	r.buf = append(append(append(r.buf, '"'), s...), '"')
}

// points appends a series' points as the member "metrics".
func (r *renderer) points(s *columnar.Series) {
	points := s.Points()
	b := append(r.buf, `,"metrics":[`...)
	for i := range points {
		p := &points[i]
		if i > 0 {
			b = append(b, ',')
		}
		b = r.point(b, s, p)
		if len(b) >= flushAt {
			r.buf = b
			r.flush(false)
			if r.failed != nil {
				return
			}
			b = r.buf
		}
	}
	r.buf = append(b, ']')
}

// point appends the present columns of a slot or step.
func (r *renderer) point(b []byte, s *columnar.Series, p *columnar.Point) []byte {
	b = strconv.AppendInt(append(b, `{"timestamp":`...), p.Slot, 10)
	for col, v := range s.Values(p) {
		if p.Has&(1<<col) == 0 {
			continue
		}
		b = append(b, r.keys[col]...)
		b = strconv.AppendUint(b, ToAPIUnit(r.metrics[col], v), 10)
		if r.exact && r.step > 0 && s.Counts(p)[col] > 0 {
			b = append(b, strings.TrimSuffix(r.keys[col], `":`)...)
			b = strconv.AppendUint(append(b, `Count":`...), s.Counts(p)[col], 10)
		}
	}
	return append(b, '}')
}

// ToAPIUnit converts a stored value to the unit of the HTTP API, rounding half up.
func ToAPIUnit(m model.Metric, v uint64) uint64 {
	d := m.Describe()
	if d.Unit.PerBase == d.APIUnit.PerBase {
		return v
	}
	per := d.Unit.PerBase / d.APIUnit.PerBase
	q := v / per
	if v%per >= per/2 {
		q++
	}
	return q
}
