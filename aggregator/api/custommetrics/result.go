package custommetrics

import (
	"context"
	"maps"
	"math"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/rollcall-metrics/rollcall/pkg/query"
)

// maxValue is the largest value whose thousandths an autoscaler can hold.
const maxValue = 9e15

// A result is the outcome of an evaluation. It is immutable.
type result struct {
	time time.Time
	// values are sorted by object.
	values []value
	// windowSeconds is nil unless the values are rates.
	windowSeconds *int64
	// err is the reason why no value is complete. It is nil if any is.
	err error
}

// A value is the sum of one object.
type value struct {
	// uid is set for a pod.
	object, uid string
	sum         float64
	// isPartial is set if the sum lacks something, and so is a lower bound.
	isPartial bool
}

// quantity returns the sum in thousandths, unless that would round it to 0.
func (v value) quantity() resource.Quantity {
	if math.Abs(v.sum) < 0.0005 {
		return *resource.NewScaledQuantity(int64(math.Round(v.sum*1e9)), resource.Nano)
	}
	return *resource.NewMilliQuantity(int64(math.Round(v.sum*1000)), resource.DecimalSI)
}

// resultOf returns the sums of a reading that an autoscaler may get.
func (r *request) resultOf(ctx context.Context, found *reading) *result {
	res := &result{time: r.time}
	if found.isRate {
		res.windowSeconds = new(int64(found.rateWindow / time.Second))
	}
	add := func(v value) {
		sum, ok := found.sums[v.object]
		v.isPartial = v.isPartial || found.hadNaN[v.object]
		isUsable := ok && !math.IsNaN(sum) && math.Abs(sum) <= maxValue
		if isUsable && (!v.isPartial || found.isAdditive) {
			v.sum = sum
			res.values = append(res.values, v)
		}
	}
	for _, pod := range r.selected {
		add(value{object: pod.Name, uid: pod.UID, isPartial: found.gapOf(pod) != nil})
	}
	if r.selected == nil {
		for _, object := range slices.Sorted(maps.Keys(found.sums)) {
			add(value{object: object, isPartial: len(found.gaps) > 0})
		}
	}
	if !slices.ContainsFunc(res.values, func(v value) bool { return !v.isPartial }) {
		res.err = r.explain(ctx, found)
	}
	return res
}

// servedValues returns at least one value of a result, or an error. Pods and autoscalers may have changed since the evaluation.
func (p *Provider) servedValues(s *subject, res *result) ([]value, error) {
	values := slices.DeleteFunc(slices.Clone(res.values), func(v value) bool {
		if s.resource == podResource {
			if pod, ok := p.cfg.Pods.Get(s.namespace, v.object); !ok || pod.UID != v.uid {
				return true
			}
		}
		served := v.quantity() // The controller rounds the replicas up, so even the last digit may cost one.
		return v.isPartial && !p.cfg.Autoscalers.CannotScaleDown(s.namespace, s.asSpecified(v.object), served.AsApproximateFloat64())
	})
	switch {
	case len(values) > 0:
		return values, nil
	case res.err != nil:
		return nil, res.err
	}
	return nil, query.Errorf(query.Incomplete, "%s is unknown, because the pods with a value have just ended", s.metric)
}
