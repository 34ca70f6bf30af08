package workload

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/report/podlog/podlogtest"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/report/problems"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// periods implements [Throttling]. Each pod in throttled had 10,000 periods.
type periods struct {
	throttled map[string]float64
	lacks     string
	err       error
}

func (p periods) Read(_ context.Context, _ string, _ period.Period, _ time.Duration) (all []problems.Throttling, lacks string, err error) {
	for pod, n := range p.throttled {
		all = append(all, problems.Throttling{Pod: problems.Name{Namespace: "shop", Name: pod}, Container: "app", Periods: 10_000, Throttled: n})
	}
	return all, p.lacks, p.err
}

func TestThrottlingKeepsTheRequest(t *testing.T) {
	type outcome struct {
		request, limit uint64
		throttled      float64
		unknown        string
	}
	request := func(o *state.Object) {
		o.Pod.Spec.Containers[0].Requests = state.Amounts{{Resource: "cpu", Value: 0.1}}
	}
	// The pod old has a limit of 200m, and is replaced by new. Both use 20m.
	same, often := podlogtest.Limit("cpu", 0.2), periods{throttled: map[string]float64{"old": 8000, "new": 8000}}
	before := periods{throttled: map[string]float64{"old": 8000, "new": 0}}
	for name, c := range map[string]struct {
		edits   []func(*state.Object)
		periods periods
		want    outcome
	}{
		"throttled":          {[]func(*state.Object){same}, often, outcome{100, 250, 0.8, ""}},
		"rarely":             {[]func(*state.Object){same}, periods{throttled: map[string]float64{"old": 400, "new": 400}}, outcome{23, 200, 0, ""}},
		"the limit is fixed": {[]func(*state.Object){podlogtest.Limit("cpu", 1)}, before, outcome{100, 1000, 0.8, ""}},
		"another image":      {[]func(*state.Object){same, podlogtest.Image("app:2")}, before, outcome{23, 200, 0, ""}},
		"the source is off":  {[]func(*state.Object){same}, periods{lacks: "it is off"}, outcome{23, 200, 0, "it is off"}},
		"the query fails":    {[]func(*state.Object){same}, periods{err: errors.New("secret")}, outcome{23, 200, 0, "the query to the agents failed"}},
	} {
		t.Run(name, func(t *testing.T) {
			f := new(podlogtest.Fleet)
			f.Start(t0, "old", "Job/a", request, same).Uses(t, "app", t0, 9, 20).Change(t0 + 600)
			f.Start(t0+600, "new", "Job/a", append(c.edits, request)...).Uses(t, "app", t0+600, 61, 20)
			s := sourceOf(f)
			s.Throttling = c.periods
			result, err := s.Select(t.Context(), twoHours)
			if err != nil {
				t.Fatal(err)
			}
			r := result.Workloads[0].Containers[0].Recommended
			if got := (outcome{r.Requests.CPU, r.Limits.CPU, r.Throttled, result.ThrottlingUnknown}); got != c.want {
				t.Errorf("got %+v, want %+v", got, c.want)
			}
		})
	}
}
