package problem

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/changelog"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/report/problems"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

func TestWorkloadWhosePodsAreRefused(t *testing.T) {
	shop := []string{"shop"}
	for name, tt := range map[string]struct {
		events             []string
		watchFails, outage bool
		want               string
	}{
		"with its message":       {events: shop, want: "no_ready_pod api exceeded quota,"},
		"without its message":    {want: "no_ready_pod api,"},
		"the watch fails":        {watchFails: true, want: "not [no_ready_pod]"},
		"the API server is down": {outage: true, want: "not [no_ready_pod autoscaler_failing autoscaler_at_maximum]"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c, s := troubled(t, 1)
				r := c.fleet.Recorder
				api := state.Ref{Kind: state.KindDeployment, Namespace: "shop", Name: "api"}
				samples := []state.Sample{{Metric: "kube_deployment_spec_replicas", Value: 2}, {Metric: "kube_deployment_status_replicas_ready"}}
				r.Record(changelog.Change{Ref: api, Version: state.Version{Object: &state.Object{Resource: &state.Resource{Samples: samples}}}})
				r.AddEvent(state.Event{UID: "quota", Object: api, Reason: problems.FailedCreate, Message: "exceeded quota"})
				if tt.watchFails {
					r.SetStatus(api.Kind, changelog.Status{Failing: "refused"})
				}
				if tt.outage {
					s.APIServer = func() problems.APIServer { return problems.APIServer{UnreachableSince: 1} }
				}
				time.Sleep(3 * time.Minute)
				got := report(query.WithCaller(t.Context(), query.NewCaller(rights{pods: shop, events: tt.events})), s, "shop")
				isUnknown := tt.watchFails || tt.outage
				if !strings.Contains(got, tt.want) || strings.Contains(got, "no_ready_pod api") == isUnknown {
					t.Errorf("got %s, want %s", got, tt.want)
				}
			})
		})
	}
}
