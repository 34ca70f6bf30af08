package apiv1

import (
	"context"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// someHealth reports one workload, and records the last request.
type someHealth struct{ got HealthRequest }

func (s *someHealth) Select(_ context.Context, q HealthRequest) (*HealthList, coverage.Coverage, error) {
	s.got = q
	cart := WorkloadHealth{Namespace: "shop", Kind: state.KindDeployment, Name: "cart", Restarts: new(0)}
	return &HealthList{Workloads: []WorkloadHealth{cart}, Total: 1}, coverage.Coverage{Expected: 1, Asked: 1, Answered: 1}, nil
}

func TestHealthParameters(t *testing.T) {
	cart := state.Owner{Kind: state.KindDeployment, Name: "cart"}
	for path, want := range map[string]*HealthRequest{
		"health":                               {Limit: defaultLimit, Timeout: time.Second},
		"health?q=ca&limit=3&cached=true":      {Text: "ca", Limit: 3, Cached: true, Timeout: time.Second},
		"health/shop?workload=Deployment/cart": {Namespace: "shop", Workload: cart, Limit: defaultLimit, Timeout: time.Second},
		"health?workload=Deployment/cart":      nil,
		"health?window=1h":                     nil,
		"health?cached=maybe":                  nil,
	} {
		source := new(someHealth)
		w := httptest.NewRecorder()
		New(Config{Timeout: time.Second, Health: source}, nil).ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/api/v1/"+path, nil))
		switch {
		case want == nil && w.Code != http.StatusBadRequest:
			t.Errorf("%s: got %d, want a refusal", path, w.Code)
		case want != nil && source.got != *want:
			t.Errorf("%s: got %+v, want %+v", path, source.got, *want)
		}
	}
}
