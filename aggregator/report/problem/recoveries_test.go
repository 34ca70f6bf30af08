package problem

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/changelog"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/report/problems"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

func TestRecoveriesFollowTheStates(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, s := troubled(t, 1)
		recoveries := &Recoveries{Fleet: s.Fleet}
		api := state.Ref{Kind: state.KindDeployment, Namespace: "shop", Name: "api"}
		alerts := []problems.Firing{{Name: "Own", Object: api}, {Name: problems.WorkloadDownAlert, Object: api, Builtin: true}}
		for _, ready := range []float64{0, 1} {
			samples := []state.Sample{{Metric: "kube_deployment_spec_replicas", Value: 2}, {Metric: "kube_deployment_status_replicas_ready", Value: ready}}
			c.fleet.Recorder.Record(changelog.Change{Ref: api, Version: state.Version{Object: &state.Object{Resource: &state.Resource{Samples: samples}}}})
			time.Sleep(5 * time.Second)
			want := []bool{false, ready > 0}

			got, err := recoveries.Recovered(t.Context(), "", alerts)
			if err != nil || !slices.Equal(got, want) {
				t.Errorf("with %v ready pods, got %v, %v; want %v", ready, got, err, want)
			}
			tenant := query.NewCaller(rights{pods: []string{"shop"}})
			got, err = recoveries.Recovered(query.WithCaller(t.Context(), tenant), "shop", alerts)
			if err != nil || !slices.Equal(got, want) {
				t.Errorf("with %v ready pods, a tenant got %v, %v; want %v", ready, got, err, want)
			}
			// The response would have these notes as warnings.
			if notes := tenant.LeftOut(); len(notes) > 0 {
				t.Errorf("a tenant got the notes %q", notes)
			}
			time.Sleep(3 * time.Minute)
		}
	})
}
