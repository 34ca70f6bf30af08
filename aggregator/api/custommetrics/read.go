package custommetrics

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	prommodel "github.com/prometheus/common/model"
	engine "github.com/prometheus/prometheus/promql"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	custom "k8s.io/metrics/pkg/apis/custom_metrics"

	"github.com/rollcall-metrics/rollcall/aggregator/promql"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query"
)

// maxValue is the largest value whose thousandths an autoscaler can hold.
const maxValue = 9e15

// A reading has the sums of one candidate.
type reading struct {
	candidate
	// sums is indexed by the name of the object.
	sums map[string]float64
	gaps []gap
	// window is the time whose samples count. It is 0 for a gauge.
	window time.Duration
	// workloads supply the series. With hasOwnWorkloads, their targets belong to the objects themselves.
	workloads       workloadSet
	hasOwnWorkloads bool
	// isLocal is set if the series of each pod come from its own targets, or from its node.
	isLocal bool
}

// read returns the reading of the first candidate that the objects have or lack, or else the reading of the first candidate.
// A shared candidate replaces that one if only it has targets, whose failure may explain the lack of series.
func (r *request) read(ctx context.Context) (first *reading, _ error) {
	candidates := r.candidates()
	areKnown := len(candidates) > 0
	if !areKnown { // The catalog lags behind the targets, and may be full.
		candidates = candidatesOf(r.metric.Name)
	}
	for _, m := range r.withShared(candidates) {
		found, err := r.sum(ctx, m, r.matchersFor(m))
		if err != nil {
			return nil, err
		}
		if err := r.reviewGaps(ctx, found); err != nil {
			return nil, err
		}
		if err := r.findWorkloads(ctx, found); err != nil {
			return nil, err
		}
		hasTargets := areKnown && found.hasOwnWorkloads
		hasGap := r.firstGap(found) != nil
		exists := len(found.sums) > 0 || hasTargets || hasGap
		if exists {
			return found, r.checkWorkloads(ctx, found)
		}
		first = cmp.Or(first, found)
		onlySharedHasTargets := m.isShared && len(found.workloads) > 0 && len(first.workloads) == 0
		if onlySharedHasTargets {
			first = found
		}
	}
	return first, r.checkWorkloads(ctx, first)
}

// matchersFor returns the matchers of all series that are summed.
func (r *request) matchersFor(m candidate) model.Matchers {
	return slices.Concat(m.matchers(), r.objectMatchers(m), r.series)
}

func (r *request) sum(ctx context.Context, m candidate, ms model.Matchers) (*reading, error) {
	operand := ms.Selector("")
	if m.isRate {
		operand = fmt.Sprintf("rate(%s[%v])", operand, prommodel.Duration(r.Window))
	}
	result, err := r.evaluate(query.Within(ctx, r.namespace), fmt.Sprintf("sum by (%q) (%s)", r.label, operand))
	if err != nil {
		return nil, err
	}
	defer result.Close()
	found := &reading{candidate: m, sums: map[string]float64{}, gaps: r.gapsIn(result, m)}
	for _, sample := range result.Value.(engine.Vector) {
		found.sums[r.objectOf(m, sample.Metric)] = sample.F
	}
	return found, nil
}

func (r *request) evaluate(ctx context.Context, text string) (*promql.Result, error) {
	return r.Evaluator.Instant(ctx, text, r.time, promql.Options{Strict: true, MinShare: promql.AnyShare, Recordings: r.rules})
}

// completeObjects returns the sorted names of the objects that no gap concerns.
func (r *request) completeObjects(found *reading) (names []string) {
	if r.selected == nil && len(found.gaps) == 0 {
		return slices.Sorted(maps.Keys(found.sums))
	}
	for _, pod := range r.selected {
		if found.gapOf(pod) == nil {
			names = append(names, pod.Name)
		}
	}
	return names
}

// valuesOf returns the sums that an autoscaler can rely on.
func (r *request) valuesOf(found *reading) (values []custom.MetricValue) {
	for _, name := range r.completeObjects(found) {
		sum, ok := found.sums[name]
		if !ok || math.IsNaN(sum) || math.Abs(sum) > maxValue {
			continue
		}
		value := custom.MetricValue{DescribedObject: r.referenceTo(name), Metric: r.metric, Timestamp: metav1.NewTime(r.time)}
		value.Value = *resource.NewMilliQuantity(int64(math.Round(sum*1000)), resource.DecimalSI)
		if found.isRate {
			value.WindowSeconds = new(int64(r.Window / time.Second))
		}
		values = append(values, value)
	}
	return values
}
