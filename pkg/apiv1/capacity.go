package apiv1

import (
	"cmp"
	"context"
	"net/url"
	"strconv"
	"time"

	"github.com/gin-gonic/gin"

	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/report/capacity"
)

const (
	// capacitySteps is the number of steps into which the period is divided by default.
	capacitySteps = 120
	// maxLabelName is the longest name of a label in Kubernetes, with its prefix, in bytes.
	maxLabelName = 253 + 1 + 63
)

// A CapacitySource compares the requests and the usage of pods with the resources of nodes.
type CapacitySource interface {
	// Capacity returns the same errors as a [query.Source].
	Capacity(ctx context.Context, q CapacityRequest) (*Capacity, coverage.Coverage, error)
}

// A CapacityRequest selects a [Capacity]. Its filters and labels are optional.
type CapacityRequest struct {
	// Grid ends with the newest slot at the latest. If it is empty, only the fit is read.
	capacity.Grid
	// At is the time for which the fit is judged, in Unix seconds.
	At                        int64
	Namespace, Node           string
	NodeLabel, NamespaceLabel string
	Timeout                   time.Duration
}

// capacityParameters lists the valid parameters of the capacity route.
var capacityParameters = []string{"window", "start", "end", "step", "nodeLabel", "namespaceLabel", "namespace", "node", "history", "partial", "timeout"}

// capacity serves the [Capacity] of the cluster.
func (h *handler) capacity(c *gin.Context) {
	q, p, err := h.parseCapacity(c)
	if err != nil {
		writeError(c.Writer, err, nil)
		return
	}
	result, covered, err := h.cfg.Capacity.Capacity(c.Request.Context(), q)
	if p.accept(c, &covered, err) {
		writeJSON(h, c, result, &covered)
	}
}

func (h *handler) parseCapacity(c *gin.Context) (q CapacityRequest, p params, err error) {
	if h.cfg.Capacity == nil {
		return q, p, query.Errorf(query.NotFound, "agents do not serve the capacity; query an aggregator")
	}
	v, err := parseQuery(c)
	if err != nil {
		return q, p, err
	}
	if err := checkCapacity(v); err != nil {
		return q, p, err
	}
	for name, into := range map[string]*string{"namespace": &q.Namespace, "node": &q.Node, "nodeLabel": &q.NodeLabel, "namespaceLabel": &q.NamespaceLabel} {
		*into = v.Get(name)
		v.Del(name)
	}
	withHistory, err := parseBool(cmp.Or(v.Get("history"), "true"))
	if err != nil {
		return q, p, invalidParameter("history", "%v", err)
	}
	v.Del("history")
	hasBothEnds := v.Has("start") && v.Has("end")
	if !v.Has("window") && !hasBothEnds {
		v.Set("window", strconv.FormatInt(h.cfg.retention().WorkloadSeconds, 10))
	}
	v.Set("exact", "true") // The hours must not depend on the step.
	cfg, now := h.cfg, time.Now()
	cfg.Timeout = max(cfg.Timeout, workloadTimeout)
	if p, err = parseParams(v, cfg, now, false); err != nil {
		return q, p, err
	}
	q.Timeout = p.timeout
	q.At = max(0, min(p.to, now.Unix()))
	q.Grid, err = capacityGrid(&p, cfg.Resolution, now)
	if !withHistory {
		q.From = q.To
	}
	return q, p, err
}

// capacityGrid returns the sampled part of the request's period, with its step or else a default.
func capacityGrid(p *params, resolution time.Duration, now time.Time) (capacity.Grid, error) {
	slot := int64(resolution / time.Second)
	if p.from > now.Unix() {
		return capacity.Grid{}, invalidParameter("start", "the period is in the future")
	}
	from := max(0, p.from)
	to := min(p.to, now.Unix(), model.NewestSampledSlot(now, resolution)+slot)
	g := capacity.Grid{Period: period.Period{From: from, To: max(from, to)}, Step: p.step}
	if g.Step == 0 {
		g.Step = (max(0, to-from-1)/(capacitySteps*slot) + 1) * slot
	}
	if g.Len() > capacity.MaxSteps {
		return g, invalidParameter("step", "the window has more than %d steps of %ds; use a longer step, or none", capacity.MaxSteps, g.Step)
	}
	return g, nil
}

// checkCapacity validates what [parseParams] does not.
func checkCapacity(v url.Values) error {
	if err := checkNames(v, capacityParameters); err != nil {
		return err
	}
	for name, values := range v {
		switch {
		case len(values) > 1:
			return query.Errorf(query.Invalid, "parameter %q is given %d times", name, len(values))
		case values[0] == "":
			return invalidParameter(name, "it is empty")
		case len(values[0]) > maxLabelName:
			return invalidParameter(name, "it is longer than any name")
		}
	}
	if v.Has("namespace") && v.Has("nodeLabel") {
		return invalidParameter("nodeLabel", "the result for a namespace has no nodes")
	}
	return nil
}
