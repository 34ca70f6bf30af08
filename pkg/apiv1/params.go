package apiv1

import (
	"cmp"
	"math"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/gin-gonic/gin"

	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/state"
	"github.com/rollcall-metrics/rollcall/pkg/timetext"
)

const (
	// defaultWindow is the default of the window parameter.
	defaultWindow = 15 * time.Minute
	// maxTimeout is the maximum of the timeout parameter.
	maxTimeout = query.LongTimeout
	// maxSteps limits the steps of a response. It allows a week at 15 s. The
	// limit is needed because steps are inserted one by one, in any order.
	maxSteps = 50_000
	// maxSelector limits a label selector, which is sent to every node, in bytes.
	maxSelector = 4096
)

// params holds a request's parsed parameters.
type params struct {
	from, to int64 // Unix seconds, both included
	latest   bool  // only the newest point, whatever its time
	step     int64 // seconds; 0: every slot
	agg      model.Aggregate
	exact    bool // steps are cut to the range, and means have their counts
	sum      bool // one series per pod instead of its containers
	metrics  []model.Metric
	explicit bool // the request names the metrics
	node     string
	choice   choice
	selector PodSelector
	// unsampled also lists a single pod, or its containers, if they have a state but no samples.
	unsampled bool
	// container is the container that the path names, if any.
	container string
	// partial is the share of the expected nodes that must respond; deny is 1.
	partial float64
	// historyStart is [Config.historyStart]. It is set only with partial.
	historyStart func() int64
	timeout      time.Duration
	// request identifies a list across its pages.
	request [8]byte
	// wantsPages is set for a list with limit or continue. With only q, total stays exact.
	wantsPages bool
}

// seriesParameters are the parameters of the routes that return series. The last five are for pods.
var seriesParameters = []string{
	"window", "start", "end", "step", "agg", "exact", "latest", "metrics", "sort", "limit", "continue", "q", "partial", "timeout",
	"node", "sum", "unsampled", "labelSelector", "workload",
}

// parseSeries parses the parameters of the node, pod and namespace routes. q holds the names in the path, and has Sum
// set for namespaces.
func parseSeries(v url.Values, cfg Config, q *query.Request) (params, error) {
	if err := checkNames(v, seriesParameters); err != nil {
		return params{}, err
	}
	p, err := parseParams(v, cfg, time.Now(), q.Pods)
	if err != nil {
		return p, err
	}
	if p.selector != (PodSelector{}) && (!q.Pods || q.Sum) {
		return p, query.Errorf(query.Invalid, "the parameters %q and %q are for /api/v1/pod", "labelSelector", "workload")
	}
	p.container = q.Container
	if q.Sum || p.sum {
		if err := p.checkSum(); err != nil {
			return p, err
		}
	}
	isList := q.Node == "" && q.Pod == "" && !q.Sum
	if isList {
		p.request = hashRequest(q, v)
		p.wantsPages = v.Has("limit") || v.Get("continue") != ""
		p.pinValues(cfg.Resolution)
	}
	if v.Has("continue") && !isList {
		return p, invalidParameter("continue", "only the lists of nodes and pods have pages")
	}
	if token := v.Get("continue"); token != "" {
		err = p.resume(token)
	}
	return p, err
}

// parseParams parses a request's parameters, whose names the caller has checked. pods is true for the routes that
// select pods. Errors have the code Invalid and name the parameter.
func parseParams(v url.Values, cfg Config, now time.Time, pods bool) (params, error) {
	p := params{agg: model.Mean, metrics: []model.Metric{model.CPU, model.WorkingSet}, timeout: cfg.Timeout}
	for name, values := range v {
		if len(values) > 1 {
			return p, query.Errorf(query.Invalid, "parameter %q is given %d times", name, len(values))
		}
		var err error
		switch value := values[0]; name {
		case "step":
			p.step, err = parseStep(value, cfg.Resolution)
		case "agg":
			p.agg, err = model.ParseAggregate(value)
		case "latest":
			p.latest, err = parseBool(value)
		case "exact":
			p.exact, err = parseBool(value)
		case "sum":
			p.sum, err = parseBool(value)
			if p.sum && !pods {
				err = query.Errorf(query.Invalid, "it is for pods")
			}
		case "metrics":
			p.explicit = true
			p.metrics, err = parseMetrics(value)
		case "sort":
			p.choice.sort, err = model.ParseMetric(value)
			switch p.choice.sort {
			case model.CPU, model.WorkingSet:
			default:
				err = query.Errorf(query.Invalid, "%q is neither cpu nor memory", value)
			}
		case "limit":
			p.choice.limit, err = strconv.Atoi(value)
			if err != nil || p.choice.limit < 1 || p.choice.limit > maxLimit {
				err = query.Errorf(query.Invalid, "%q is not a number from 1 to %d", value, maxLimit)
			}
		case "q":
			p.choice.text = value
		case "labelSelector":
			p.selector.Labels = value
			if len(value) > maxSelector {
				err = query.Errorf(query.Invalid, "it is longer than %d bytes", maxSelector)
			}
		case "unsampled":
			p.unsampled, err = parseBool(value)
			if !pods {
				err = query.Errorf(query.Invalid, "it is for pods")
			}
		case "workload":
			p.selector.Workload, err = parseOwner(value)
		case "partial":
			p.partial, err = parsePartial(value)
			p.historyStart = cfg.historyStart
		case "timeout":
			p.timeout, err = parseDuration(value)
			if err == nil && p.timeout > maxTimeout {
				err = query.Errorf(query.Invalid, "%v is longer than %v", p.timeout, maxTimeout)
			}
		case "node":
			if !pods {
				return p, query.Errorf(query.Invalid, "parameter %q is for pods; the node is part of the path: /api/v1/node/%s", name, value)
			}
			p.node = value
			if value == "" {
				err = query.Errorf(query.Invalid, "it is empty")
			}
		}
		if err != nil {
			return p, invalidParameter(name, "%v", err)
		}
	}
	if p.choice != (choice{}) {
		p.choice.limit = cmp.Or(p.choice.limit, defaultLimit)
	}
	if p.latest {
		return p, p.rejectTime(v)
	}
	if err := p.parseTime(v, now); err != nil {
		return p, err
	}
	if p.isLong() && !v.Has("timeout") {
		p.timeout = max(p.timeout, query.LongTimeout)
	}
	return p, nil
}

// isLong reports whether the request is a long query; see [query.IsLong].
func (p *params) isLong() bool { return query.IsLong(period.Period{From: p.from, To: p.to}) }

// checkSum returns an error if the parameters do not allow a sum over containers.
func (p *params) checkSum() error {
	if p.container != "" {
		return query.Errorf(query.Invalid, "parameter %q is for pods, not for one container", "sum")
	}
	if i := slices.IndexFunc(p.metrics, model.Metric.Counter); i >= 0 {
		return invalidParameter("metrics", "the sum of counters such as %v falls when a pod ends", p.metrics[i])
	}
	return nil
}

// rejectTime returns an error for the time parameters, which conflict with
// latest=true.
func (p *params) rejectTime(v url.Values) error {
	for _, name := range []string{"window", "start", "end", "step", "agg"} {
		if v.Has(name) {
			return invalidParameter(name, "there is only one point with latest=true")
		}
	}
	return nil
}

// parseTime parses window, start and end.
func (p *params) parseTime(v url.Values, now time.Time) error {
	window := defaultWindow
	var err error
	if v.Has("window") {
		if v.Has("start") && v.Has("end") {
			return invalidParameter("window", "cannot be combined with both start and end")
		}
		if window, err = parseDuration(v.Get("window")); err != nil {
			return invalidParameter("window", "%v", err)
		}
	}
	start, end, err := parseEnds(v, window, now.UTC())
	if err != nil {
		return err
	}
	if start.After(end) {
		return invalidParameter("start", "%s is after the end, %s", start.UTC().Format(time.RFC3339), end.UTC().Format(time.RFC3339))
	}
	p.from, p.to = start.Unix(), end.Unix()
	if start.Nanosecond() > 0 {
		p.from++ // the first whole second that is not before start
	}
	if p.step > 0 {
		if !p.exact { // a partial first step would change with the time of the request
			p.from = (&model.Query{From: p.from, Step: p.step}).FirstStep()
		}
		if (p.to-p.from)/p.step > maxSteps {
			return invalidParameter("step", "the window has more than %d steps of %ds; use a longer step, or none", maxSteps, p.step)
		}
	}
	return nil
}

// parseEnds parses start and end. An absent one follows from the window, or from now.
func parseEnds(v url.Values, window time.Duration, now time.Time) (start, end time.Time, err error) {
	var startErr, endErr error
	switch {
	case v.Has("start") && v.Has("end"):
		start, end, startErr, endErr = timetext.ParseRange(v.Get("start"), v.Get("end"), now)
	case v.Has("start"):
		start, startErr = timetext.ParseTime(v.Get("start"), now)
		end = now
		if v.Has("window") {
			end = start.Add(window)
		}
	case v.Has("end"):
		end, endErr = timetext.ParseTime(v.Get("end"), now)
		start = end.Add(-window)
	default:
		start, end = now.Add(-window), now
	}
	if endErr != nil {
		err = invalidParameter("end", "%v", endErr)
	} else if startErr != nil {
		err = invalidParameter("start", "%v", startErr)
	}
	return start, end, err
}

// parseOwner parses the kind and name of a workload, such as Deployment/cart.
func parseOwner(s string) (state.Owner, error) {
	kind, name, _ := strings.Cut(s, "/")
	if kind == "" || name == "" || strings.Contains(name, "/") || max(len(kind), len(name)) > model.MaxName {
		return state.Owner{}, query.Errorf(query.Invalid, "%.300q is not a kind and a name such as Deployment/cart", s)
	}
	return state.Owner{Kind: state.Kind(kind), Name: name}, nil
}

func parseBool(s string) (bool, error) {
	if s != "true" && s != "false" {
		return false, query.Errorf(query.Invalid, "%q is neither true nor false", s)
	}
	return s == "true", nil
}

// parseDuration parses a positive duration, such as "15m", or a number of
// seconds.
func parseDuration(s string) (time.Duration, error) {
	d, err := timetext.ParseSeconds(s)
	if err == nil && d <= 0 {
		err = query.Errorf(query.Invalid, "%q is not a positive duration such as 90s, 15m or 1d", s)
	}
	return d, err
}

func parseStep(s string, resolution time.Duration) (int64, error) {
	d, err := parseDuration(s)
	if err != nil {
		return 0, err
	}
	if d%resolution != 0 {
		return 0, query.Errorf(query.Invalid, "%v is not a multiple of the resolution, %v", d, resolution)
	}
	if d > math.MaxInt32*time.Second {
		return 0, query.Errorf(query.Invalid, "%v is longer than any history", d)
	}
	return int64(d / time.Second), nil
}

func parseMetrics(s string) ([]model.Metric, error) {
	var metrics []model.Metric
	for name := range strings.SplitSeq(s, ",") {
		m, err := model.ParseMetric(name)
		if err != nil {
			return nil, err
		}
		if slices.Contains(metrics, m) {
			return nil, query.Errorf(query.Invalid, "%s is given twice", name)
		}
		metrics = append(metrics, m)
	}
	return metrics, nil
}

// parseQuery parses the query string strictly. URL.Query drops malformed
// parameters, which would silently change the result.
func parseQuery(c *gin.Context) (url.Values, error) {
	v, err := url.ParseQuery(c.Request.URL.RawQuery)
	if err != nil {
		return nil, query.Errorf(query.Invalid, "query string: %v", err)
	}
	return v, nil
}
