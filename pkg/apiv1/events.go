package apiv1

import (
	"cmp"
	"context"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/gin-gonic/gin"

	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/report/events"
)

// eventWindow is the default window for events.
const eventWindow = time.Hour

// An EventSource lists what happened. It returns the same errors as a [query.Source].
type EventSource interface {
	Select(ctx context.Context, q EventRequest) (events.List, coverage.Coverage, error)
}

// An EventRequest selects events. Namespace, Pod, Node and Name are optional, and a pod or a workload
// needs its namespace.
type EventRequest struct {
	events.Request
	Namespace, Pod, Node string
	// Name is that of an object of any kind.
	Name    string
	Timeout time.Duration
}

// eventParameters lists the valid parameters of the event routes.
var eventParameters = []string{"window", "start", "end", "workload", "pod", "name", "node", "type", "limit", "partial", "timeout"}

// events serves the events of the cluster or of a namespace.
func (h *handler) events(c *gin.Context) {
	if h.cfg.Event == nil {
		writeError(c.Writer, query.Errorf(query.NotFound, "agents do not serve events; query an aggregator"), nil)
		return
	}
	values, err := parseQuery(c)
	if err != nil {
		writeError(c.Writer, err, nil)
		return
	}
	q, p, err := parseEvents(c.Param("namespace"), values, h.cfg)
	if err != nil {
		writeError(c.Writer, err, nil)
		return
	}
	list, covered, err := h.cfg.Event.Select(c.Request.Context(), q)
	if !p.accept(c, &covered, err) {
		return
	}
	if list.Events == nil {
		list.Events = []events.Event{}
	}
	writeJSON(h, c, list, &covered)
}

func parseEvents(namespace string, v url.Values, cfg Config) (q EventRequest, p params, err error) {
	q.Namespace = namespace
	if err := checkNames(v, eventParameters); err != nil {
		return q, p, err
	}
	for name, values := range v {
		switch {
		case len(values) > 1:
			return q, p, query.Errorf(query.Invalid, "parameter %q is given %d times", name, len(values))
		case values[0] == "":
			return q, p, invalidParameter(name, "it is empty")
		case (name == "pod" || name == "workload") && namespace == "":
			return q, p, query.Errorf(query.Invalid, "parameter %q needs a namespace: /api/v1/event/NAMESPACE", name)
		}
	}
	for name := range strings.FieldsFuncSeq(v.Get("type"), func(r rune) bool { return r == ',' }) {
		q.Types = append(q.Types, events.Type(name))
		if !slices.Contains(events.Types, events.Type(name)) {
			return q, p, invalidParameter("type", "%q is not one of %s", name, events.Types)
		}
	}
	if v.Has("pod") && v.Has("name") {
		return q, p, query.Errorf(query.Invalid, "parameter %q cannot be combined with %q", "name", "pod")
	}
	q.Pod, q.Name = v.Get("pod"), v.Get("name")
	v.Del("name")
	v.Del("type")
	v.Del("pod")
	if !v.Has("window") && (!v.Has("start") || !v.Has("end")) {
		v.Set("window", eventWindow.String())
	}
	p, err = parseParams(v, cfg, time.Now(), true)
	q.Period, q.Node, q.Timeout = period.Period{From: p.from, To: p.to + 1}, p.node, p.timeout
	q.Workload, q.Limit = p.selector.Workload, cmp.Or(p.choice.limit, defaultLimit)
	return q, p, err
}
