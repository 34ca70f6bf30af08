package resources

import (
	"slices"
	"testing"

	autoscalingv2 "k8s.io/api/autoscaling/v2"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/rollcall-metrics/rollcall/pkg/state"
)

func TestAutoscalerKeepsOnlyItsTroubles(t *testing.T) {
	type condition = autoscalingv2.HorizontalPodAutoscalerCondition
	for name, c := range map[string]struct {
		condition condition
		want      []state.Condition
	}{
		"able to scale": {condition{Type: "AbleToScale", Status: "True", Reason: "ScaleDownStabilized"}, nil},
		"not limited":   {condition{Type: "ScalingLimited", Status: "False", Reason: "DesiredWithinRange"}, nil},
		"limited": {
			condition{Type: "ScalingLimited", Status: "True", Reason: "TooManyReplicas"},
			[]state.Condition{{Type: "ScalingLimited", Status: "True", Reason: "TooManyReplicas", Since: 100}},
		},
		"a time that changes with each attempt": {
			condition{Type: "AbleToScale", Status: "False", Reason: "FailedUpdateScale"},
			[]state.Condition{{Type: "AbleToScale", Status: "False", Reason: "FailedUpdateScale"}},
		},
	} {
		c.condition.LastTransitionTime = metav1.Unix(100, 0)
		var a autoscalingv2.HorizontalPodAutoscaler
		a.Status.Conditions = []condition{c.condition}
		if got := ConvertAutoscaler(&a).Conditions; !slices.Equal(got, c.want) {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}
