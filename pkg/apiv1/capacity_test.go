package apiv1

import (
	"context"
	"net/http"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

// someCapacities returns a result without nodes.
type someCapacities struct{}

func (someCapacities) Capacity(_ context.Context, q CapacityRequest) (*Capacity, coverage.Coverage, error) {
	return &Capacity{From: q.From, To: q.To, Hours: CapacityHours{Labels: []string{}, Items: []ResourceHours{{Name: "shop"}}, Notes: []string{}}}, coverage.Coverage{}, nil
}

func TestCapacityGrid(t *testing.T) {
	const day = 24 * 3600
	now := time.Unix(100*day+2, 0) // The slot that has begun is not sampled yet.
	for name, c := range map[string]struct {
		p              params
		to, step, size int64
	}{
		"a day until now":   {params{from: 99 * day, to: now.Unix()}, 100 * day, 720, 120},
		"a past hour":       {params{from: 3600, to: 7200}, 7200, 30, 120},
		"a chosen step":     {params{from: 3610, to: 7210, step: 600}, 7210, 600, 7},
		"an unsampled time": {params{from: 100*day + 1, to: now.Unix()}, 100*day + 1, 15, 0},
	} {
		g, err := capacityGrid(&c.p, 15*time.Second, now)
		if got := [3]int64{g.To, g.Step, int64(g.Len())}; err != nil || got != [3]int64{c.to, c.step, c.size} {
			t.Errorf("%s: got the end, step and size %v, and the error %v", name, got, err)
		}
	}
}

func TestCapacityRejects(t *testing.T) {
	for _, parameters := range []string{"nodeLabel=", "history=perhaps", "nodeLabel=a&nodeLabel=b", "namespace=shop&nodeLabel=a", "window=1d&step=15s", "start=9999999999&window=1h"} {
		if w := request(fleet(t), "/api/v1/capacity", parameters); w.Code != http.StatusBadRequest {
			t.Errorf("%s: got %d %s", parameters, w.Code, w.Body)
		}
	}
}
