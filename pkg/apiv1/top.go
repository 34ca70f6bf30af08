package apiv1

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/gin-gonic/gin"

	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/report/top"
)

// topWindow is the default window for rankings.
const topWindow = time.Hour

// A TopSource ranks items by their usage over a period.
type TopSource interface {
	// Rank calls respond once, unless it returns an error. The ranking is valid only during that call.
	// Errors are those of a [query.Source].
	Rank(ctx context.Context, q TopRequest, respond func(*top.Ranking, *coverage.Coverage)) error
}

// A TopRequest is a ranking with its filters, which are optional. Its Selection is nil: the source
// derives it from Selector.
type TopRequest struct {
	top.Request
	Namespace, Node string
	Selector        PodSelector
	Timeout         time.Duration
}

// topParameters lists the valid parameters of the top route.
var topParameters = []string{
	"window", "start", "end", "namespace", "node", "workload", "labelSelector", "q", "sort", "by", "also", "p95", "limit", "step", "agg", "exact", "partial", "timeout",
}

// top serves a ranking.
func (h *handler) top(c *gin.Context) {
	values, err := parseQuery(c)
	if err != nil {
		writeError(c.Writer, err, nil)
		return
	}
	q, p, err := parseTop(top.Level(c.Param("level")), values, h.cfg)
	switch {
	case err != nil:
	case h.cfg.Top == nil:
		err = query.Errorf(query.NotFound, "this server does not serve rankings")
	default:
		err = h.cfg.Top.Rank(c.Request.Context(), q, func(r *top.Ranking, covered *coverage.Coverage) {
			if p.accept(c, covered, nil) {
				h.writeRanking(c, q.Of, r, covered)
			}
		})
	}
	if err != nil {
		writeError(c.Writer, err, nil)
	}
}

// writeRanking encodes one item at a time.
func (h *handler) writeRanking(c *gin.Context, of top.Level, r *top.Ranking, covered *coverage.Coverage) {
	defer h.begin(c, "application/json")()
	out, separator := bufio.NewWriter(c.Writer), ""
	_, _ = out.WriteString(`{"items":[`) // out keeps its first error
	for item := range r.All() {
		if of == top.Nodes && h.cfg.Allocatable != nil {
			offered := h.cfg.Allocatable(item.Name)
			item.Allocatable = top.Allocatable{CPU: offered.CPU / 1e6, Memory: offered.Memory}
		}
		b, _ := json.Marshal(item) // cannot fail for finite numbers
		_, _ = out.WriteString(separator)
		if _, err := out.Write(b); err != nil {
			return
		}
		separator = ","
	}
	rest := withCoverage(struct {
		top.Result
		Items []top.Item `json:"items,omitempty"` // hides that of the result
	}{Result: r.Result}, covered)
	_, _ = out.WriteString("]," + string(rest[1:]))
	_ = out.Flush() // fails only if the client is gone
}

func parseTop(of top.Level, v url.Values, cfg Config) (q TopRequest, p params, err error) {
	if err := checkTop(of, v); err != nil {
		return q, p, err
	}
	q.Of, q.Namespace = of, v.Get("namespace")
	q.Sort, q.By = cmp.Or(top.Sort(v.Get("sort")), top.CPU), cmp.Or(top.Statistic(v.Get("by")), top.Last)
	q.P95OfSlots = v.Get("p95") != "means"
	if q.Also, err = parseAlso(of, v); err != nil {
		return q, p, err
	}
	all := v.Get("limit") == "0"
	if all {
		v.Del("limit")
	}
	for _, name := range []string{"namespace", "sort", "by", "also", "p95"} {
		v.Del(name)
	}
	if !v.Has("window") && (!v.Has("start") || !v.Has("end")) {
		v.Set("window", topWindow.String())
	}
	cfg.Timeout = max(cfg.Timeout, workloadTimeout)
	now := time.Now()
	if p, err = parseParams(v, cfg, now, true); err != nil {
		return q, p, err
	}
	if !all {
		q.Limit = cmp.Or(p.choice.limit, defaultLimit)
	}
	from := max(0, p.from)
	q.Period = period.Period{From: from, To: max(from, p.to) + 1}
	q.Resolution = int64(cfg.Resolution / time.Second)
	q.End = max(0, min(p.to, model.NewestSampledSlot(now, cfg.Resolution)))
	q.Text, q.Step, q.Max = p.choice.text, p.step, p.agg == model.Max
	q.Node, q.Selector, q.Timeout = p.node, p.selector, p.timeout
	if q.Step > 0 && (q.End-q.From)/q.Step > top.MaxSteps {
		err = invalidParameter("step", "the window has more than %d steps of %ds; use a longer step, or none", top.MaxSteps, q.Step)
	}
	return q, p, err
}

// parseAlso parses a list of orders, such as cpu:mean,memory:peak.
func parseAlso(of top.Level, v url.Values) (orders []top.Order, _ error) {
	if !v.Has("also") {
		return nil, nil
	}
	if of != top.Namespaces && of != top.Workloads {
		return nil, invalidParameter("also", "it is only for namespaces and workloads")
	}
	for text := range strings.SplitSeq(v.Get("also"), ",") {
		metric, statistic, _ := strings.Cut(text, ":")
		order := top.Order{Sort: top.Sort(metric), By: top.Statistic(statistic)}
		isMetric := order.Sort == top.CPU || order.Sort == top.Memory
		isStatistic := slices.Contains([]top.Statistic{top.Last, top.Mean, top.Peak, top.Change}, order.By)
		if !isMetric || !isStatistic {
			return nil, invalidParameter("also", "%.100q is not cpu or memory with a value of by, such as cpu:mean", text)
		}
		if !slices.Contains(orders, order) {
			orders = append(orders, order)
		}
	}
	return orders, nil
}

// checkTop validates what [parseParams] does not.
func checkTop(of top.Level, v url.Values) error {
	if !of.Valid() {
		return query.Errorf(query.NotFound, "%.300q is not one of nodes, namespaces, workloads, pods, containers", of)
	}
	choices := map[string][]string{"sort": {"cpu", "memory", "name"}, "by": {"last", "mean", "peak", "change"}, "agg": {"mean", "max"}, "p95": {"means", "slots"}}
	if err := checkNames(v, topParameters); err != nil {
		return err
	}
	for name, values := range v {
		switch value := values[0]; {
		case len(values) > 1:
			return query.Errorf(query.Invalid, "parameter %q is given %d times", name, len(values))
		case choices[name] != nil && !slices.Contains(choices[name], value):
			return invalidParameter(name, "%q is not one of %s", value, strings.Join(choices[name], ", "))
		case of == top.Nodes && slices.Contains([]string{"namespace", "workload", "labelSelector"}, name):
			return query.Errorf(query.Invalid, "parameter %q selects pods, so it is not for nodes", name)
		case name == "namespace" && value == "":
			return invalidParameter(name, "it is empty")
		case slices.Contains([]string{"namespace", "node", "q"}, name) && len(value) > 2*model.MaxName+1:
			return invalidParameter(name, "it is longer than any name")
		}
	}
	return nil
}
