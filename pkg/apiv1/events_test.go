package apiv1

import (
	"context"
	"net/http"
	"strings"
	"testing"

	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/report/events"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// someEvents returns one event that repeats the request.
type someEvents struct{}

func (someEvents) Select(_ context.Context, q EventRequest) (events.List, coverage.Coverage, error) {
	e := events.Event{Time: q.To - q.From, Type: events.Warning, Kind: state.KindPod, Namespace: q.Namespace, Name: q.Pod, Node: q.Node, Workload: q.Workload}
	return events.List{Events: []events.Event{e}, Total: q.Limit}, coverage.Coverage{}, nil
}

func TestEventParameters(t *testing.T) {
	tests := []struct {
		route, parameters string
		status            int
		want              string
	}{
		{"/api/v1/event", "end=5000", http.StatusOK, `{"time":3601,"type":"warning","kind":"Pod","name":""}],"total":100`},
		{
			"/api/v1/event/:namespace", "start=10&end=19&pod=p&node=n&workload=Job/j&limit=5", http.StatusOK,
			`{"time":10,"type":"warning","kind":"Pod","namespace":"shop","name":"p","node":"n","workload":{"kind":"Job","name":"j"}}],"total":5`,
		},
		{"/api/v1/event", "pod=cart", http.StatusBadRequest, "needs a namespace"},
		{"/api/v1/event", "type=oom", http.StatusBadRequest, "oom_kill"},
		{"/api/v1/event", "type=restart&type=rollout", http.StatusBadRequest, "2 times"},
	}
	for _, tt := range tests {
		if w := request(fleet(t), tt.route, tt.parameters); w.Code != tt.status || !strings.Contains(w.Body.String(), tt.want) {
			t.Errorf("%s?%s: got %d %s, want %d with %s", tt.route, tt.parameters, w.Code, w.Body, tt.status, tt.want)
		}
	}
}
