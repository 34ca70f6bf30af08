package apiv1

import (
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/gin-gonic/gin"

	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query"
)

// A Config configures the handler that [New] returns.
type Config struct {
	// Resolution is the sampling interval. Steps must be multiples of it.
	Resolution time.Duration
	// Timeout is the default of the timeout parameter.
	Timeout time.Duration
	// Allocatable, if not nil, returns the resources that a node offers to
	// pods. They may change within a slot without changing the ETag.
	Allocatable func(node string) model.Resources
	// Retention returns the first two fields of a [Retention]. If it is nil, the retention is a day.
	Retention func() (length time.Duration, oldest int64)
	// HistoryStart returns the time before which there is no data, in Unix seconds. If it is nil, that is the oldest sample of Retention.
	HistoryStart func() int64

	// The remaining fields have the names of their routes, and may be nil. An agent sets only Top. An aggregator sets each
	// to the Source of the package with that name in aggregator/report.

	Capacity CapacitySource
	Event    EventSource
	Growth   GrowthSource
	Health   HealthSource
	// Namespace serves the history of namespaces. Without it, the handler
	// adds up the pods of the source, which suits a single node.
	Namespace NamespaceSource
	// Pod selects pods by label and by workload, and adds its state to a
	// single pod. The state does not affect the ETag.
	Pod      PodSource
	Problem  ProblemSource
	Top      TopSource
	Volume   VolumeSource
	Workload WorkloadSource
}

// New returns the handler of /api/v1. It responds to other paths with 404 and
// to other methods with 405, both in the API's error format. Responses are
// compressed if the client accepts that.
func New(cfg Config, source query.Source) http.Handler {
	h := &handler{cfg: cfg, source: source}
	gin.SetMode(gin.ReleaseMode)
	e := gin.New()
	e.HandleMethodNotAllowed = true
	e.RedirectTrailingSlash = false
	e.UseRawPath = true // an escaped slash is part of a name, not a separator
	for path, serve := range h.routes() {
		e.GET(path, serve)
		e.GET(path+"/", serve) // A redirect would not pass the API server's proxy.
	}
	e.NoRoute(func(c *gin.Context) {
		writeError(c.Writer, NoSuchPath(c.Request.URL.Path, "try /api/v1/node or /api/v1/pod"), nil)
	})
	e.NoMethod(func(c *gin.Context) {
		c.Header("Allow", "GET, HEAD")
		writeError(c.Writer, query.Errorf(notAllowed, "%s is not supported, only GET and HEAD", c.Request.Method), nil)
	})
	return Compressed(e)
}

type handler struct {
	cfg         Config
	source      query.Source
	compressing CompressionLimit
}

// Routes returns the sorted paths that [New] serves. A segment such as :node is a parameter.
func Routes() []string { return slices.Sorted(maps.Keys(new(handler).routes())) }

func (h *handler) routes() map[string]gin.HandlerFunc {
	return map[string]gin.HandlerFunc{
		"/api/v1/capacity":                        h.capacity,
		"/api/v1/event":                           h.events,
		"/api/v1/event/:namespace":                h.events,
		"/api/v1/growth":                          h.growth,
		"/api/v1/health":                          h.health,
		"/api/v1/health/:namespace":               h.health,
		"/api/v1/node":                            h.nodes,
		"/api/v1/node/:node":                      h.nodes,
		"/api/v1/namespace":                       h.namespaces,
		"/api/v1/namespace/:namespace":            h.namespaces,
		"/api/v1/pod":                             h.pods,
		"/api/v1/pod/:namespace":                  h.pods,
		"/api/v1/pod/:namespace/:pod":             h.pods,
		"/api/v1/pod/:namespace/:pod/:container":  h.pods,
		"/api/v1/top/:level":                      h.top,
		"/api/v1/problem":                         h.problems,
		"/api/v1/problem/:namespace":              h.problems,
		"/api/v1/retention":                       h.retention,
		"/api/v1/volume":                          h.volumes,
		"/api/v1/volume/:namespace":               h.volumes,
		"/api/v1/workload":                        h.workloads,
		"/api/v1/workload/:namespace":             h.workloads,
		"/api/v1/workload/:namespace/:kind/:name": h.workloads,
	}
}

// nodes serves all nodes or one node.
func (h *handler) nodes(c *gin.Context) {
	if a := h.parse(c, query.Request{Node: c.Param("node")}); a != nil && h.run(c, a) {
		defer a.Close()
		h.respond(c, a, (*renderer).nodes)
	}
}

// pods serves all pods, a namespace's pods, one pod or one container.
func (h *handler) pods(c *gin.Context) {
	a := h.parse(c, query.Request{Query: model.Query{
		Pods: true, Namespace: c.Param("namespace"), Pod: c.Param("pod"), Container: c.Param("container"),
	}})
	if a == nil {
		return
	}
	if err := h.selectPods(c.Request.Context(), a); err != nil {
		writeError(c.Writer, err, nil)
		return
	}
	if !h.run(c, a) {
		return
	}
	defer a.Close()
	h.readState(c.Request.Context(), a)
	mayBeEmpty := a.selection != nil || a.hasState() || !a.params.choice.isFirstPage()
	if err := a.reader.Unknown(); err != nil && a.Coverage.WholeExceptSampleGaps() && !mayBeEmpty {
		writeError(c.Writer, err, &a.Coverage)
		return
	}
	h.respond(c, a, (*renderer).pods)
}

// A response holds a query's result and the state needed to render it.
type response struct {
	*query.Result
	request query.Request
	params  params
	reader  *query.Reader
	page    pageSummary // set if the request has a limit
	// selection is set if the request has a selector.
	selection *selection
	// state is that of a single pod. stateErr is why it may be missing or outdated.
	state    *PodState
	stateErr error
}

// parse completes q from the parameters, and returns a response without a
// result. On failure it writes an error response and returns nil.
func (h *handler) parse(c *gin.Context, q query.Request) *response {
	values, err := parseQuery(c)
	var p params
	if err == nil {
		p, err = parseSeries(values, h.cfg, &q)
	}
	if err != nil {
		writeError(c.Writer, err, nil)
		return nil
	}
	q.Sum = q.Sum || p.sum
	q.From, q.To, q.Timeout = p.from, p.to, p.timeout
	if p.latest {
		q.Newest(h.cfg.Resolution)
	}
	q.Metrics = model.MetricsOf(p.metrics...)
	if by := p.choice.sort; by != model.Measured {
		q.Metrics |= model.MetricsOf(by)
	}
	if p.step > 0 {
		q.Step, q.Agg = p.step, p.agg
	}
	if q.Pods {
		q.Node = p.node
		q.NoOwn = !p.explicit && !q.Sum
	}
	return &response{request: q, params: p}
}

// run queries the source. On failure it writes an error response and returns
// false.
func (h *handler) run(c *gin.Context, a *response) bool {
	if err := h.fetchPage(c.Request.Context(), a); err != nil {
		writeError(c.Writer, err, nil)
		return false
	}
	a.reader = query.NewReader(a.request, a.Result, a.params.metrics)
	if a.params.partial > 0 {
		a.reader.Verify()
		if err := a.params.checkCoverage(&a.Coverage); err != nil {
			a.Close()
			writeError(c.Writer, err, &a.Coverage)
			return false
		}
	}
	return true
}

// respond sends a response, or 304 if the client's copy is current.
func (h *handler) respond(c *gin.Context, a *response, render func(*renderer, *response)) {
	if writeHeader(c, a.Result) {
		defer h.compressing.Enter(c.Writer.Header(), c.Request)()
		if a.params.choice.limit > 0 {
			a.page = a.params.choice.choose(a.request, a.Result, a.params.metrics)
		}
		r := newRenderer(a.params, c.Writer)
		r.allocatable = h.cfg.Allocatable
		render(r, a)
	}
}

// writeHeader sends the header of a successful response. It returns false if
// the status is 304, which has no body.
func writeHeader(c *gin.Context, a *query.Result) bool {
	if a.Tag == "" || !a.Coverage.WholeExceptSampleGaps() {
		// An incomplete result is not cacheable: more nodes may turn out to be
		// unreadable during rendering.
		c.Header("Cache-Control", "no-store")
	} else {
		tag := `"` + a.Tag + `"`
		c.Header("Cache-Control", "no-cache") // cacheable, but must be revalidated
		c.Header("ETag", "W/"+tag)
		if hasTag(c.Request.Header, tag) {
			c.Status(http.StatusNotModified)
			return false
		}
	}
	c.Header("Content-Type", "application/json")
	c.Status(http.StatusOK)
	return true
}

// hasTag reports whether If-None-Match lists tag, weak or strong (RFC 9110,
// 13.1.2).
func hasTag(h http.Header, tag string) bool {
	for _, list := range h.Values("If-None-Match") {
		for had := range strings.SplitSeq(list, ",") {
			had = strings.TrimSpace(had)
			if had == "*" || strings.TrimPrefix(had, "W/") == tag {
				return true
			}
		}
	}
	return false
}
