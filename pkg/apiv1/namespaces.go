package apiv1

import (
	"cmp"
	"context"
	"iter"
	"slices"
	"strconv"
	"strings"

	"github.com/gin-gonic/gin"

	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/columnar"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/report/sum"
)

// A NamespaceSource adds up the history of namespaces without holding that of their pods.
type NamespaceSource interface {
	// Sum calls respond once, unless it returns an error. The result is valid
	// only during that call. Errors are those of a [query.Source].
	Sum(ctx context.Context, q query.Request, respond func(*SumResult)) error
}

// A SumResult holds the totals of namespaces, sorted by name, and their coverage.
type SumResult struct {
	Totals   []*sum.Total
	Coverage coverage.Coverage
}

// namespaces serves the sums of all namespaces or of one namespace.
func (h *handler) namespaces(c *gin.Context) {
	a := h.parse(c, query.Request{Query: model.Query{Pods: true, Namespace: c.Param("namespace"), Sum: true}})
	if a == nil {
		return
	}
	q, p := &a.request, &a.params
	p.choice = choice{text: p.choice.text} // sort and limit do not apply to namespaces
	q.Metrics = model.MetricsOf(p.metrics...)
	p.metrics = q.Metrics.List()
	if h.cfg.Namespace != nil && !p.latest && h.sumOnNodes(c, a) {
		return
	}
	// Pods of one name on two nodes both use resources. But among the newest
	// values, one of them may be stale.
	q.Step, q.Agg, q.ByNode = 0, "", !p.latest
	if !h.run(c, a) {
		return
	}
	defer a.Close()
	if err := a.reader.Unknown(); err != nil && a.Coverage.WholeExceptSampleGaps() {
		writeError(c.Writer, err, &a.Coverage)
		return
	}
	var newest int64
	if p.latest {
		newest = cmp.Or(a.Slot, q.To)
	}
	h.respond(c, a, func(r *renderer, a *response) { r.namespaces(a, sum.Read(a.reader, p.metrics, newest)) })
}

// sumOnNodes serves a request from Config.Namespace. It returns false, without a
// response, if the requested namespace has no samples in the range. Only a
// select distinguishes such a namespace from an unknown one.
func (h *handler) sumOnNodes(c *gin.Context, a *response) (served bool) {
	served = true
	err := h.cfg.Namespace.Sum(c.Request.Context(), a.request, func(found *SumResult) {
		if err := a.params.checkCoverage(&found.Coverage); err != nil {
			writeError(c.Writer, err, &found.Coverage)
			return
		}
		served = len(found.Totals) > 0 || a.request.Namespace == "" || !found.Coverage.WholeExceptSampleGaps()
		if served {
			a.Result = &query.Result{Coverage: found.Coverage}
			h.respond(c, a, func(r *renderer, a *response) { r.namespaces(a, slices.Values(found.Totals)) })
		}
	})
	if err != nil {
		writeError(c.Writer, err, nil)
	}
	return served
}

// namespaces downsamples the totals, and writes the body of a namespace response.
func (r *renderer) namespaces(a *response, totals iter.Seq[*sum.Total]) {
	r.buf = append(r.buf, `{"namespaces":[`...)
	var bins columnar.Bins
	var steps columnar.Series
	first := true
	for t := range totals {
		if !strings.Contains(t.Namespace, r.choice.text) {
			continue
		}
		r.comma(&first)
		r.buf = append(r.buf, `{"name":`...)
		r.name(t.Namespace)
		r.buf = strconv.AppendInt(append(r.buf, `,"pods":`...), int64(t.Pods), 10)
		if r.step > 0 {
			bins.Reset("", r.step, r.agg, r.metrics)
			t.Downsample(&bins)
			bins.Points(&steps)
			r.points(&steps)
		} else {
			r.points(t.Slots())
		}
		r.buf = append(r.buf, '}')
		r.flush(false)
		if r.failed != nil {
			return
		}
	}
	r.end(a)
}
