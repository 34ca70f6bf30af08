package aggregate

import (
	"math"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query"
)

// A Pod names a pod.
type Pod struct{ Namespace, Name string }

// A Membership is the time in which a pod belongs to a workload.
type Membership struct {
	Workload, Type string
	Periods        period.Set
}

// Joined is like [Node], but a series counts only at the steps at which its pod has a membership.
// The request may group by the workload and its type.
func Joined(q *Request, r *query.Reader, resolution time.Duration, pods map[Pod][]Membership, yield func([]byte) error) error {
	return q.group(func(add func(Key, []float64) bool) {
		part := make([]float64, q.Steps())
		for s, values := range q.series(r, resolution) {
			key := q.By.keyOf(s)
			for _, m := range pods[Pod{s.Namespace, s.Pod}] {
				if q.By.Workload {
					key.Workload = m.Workload
				}
				if q.By.WorkloadType {
					key.WorkloadType = m.Type
				}
				if q.copyWithin(part, values, m.Periods) && !add(key, part) {
					return
				}
			}
		}
	}, yield)
}

// copyWithin copies the values of the steps in some periods, and sets the others to NaN. It reports
// whether any value is left.
func (q *Request) copyWithin(dst, values []float64, periods period.Set) (found bool) {
	for i, v := range values {
		t := (q.Start + int64(i)*q.Step.Milliseconds()) / 1000
		for len(periods) > 0 && periods[0].To <= t {
			periods = periods[1:]
		}
		if len(periods) == 0 || t < periods[0].From {
			v = math.NaN()
		}
		dst[i], found = v, found || !math.IsNaN(v)
	}
	return found
}
