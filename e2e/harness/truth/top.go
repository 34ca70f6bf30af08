package truth

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
)

// Top checks a ranking of /api/v1/top by peak memory: its items, their statistics and points, and the sum.
func (j *Judge) Top(ctx context.Context) error {
	by, namespace := pick(j.Rand, "node", "container", "pod", "namespace"), ""
	if by != "node" {
		namespace = j.namespace()
	}
	return j.checkTop(ctx, by, namespace, pick(j.Rand, 0, 1, 4))
}

// TopNamespaces is like [Judge.Top] for the first of all namespaces, which an aggregator ranks in two runs.
func (j *Judge) TopNamespaces(ctx context.Context) error {
	return j.checkTop(ctx, "namespace", "", pick(j.Rand, 1, 2))
}

func (j *Judge) checkTop(ctx context.Context, by, namespace string, limit int) error {
	from, to := j.period()
	step := Slot * (1 + j.Rand.Int64N(20))
	query := fmt.Sprintf("/api/v1/top/%ss?start=%d&end=%d&step=%d&sort=memory&by=peak&limit=%d", by, from, to, step, limit)
	if namespace != "" {
		query += "&namespace=" + namespace
	}
	from -= from % step // the first step is complete
	got, peakStep, err := j.top(ctx, query)
	if err == nil {
		err = j.verdict(question{
			namespace: namespace, times: steps(from, to, Slot), tolerance: Tolerance{Absolute: 0.501}, // memory is rounded to bytes
			truth: func(h *History) (Values, error) {
				return h.table(by, namespace, from, to).rank(step, peakStep, limit), nil
			},
		}, got)
	}
	return about(query, err)
}

// rank returns the numbers of a ranking by peak memory. Peaks are those of means over peakStep.
func (t table) rank(step, peakStep int64, limit int) Values {
	peaks, sum := map[string]float64{}, table{"sum cpu": {}, "sum memory": {}}
	for k, x := range t.downsample(peakStep, "mean") {
		peaks[k.Series] = max(peaks[k.Series], x)
	}
	var names []string
	for series, slots := range t {
		name, column, _ := strings.Cut(series, " ")
		if column == "memory" {
			names = append(names, name)
		}
		for slot, x := range slots {
			sum["sum "+column][slot] += x
		}
	}
	slices.SortFunc(names, func(a, b string) int {
		return cmp.Or(cmp.Compare(peaks[b+" memory"], peaks[a+" memory"]), slices.Compare(strings.Split(a, "/"), strings.Split(b, "/")))
	})
	all, counts := sum.downsample(step, "mean"), map[int64]float64{}
	all.add("total", 0, float64(len(names)))
	for slot := range sum["sum memory"] {
		counts[slot-slot%step]++
	}
	for _, name := range names[:min(len(names), cmp.Or(limit, len(names)))] {
		for _, series := range []string{name + " cpu", name + " memory"} {
			all.add(series+" mean", 0, reduce(slices.Collect(maps.Values(t[series])), "mean"))
			all.add(series+" peak", 0, peaks[series])
			for slot, x := range t[series] {
				start := slot - slot%step
				all[Key{series, start * 1000}] += x / counts[start]
			}
		}
	}
	return all
}

func (j *Judge) top(ctx context.Context, query string) (_ result, peakStep int64, _ error) {
	body, err := j.send(ctx, query, nil)
	if err != nil {
		return result{}, 0, err
	}
	type stats struct {
		Mean, Peak float64
		Points     []*float64
	}
	type item struct {
		Namespace, Name, Container string
		CPU, Memory                stats
	}
	var resp struct {
		Items                        []item
		Sum                          item
		Total, Start, Step, PeakStep int64
		Coverage                     struct{ Missing, Behind, Gaps, Lost []json.RawMessage }
	}
	err = json.Unmarshal(body, &resp)
	lacking := slices.Concat(resp.Coverage.Missing, resp.Coverage.Behind, resp.Coverage.Gaps, resp.Coverage.Lost)
	got := result{Values{}, len(lacking) > 0, fmt.Sprintf("%s", lacking)}
	got.values.add("total", 0, float64(resp.Total))
	resp.Sum.Name = "sum"
	for n, it := range append(resp.Items, resp.Sum) {
		for column, s := range map[string]stats{" cpu": it.CPU, " memory": it.Memory} {
			series := path.Join(it.Namespace, it.Name, it.Container) + column
			if n < len(resp.Items) {
				got.values.add(series+" mean", 0, s.Mean)
				got.values.add(series+" peak", 0, s.Peak)
			}
			for i, x := range s.Points {
				if x != nil {
					got.values.add(series, (resp.Start+int64(i)*resp.Step)*1000, *x)
				}
			}
		}
	}
	return got, cmp.Or(resp.PeakStep, Slot), err
}
