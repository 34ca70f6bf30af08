package truth

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"path"
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// rounding allows for the rounding of /api/v1 to millicores, in a sum of many containers.
var rounding = Tolerance{Absolute: 2}

// A table holds a value for each series and slot. A series' name ends with its column.
type table map[string]map[int64]float64

// add adds the CPU of a sample, in millicores, and its memory to the series with this name.
func (t table) add(name string, s Sample) {
	for column, x := range map[string]float64{" cpu": s.Value(model.CPU) / 1e6, " memory": s.Value(model.WorkingSet)} {
		if t[name+column] == nil {
			t[name+column] = map[int64]float64{}
		}
		t[name+column][s.Slot] += x
	}
}

// table sums the samples of a period for a route: "node", "pod" or "namespace".
func (h *History) table(route, namespace string, from, to int64) table {
	t, all := table{}, h.Samples(from, to)
	for i, s := range all {
		// A pod's containers follow its own sample.
		alone := s.Kind() == "pod" && (i+1 == len(all) || all[i+1].Container == "")
		switch {
		case namespace != "" && s.Namespace != namespace:
		case route == "node" && s.Kind() == "node":
			t.add(s.Node, s)
		case route == "pod" && s.Kind() == "container":
			t.add(path.Join(s.Namespace, s.Pod, s.Container), s)
		case route == "namespace" && (s.Kind() == "container" || alone):
			t.add(s.Namespace, s)
		}
	}
	return t
}

// downsample reduces the slots of each step to one value.
func (t table) downsample(step int64, agg string) Values {
	all := Values{}
	for name, slots := range t {
		byStep := map[int64][]float64{}
		for _, slot := range slices.Sorted(maps.Keys(slots)) {
			byStep[slot-slot%step] = append(byStep[slot-slot%step], slots[slot])
		}
		for start, values := range byStep {
			all.add(name, start*1000, reduce(values, agg))
		}
	}
	return all
}

func reduce(values []float64, agg string) (x float64) {
	switch agg {
	case "max":
		return slices.Max(values)
	case "min":
		return slices.Min(values)
	case "last":
		return values[len(values)-1]
	}
	for _, v := range values {
		x += v
	}
	return x / float64(len(values))
}

// API checks the nodes, pods or namespaces of /api/v1, with or without a step.
func (j *Judge) API(ctx context.Context) error {
	route, namespace := pick(j.Rand, "node", "pod", "namespace"), ""
	if route != "node" {
		namespace = j.namespace()
	}
	from, to := j.period()
	step, agg := pick(j.Rand, Slot, Slot*(2+j.Rand.Int64N(20))), pick(j.Rand, "mean", "mean", "max", "min", "last")
	query := fmt.Sprintf("%s?start=%d&end=%d", path.Join("/api/v1", route, namespace), from, to)
	if step > Slot {
		query += fmt.Sprintf("&step=%ds&agg=%s", step, agg)
		from -= from % step // the first step is complete
	}
	got, err := j.api(ctx, query)
	if err == nil {
		err = j.verdict(question{
			namespace: namespace, times: steps(from, to, Slot), tolerance: rounding,
			truth: func(h *History) (Values, error) {
				return h.table(route, namespace, from, to).downsample(step, agg), nil
			},
		}, got)
	}
	return about(query, err)
}

func (j *Judge) api(ctx context.Context, query string) (result, error) {
	body, err := j.send(ctx, query, nil)
	if e, ok := errors.AsType[*statusError](err); ok && e.status == http.StatusNotFound {
		body = e.body // a namespace without pods
	} else if err != nil {
		return result{}, err
	}
	type entity struct {
		Namespace, Name string
		Metrics         []map[string]float64
		Containers      []entity
	}
	var resp struct {
		Nodes, Pods, Namespaces []entity
		Coverage                struct{ Missing, Behind, Gaps []any }
	}
	err = json.Unmarshal(body, &resp)
	got := result{Values{}, len(resp.Coverage.Missing)+len(resp.Coverage.Behind)+len(resp.Coverage.Gaps) > 0}
	add := func(name string, points []map[string]float64) {
		for _, p := range points {
			for column, x := range p {
				if column != "timestamp" {
					got.values.add(name+" "+column, int64(p["timestamp"])*1000, x)
				}
			}
		}
	}
	for _, e := range slices.Concat(resp.Nodes, resp.Namespaces) {
		add(e.Name, e.Metrics)
	}
	for _, p := range resp.Pods {
		for _, c := range p.Containers {
			add(path.Join(p.Namespace, p.Name, c.Name), c.Metrics)
		}
	}
	return got, err
}
