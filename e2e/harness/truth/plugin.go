package truth

import (
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"path"
	"slices"
	"strings"
	"time"
)

// Plugin checks the mean, the 95th percentile and the maximum of kubectl rollcall top. run runs the
// plugin against the judge's server, and returns its standard output, or an error with its message.
func (j *Judge) Plugin(run func(args ...string) ([]byte, error)) error {
	from, to := j.period()
	// The bounds lie between slots, so it does not matter whether they are included.
	from, to = min(from-from%Slot, to-to%Slot-60)-1, to-to%Slot-1
	args := []string{"top", "nodes", "-o", "json", "--since", fmt.Sprintf("%ds", to-from), "--at", time.Unix(to, 0).Format(time.RFC3339)}
	namespace := j.namespace()
	if namespace != "" {
		args = append(args, "-n", namespace)
		args[1] = "pods"
	}
	out, err := run(args...)
	if err != nil && strings.Contains(err.Error(), "no node has samples of a pod in namespace") {
		out, err = []byte("{}"), nil
	}
	var got result
	if err == nil {
		got, err = parseTop(out)
	}
	for _, percentiles := range []bool{false, true} {
		tolerance := rounding
		if percentiles {
			tolerance.Relative = 1.0 / 64 // the width of a bucket of their distributions
		}
		only := func(all Values) Values {
			all = maps.Clone(all)
			maps.DeleteFunc(all, func(k Key, _ float64) bool { return strings.HasSuffix(k.Series, " p95") != percentiles })
			return all
		}
		if part := got; err == nil {
			part.values = only(got.values)
			err = j.verdict(question{
				namespace: namespace, times: steps(from, to, Slot), tolerance: tolerance,
				truth: func(h *History) (Values, error) { return only(h.top(namespace, from, to)), nil },
			}, part)
		}
	}
	return about("kubectl rollcall "+strings.Join(args, " "), err)
}

// top summarizes the pods of a namespace or, without one, the nodes.
func (h *History) top(namespace string, from, to int64) Values {
	by := "pod"
	if namespace == "" {
		by = "node"
	}
	all := Values{}
	for name, slots := range h.table(by, namespace, from, to) {
		values := slices.Sorted(maps.Values(slots))
		all.add(name+" mean", 0, reduce(values, "mean"))
		all.add(name+" p95", 0, values[int(math.Ceil(0.95*float64(len(values))))-1])
		all.add(name+" highest", 0, reduce(values, "max"))
	}
	return all
}

func parseTop(out []byte) (result, error) {
	type usage struct{ Mean, P95, Highest *float64 }
	var report struct {
		Items []struct {
			Namespace, Name string
			CPU, Memory     usage
		}
		Missing, Behind, Gaps []any
	}
	err := json.Unmarshal(out, &report)
	got := result{values: Values{}, incomplete: len(report.Missing)+len(report.Behind)+len(report.Gaps) > 0}
	for _, item := range report.Items {
		for column, u := range map[string]usage{" cpu": item.CPU, " memory": item.Memory} {
			for statistic, x := range map[string]*float64{" mean": u.Mean, " p95": u.P95, " highest": u.Highest} {
				if x != nil {
					got.values.add(path.Join(item.Namespace, item.Name)+column+statistic, 0, *x)
				}
			}
		}
	}
	return got, err
}
