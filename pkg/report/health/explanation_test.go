package health

import (
	"strings"
	"testing"

	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// scaler returns an autoscaler for 2 to 10 pods that targets 70 % of the CPU request. A condition has a type, a status and a reason.
func scaler(current, desired float64, conditions ...[3]string) *state.Object {
	r := &state.Resource{Samples: []state.Sample{
		{Metric: autoscalerPrefix + "spec_min_replicas", Value: 2},
		{Metric: autoscalerPrefix + "spec_max_replicas", Value: 10},
		{Metric: autoscalerPrefix + "status_current_replicas", Value: current},
		{Metric: autoscalerPrefix + "status_desired_replicas", Value: desired},
		{Metric: autoscalerPrefix + "spec_target_metric", Labels: state.Labels{{"metric_name", "cpu"}, {"metric_target_type", "utilization"}}, Value: 70},
	}}
	for _, c := range conditions {
		r.Samples = append(r.Samples, state.Sample{Metric: autoscalerPrefix + "status_condition", Labels: state.Labels{{"condition", c[0]}, {"status", c[1]}}, Value: 1})
		r.Conditions = append(r.Conditions, state.Condition{Type: c[0], Reason: c[2]})
	}
	return &state.Object{Resource: r}
}

func TestExplain(t *testing.T) {
	cpu := state.Resources{Requests: state.Amounts{{Resource: "cpu", Value: 1}}}
	app := state.Container{Name: "app", Resources: cpu}
	pod := func(node string, own state.Resources, containers ...state.Container) []*state.Object {
		return []*state.Object{{Pod: &state.Pod{Node: node, Spec: &state.PodSpec{Resources: own, Containers: containers}}}}
	}
	usual := pod("n1", state.Resources{}, state.Container{Name: "setup", Role: state.Init}, app)
	active := [3]string{"ScalingActive", "true"}
	noUsage := [3]string{"ScalingActive", "false", "FailedGetResourceMetric"}
	tests := map[string]struct {
		autoscaler *state.Object
		pods       []*state.Object
		want       string
		isActive   bool
	}{
		"no request":     {scaler(2, 0, noUsage), pod("n1", state.Resources{}, app, state.Container{Name: "proxy"}), "cpu request, which the container proxy lacks", false},
		"pod's request":  {scaler(2, 0, noUsage), pod("n1", cpu, state.Container{Name: "proxy"}), "returns no usage", false},
		"no usage":       {scaler(2, 0, noUsage), usual, "returns no usage", false},
		"unknown reason": {scaler(2, 0, [3]string{"ScalingActive", "false", "New"}), usual, "It keeps the current number", false},
		"refused":        {scaler(2, 4, active, [3]string{"AbleToScale", "false", "FailedUpdateScale"}), usual, "has refused", false},
		"scaled to zero": {scaler(0, 0, [3]string{"ScalingActive", "false", "ScalingDisabled"}), nil, "scaled to zero", false},
		"new":            {scaler(0, 0), usual, "has not evaluated", false},
		"maximum":        {scaler(10, 10, active, [3]string{"ScalingLimited", "true", "TooManyReplicas"}), usual, "Raise maxReplicas", true},
		"policy":         {scaler(4, 8, active, [3]string{"ScalingLimited", "true", "ScaleUpLimit"}), usual, "limit how fast", true},
		"scaling":        {scaler(4, 6, active), usual, "from 4 to 6 pods", true},
		"no room":        {scaler(6, 6, active), pod("", state.Resources{}, app), "have no node", true},
		"minimum":        {scaler(2, 2, active), usual, "its minimum. It targets cpu at 70 % of the request.", true},
		"steady":         {scaler(5, 5, active), usual, "near their targets", true},
	}
	for name, test := range tests {
		if got := Explain(test.autoscaler, test.pods); !strings.Contains(got, test.want) {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
		if got := OfAutoscaler("web", test.autoscaler).Desired != nil; got != test.isActive {
			t.Errorf("%s: it has a desired size: got %t", name, got)
		}
	}
}
