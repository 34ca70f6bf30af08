package custommetrics

import (
	"errors"
	"math"
	"slices"
	"testing"

	"github.com/rollcall-metrics/rollcall/aggregator/kube/autoscalers"
	"github.com/rollcall-metrics/rollcall/aggregator/kube/pods"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

func TestResultOfReading(t *testing.T) {
	twoPods := []*pods.Pod{{Name: "a"}, {Name: "b"}}
	both := map[string]float64{"a": 1, "b": 2}
	gapOfB := []gap{{pod: "b"}}
	completeA := value{object: "a", sum: 1}
	for name, c := range map[string]struct {
		selected []*pods.Pod
		found    reading
		want     []value
		wantErr  bool
	}{
		"pods":                 {selected: twoPods, found: reading{sums: both}, want: []value{completeA, {object: "b", sum: 2}}},
		"a pod without series": {selected: twoPods, found: reading{sums: map[string]float64{"a": 1, "gone": 3}}, want: []value{completeA}},
		"a partial sum of a pod": {
			selected: twoPods, found: reading{sums: both, gaps: gapOfB, isLocal: true, isAdditive: true},
			want: []value{completeA, {object: "b", sum: 2, isPartial: true}},
		},
		"a partial quantile of a pod": {selected: twoPods, found: reading{sums: both, gaps: gapOfB, isLocal: true}, want: []value{completeA}},
		"a partial sum of a service": {
			found: reading{sums: map[string]float64{"a": 1}, gaps: gapOfB, isAdditive: true},
			want:  []value{{object: "a", sum: 1, isPartial: true}}, wantErr: true,
		},
		"a partial quantile of a service": {found: reading{sums: both, gaps: gapOfB}, wantErr: true},
		"not a number":                    {found: reading{sums: map[string]float64{"a": math.NaN()}}, wantErr: true},
		"too large":                       {found: reading{sums: map[string]float64{"a": 1, "b": 1e16, "c": math.Inf(-1)}}, want: []value{completeA}},
	} {
		t.Run(name, func(t *testing.T) {
			got := requestOf(c.selected...).resultOf(t.Context(), &c.found)
			if !slices.Equal(got.values, c.want) {
				t.Errorf("the values are %+v, want %+v", got.values, c.want)
			}
			if (got.err != nil) != c.wantErr {
				t.Errorf("the error is %v, want one: %t", got.err, c.wantErr)
			}
		})
	}
}

// podsByName implements the lookup of [Pods].
type podsByName struct {
	Pods
	all map[string]*pods.Pod
}

func (p podsByName) Get(_, name string) (*pods.Pod, bool) {
	pod, ok := p.all[name]
	return pod, ok
}

// scalesDownBelow implements [Autoscalers] with one threshold.
type scalesDownBelow float64

func (limit scalesDownBelow) CannotScaleDown(_ string, _ autoscalers.Metric, sum float64) bool {
	return sum >= float64(limit)
}

func TestServedValues(t *testing.T) {
	p := Provider{cfg: Config{
		Pods:        podsByName{all: map[string]*pods.Pod{"a": {Name: "a", UID: "1"}}},
		Autoscalers: scalesDownBelow(10),
	}}
	s := &subject{subjectKey: subjectKey{resource: podResource}}
	errGap := errors.New("a target is down")
	for name, c := range map[string]struct {
		value      value
		err        error
		wantServed bool
	}{
		"complete":                       {value: value{object: "a", uid: "1", sum: 5}, wantServed: true},
		"partial, and would scale down":  {value: value{object: "a", uid: "1", sum: 5, isPartial: true}, err: errGap},
		"partial, and cannot scale down": {value: value{object: "a", uid: "1", sum: 10, isPartial: true}, err: errGap, wantServed: true},
		"the pod has ended":              {value: value{object: "b", uid: "2", sum: 5}},
		"another pod has taken its name": {value: value{object: "a", uid: "0", sum: 5}},
	} {
		t.Run(name, func(t *testing.T) {
			got, err := p.servedValues(s, &result{values: []value{c.value}, err: c.err})
			switch {
			case c.wantServed:
				if err != nil || !slices.Equal(got, []value{c.value}) {
					t.Errorf("got %+v (%v), want %+v", got, err, c.value)
				}
			case err == nil:
				t.Errorf("got %+v, want an error", got)
			case c.err != nil && !errors.Is(err, c.err):
				t.Errorf("the error is %v, want %v", err, c.err)
			}
		})
	}
}

func (scalesDownBelow) ScaleOnly(string, autoscalers.Metric, state.Owner) bool { return false }
