package eval

import (
	"encoding/json"
	"slices"
	"testing"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
)

func TestRatioOmitsOnlyPairsThatFail(t *testing.T) {
	var stored Memory
	add := func(metric, namespace, pod string, v float64) {
		stored.AddSeries(labelled.Series{
			Labels: labels.FromStrings(model.NameLabel, metric, "namespace", namespace, "pod", pod, "node", "n"),
			Source: labelled.Cadvisor, Interval: time.Minute, Points: []aggregate.Point{{T: begin, V: v}},
		})
	}
	const throttled = "container_cpu_cfs_throttled_periods_total"
	add(throttled, "bank", "low", 1)
	add(counter, "bank", "low", 10)
	add(throttled, "shop", "high", 9)
	add(counter, "shop", "high", 10)
	add(throttled, "shop", "single", 0)
	operand := func(metric string, isDivisor bool) Operation {
		return Operation{
			Kind: Aggregate, Matchers: matching(metric), Scope: everything, Start: begin, End: begin, Lookback: time.Minute,
			Ratio: &Ratio{Compare: aggregate.Comparison{Op: ">", Number: 0.5}, Pair: "p", IsDivisor: isDivisor},
		}
	}
	byNode := func(o *Operation) {
		o.Operator = aggregate.Sum
		o.Grouping = []string{"node"}
	}
	twoNamespaces := Scope{Namespaces: []string{"bank", "shop"}}
	for name, c := range map[string]struct {
		both, divisor func(*Operation)
		want          []int // records of the dividend and the divisor
	}{
		"a pair":         {want: []int{2, 1}},
		"a sum":          {both: byNode, want: []int{0, 0}},
		"another pair":   {divisor: func(o *Operation) { o.Ratio.Pair = "q" }, want: []int{3, 2}},
		"another scope":  {divisor: func(o *Operation) { o.Scope = twoNamespaces }, want: []int{3, 2}},
		"another step":   {divisor: func(o *Operation) { o.Start, o.End = begin+1, begin+1 }, want: []int{3, 2}},
		"several steps":  {both: func(o *Operation) { o.End, o.Step = begin+1000, time.Second }, want: []int{3, 2}},
		"parts of a sum": {both: func(o *Operation) { byNode(o); o.Scope = twoNamespaces }, want: []int{2, 2}},
	} {
		t.Run(name, func(t *testing.T) {
			operations := []Operation{operand(throttled, false), operand(counter, true)}
			if c.both != nil {
				c.both(&operations[0])
				c.both(&operations[1])
			}
			if c.divisor != nil {
				c.divisor(&operations[1])
			}
			body, _ := json.Marshal(Request{Operations: operations})
			r, err := ParseRequest(body)
			if err != nil {
				t.Fatal(err)
			}
			got := make([]int, 2)
			n := Node{Sources: &stored, Resolution: slot}
			_, err = n.Run(t.Context(), r, func(operation int, _ []byte) error {
				got[operation]++
				return nil
			})
			if err != nil || !slices.Equal(got, c.want) {
				t.Errorf("got %v records and the error %v, want %v", got, err, c.want)
			}
		})
	}
}
