package truth

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"strings"

	prommodel "github.com/prometheus/common/model"
)

// An expression is a random query in several forms, which must all have the same result.
type expression struct {
	forms []string
	// reference is the form for Prometheus' engine, and name is the metric that it selects.
	reference, name string
	namespace       string
	window, offset  int64 // seconds
}

// selector returns a selector for all entities of a metric's kind in a namespace, or in all.
func selector(name, namespace string) string {
	matchers := map[string]string{"node": `node!=""`, "pod": `pod!=""`, "container": `container!=""`}[families[name].kind]
	if namespace != "" {
		matchers += fmt.Sprintf(",namespace=%q", namespace)
	}
	return name + "{" + matchers + "}"
}

// metric returns the name of a metric that is sampled in every slot, and a namespace for it.
func (j *Judge) metric() (name, namespace string) {
	kind := pick(j.Rand, "container", "container", "pod", "node")
	if kind != "node" {
		namespace = j.namespace()
	}
	return kind + pick(j.Rand, "_cpu_usage_seconds_total", "_memory_working_set_bytes"), namespace
}

func (j *Judge) expression() (e expression) {
	e.name, e.namespace = j.metric()
	series := selector(e.name, e.namespace)
	if e.name == "container_cpu_usage_seconds_total" && !j.Store && j.Rand.IntN(4) == 0 {
		// The rule of kube-prometheus joins the rate with a series that ends with the pod.
		e.window, e.reference = 300, fmt.Sprintf("sum by (namespace, pod) (irate(%s[5m]) and %[1]s)", series)
		e.forms = []string{"sum by (namespace, pod) (node_namespace_pod_container:" + strings.Replace(series, "{", ":sum_irate{", 1) + ")"}
		return e
	}
	function, gauge := pick(j.Rand, "rate", "irate", "increase"), !strings.HasSuffix(e.name, "_total")
	if gauge {
		function = pick(j.Rand, "", "", "", "avg_over_time", "max_over_time", "count_over_time")
	}
	if function != "" {
		e.window = pick[int64](j.Rand, 60, 77, 120, 300)
		series += fmt.Sprintf("[%ds]", e.window)
	}
	if e.offset = pick[int64](j.Rand, 0, 0, 0, 50); e.offset > 0 {
		series += fmt.Sprintf(" offset %ds", e.offset)
	}
	outer := pick(j.Rand, "sum", "sum", "avg", "min", "max", "count") + pick(j.Rand, "", " by (namespace)", " by (node)", " by (namespace, pod)") + " (%s)"
	switch n := j.Rand.IntN(6); {
	case n == 0:
		outer = "%s"
	case n == 1 && gauge && function == "": // other values may be equal, and then the choice is arbitrary
		outer = "topk(3, sum by (node, namespace, pod) (%s))"
	}
	inner := function + "(" + series + ")"
	if function == "" {
		inner = series
	}
	// Nodes do not compute the aggregation of a product, so the second form pulls the series: raw
	// samples if the steps are short, and otherwise a value per step.
	e.reference = fmt.Sprintf(outer, inner)
	e.forms = []string{e.reference, fmt.Sprintf(outer, inner+" * 1")}
	return e
}

// PromQL checks an instant or a range query, both pushed down and pulled. Under /strict, it must
// fail if and only if it otherwise has a warning. An instant query need not fail for lost history.
func (j *Judge) PromQL(ctx context.Context) error {
	e := j.expression()
	from, to := j.period()
	// Steps that recur, with aligned bounds, are served from the result cache.
	step := pick(j.Rand, 15, 60, 60, 7+j.Rand.Int64N(200))
	switch j.Rand.IntN(3) {
	case 0:
		from = to
	case 1:
		from -= from % step
	}
	var errs []error
	for _, form := range e.forms {
		err := j.checkQuery(ctx, queryPath(form, from, to, step), question{
			namespace: e.namespace, times: steps(from-e.offset, to-e.offset, step), window: e.window, end: to, tolerance: exact,
			truth: func(h *History) (Values, error) {
				return h.series(e.name, j.Store).Query(ctx, e.reference, from, to, step)
			},
		})
		errs = append(errs, about(fmt.Sprintf("%s from %d to %d, step %d", form, from, to, step), err))
	}
	return errors.Join(errs...)
}

func (j *Judge) checkQuery(ctx context.Context, path string, q question) error {
	got, err := j.query(ctx, path)
	if err == nil {
		err = j.verdict(q, got)
	}
	if err != nil || j.Store {
		return err
	}
	refused, err := j.refused(ctx, "/strict"+path, nil)
	if err == nil && !refused && got.incomplete && len(q.times) == 1 {
		// A missing node may have become a lost one since the first request.
		if got, err = j.query(ctx, path); strings.HasPrefix(got.report, "PromQL warning: samples of ") {
			return err
		}
	}
	if err == nil && refused != got.incomplete {
		err = fmt.Errorf("has a warning: %t, but is refused under /strict: %t", got.incomplete, refused)
	}
	return err
}

// Query evaluates an expression on the server, like [Database.Query].
func (j *Judge) Query(ctx context.Context, expr string, from, to, step int64) (Values, error) {
	got, err := j.query(ctx, queryPath(expr, from, to, step))
	return got.values, err
}

// queryPath returns the path of a range query, or of an instant query if from equals to.
func queryPath(expr string, from, to, step int64) string {
	if from == to {
		return fmt.Sprintf("/api/v1/query?time=%d&query=%s", to, url.QueryEscape(expr))
	}
	return fmt.Sprintf("/api/v1/query_range?start=%d&end=%d&step=%d&query=%s", from, to, step, url.QueryEscape(expr))
}

func (j *Judge) query(ctx context.Context, path string) (result, error) {
	body, err := j.send(ctx, path, nil)
	if err != nil {
		return result{}, err
	}
	var resp struct {
		Warnings []string
		Data     struct {
			Result []struct {
				Metric map[string]string
				Values []prommodel.SamplePair
				Value  *prommodel.SamplePair
			}
		}
	}
	err = json.Unmarshal(body, &resp)
	got := result{Values{}, len(resp.Warnings) > 0, strings.Join(resp.Warnings, "; ")}
	for _, s := range resp.Data.Result {
		if s.Value != nil {
			s.Values = append(s.Values, *s.Value)
		}
		name := identify(s.Metric)
		for _, p := range s.Values {
			got.values.add(name, int64(p.Timestamp), float64(p.Value))
		}
	}
	return got, err
}
