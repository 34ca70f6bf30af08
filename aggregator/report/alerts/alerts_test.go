package alerts

import (
	"context"
	"errors"
	"slices"
	"testing"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/alert"
	"github.com/rollcall-metrics/rollcall/pkg/report/problems"
)

func TestDistinguishingLabels(t *testing.T) {
	all := labels.FromStrings("alertname", "SiteDown", "severity", "page", "namespace", "shop", "instance", "https://shop.example", "job", "probe")
	if got, want := distinguishing(all), `instance="https://shop.example", job="probe"`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

// recoveryOf reports that the alerts with one name have recovered, or fails.
type recoveryOf struct {
	name string
	err  error
}

func (r recoveryOf) Recovered(_ context.Context, _ string, alerts []problems.Firing) (recovered []bool, _ error) {
	for _, a := range alerts {
		recovered = append(recovered, a.Name == r.name)
	}
	return recovered, r.err
}

func TestMarkRecovered(t *testing.T) {
	all := []alert.Alert{
		{State: alert.Firing, Labels: labels.FromStrings("alertname", "NodeNotReady")},
		{State: alert.Firing, Labels: labels.FromStrings("alertname", "WorkloadDown")},
		{State: alert.Pending, Labels: labels.FromStrings("alertname", "WorkloadDown")},
	}
	for name, tt := range map[string]struct {
		err  error
		want []bool
	}{
		"only a firing alert":       {nil, []bool{false, true, false}},
		"a limit omits the alert":   {nil, []bool{false}},
		"the states are unreadable": {errors.New("refused"), []bool{false, false, false}},
	} {
		t.Run(name, func(t *testing.T) {
			s := &Source{Recoveries: recoveryOf{"WorkloadDown", tt.err}}
			listed := newAlerts(all[:len(tt.want)])
			s.markRecovered(t.Context(), "", all, listed)
			if !slices.EqualFunc(listed, tt.want, func(a Alert, want bool) bool { return a.Recovered == want }) {
				t.Errorf("got %+v, want the marks %v", listed, tt.want)
			}
		})
	}
}
