package onset

import (
	"context"
	"encoding/json"
	"testing"
	"testing/synctest"
	"time"

	prom "github.com/prometheus/prometheus/promql"

	"github.com/rollcall-metrics/rollcall/aggregator/promql"
	"github.com/rollcall-metrics/rollcall/aggregator/report/trend"
	"github.com/rollcall-metrics/rollcall/pkg/peer/states"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/report/growth"
	"github.com/rollcall-metrics/rollcall/pkg/report/problems"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// A digitEvaluator returns one series, with a digit for each of the last steps. A space is a gap.
type digitEvaluator struct {
	trend.Evaluator
	digits    string
	unwatched []coverage.Absence
}

func (e *digitEvaluator) timeOf(i int) int64 {
	return time.Now().Truncate(trend.Step).Unix() - int64(len(e.digits)-1-i)*growth.Step
}

func (e *digitEvaluator) Range(context.Context, string, time.Time, time.Time, time.Duration, promql.Options) (*promql.Result, error) {
	var series prom.Series
	for i, digit := range e.digits {
		if digit != ' ' {
			series.Floats = append(series.Floats, prom.FPoint{T: 1000 * e.timeOf(i), F: float64(digit - '0')})
		}
	}
	return &promql.Result{Value: prom.Matrix{series}, Coverage: coverage.Coverage{Unwatched: e.unwatched}}, nil
}

// States returns the log of a pod with a digit for the restarts at each step.
func (e *digitEvaluator) States(_ context.Context, _ states.Query, _ time.Duration, add func(string, []byte) error) (coverage.Coverage, error) {
	h := state.History{Ref: state.Ref{Kind: state.KindPod}}
	for i, digit := range e.digits {
		pod := &state.Pod{Spec: new(state.PodSpec), Containers: []state.ContainerStatus{{Name: "app", Restarts: digit - '0'}}}
		h.Versions = append(h.Versions, state.Version{At: e.timeOf(i), Object: &state.Object{Pod: pod}})
	}
	record, err := json.Marshal(state.Log{Histories: []state.History{h}})
	if err != nil {
		return coverage.Coverage{}, err
	}
	return coverage.Coverage{Unwatched: e.unwatched}, add("n1", record)
}

func TestOnset(t *testing.T) {
	const unknown = -1
	for name, tt := range map[string]struct {
		problem          problems.Type
		digits           string
		isNew, unwatched bool
		want             int // an index of digits
	}{
		"a volume that filled twice": {problem: problems.VolumeFull, digits: "0110111", want: 4},
		"full throughout":            {problem: problems.VolumeFull, digits: "1111", want: unknown},
		"filled in a gap":            {problem: problems.VolumeFull, digits: "00 11", want: unknown},
		"a later gap":                {problem: problems.VolumeFull, digits: "011 1", want: unknown},
		"no recent points":           {problem: problems.VolumeFull, digits: "011  ", want: unknown},
		"throttled only just now":    {problem: problems.Throttled, digits: "0110", want: unknown},
		"throttled from the start":   {problem: problems.Throttled, digits: "1111", isNew: true, want: 0},
		"the first loop":             {problem: problems.CrashLoop, digits: "003445556", want: 2},
		"the second loop":            {problem: problems.CrashLoop, digits: "0333333333677", want: 10},
		"a slow loop":                {problem: problems.CrashLoop, digits: "0111111112", want: 1},
		"a loop from the start":      {problem: problems.CrashLoop, digits: "2445", isNew: true, want: 0},
		"a loop before the history":  {problem: problems.CrashLoop, digits: "555667", want: unknown},
		"only an earlier loop":       {problem: problems.CrashLoop, digits: "0333333333", want: unknown},
		"unwatched restarts":         {problem: problems.CrashLoop, digits: "000067", unwatched: true, want: unknown},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				e := &digitEvaluator{digits: tt.digits}
				var created, want int64
				if tt.isNew {
					created = e.timeOf(0) - 60
				}
				if tt.unwatched {
					e.unwatched = []coverage.Absence{{From: e.timeOf(0), To: e.timeOf(4)}}
				}
				if tt.want != unknown {
					want = e.timeOf(tt.want)
				}
				s := Source{Policy: query.Policy{Anonymous: true}, Evaluator: e, Logs: e}
				p := problems.Problem{Type: tt.problem, Namespace: "shop", Name: "a", Container: "app", Node: "n1"}
				if got, err := s.Onset(t.Context(), &p, created, time.Second); got != want || err != nil {
					t.Errorf("got %d, %v, want %d", got, err, want)
				}
			})
		})
	}
}
