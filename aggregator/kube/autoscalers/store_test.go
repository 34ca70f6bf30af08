package autoscalers

import (
	"log/slog"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	apps "k8s.io/api/apps/v1"
	autoscaling "k8s.io/api/autoscaling/v2"
	"sigs.k8s.io/yaml"

	"github.com/rollcall-metrics/rollcall/aggregator/kube/resources"
	"github.com/rollcall-metrics/rollcall/aggregator/kube/watcher"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// twoReady has Deployments with two ready replicas.
type twoReady struct{}

func (twoReady) Current(kind state.Kind, _, _ string) (state.Ref, *state.Object, bool) {
	d := &apps.Deployment{Status: apps.DeploymentStatus{ReadyReplicas: 2}}
	return state.Ref{}, &state.Object{Resource: resources.ConvertDeployment(d)}, kind == state.KindDeployment
}

func TestCannotScaleDown(t *testing.T) {
	const (
		service = `{object: {describedObject: {kind: Service, name: web}, metric: {name: requests}, target: {type: AverageValue, averageValue: 50}}}`
		queue   = `{external: {metric: {name: Queue, selector: {matchLabels: {q: a}}}, target: {type: Value, value: 10}}}`
		pods    = `{pods: {metric: {name: requests}, target: {averageValue: 500m}}}`
		four    = `{currentReplicas: 4}`
	)
	ofService := Metric{Type: autoscaling.ObjectMetricSourceType, Name: "requests", Kind: "service", Object: "web"}
	ofOtherService := Metric{Type: autoscaling.ObjectMetricSourceType, Name: "requests", Kind: "service", Object: "cart"}
	ofQueue := Metric{Type: autoscaling.ExternalMetricSourceType, Name: "queue", Selector: "q=a"}
	ofPods := Metric{Type: autoscaling.PodsMetricSourceType, Name: "requests"}
	for _, tt := range []struct {
		name, kind, spec, status string
		metric                   Metric
		value                    float64
		want                     bool
	}{
		{"needs all replicas", "Deployment", service, four, ofService, 151, true},
		{"needs one less", "Deployment", service, four, ofService, 150, false},
		{"is scaling up", "Deployment", service, `{currentReplicas: 4, desiredReplicas: 8}`, ofService, 300, false},
		{"at the minimum", "Deployment", service, `{currentReplicas: 1}`, ofService, 0, true},
		{"without a status", "Deployment", service, `{}`, ofService, 100, false},
		{"another object", "Deployment", service, four, ofOtherService, 1000, false},
		{"a value, with all replicas ready", "Rollout", queue, four, ofQueue, 10, true},
		{"a value, with half of them ready", "Deployment", queue, four, ofQueue, 15, false},
		{"a value that makes up for them", "Deployment", queue, four, ofQueue, 16, true},
		{"a pod at the target", "Deployment", pods, four, ofPods, 0.5, true},
		{"a pod below it", "Deployment", pods, four, ofPods, 0.49, false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			text := `{metadata: {namespace: shop, name: web}, spec: {maxReplicas: 9, scaleTargetRef: {kind: ` + tt.kind + `}, metrics: [` + tt.spec + `]}, status: ` + tt.status + `}`
			var a autoscaling.HorizontalPodAutoscaler
			if err := yaml.UnmarshalStrict([]byte(text), &a); err != nil {
				t.Fatal(err)
			}
			s := New(nil, twoReady{}, watcher.NewMetrics(prometheus.NewRegistry()), slog.New(slog.DiscardHandler))
			watchStore{s}.Replace([]*autoscaler{convert(&a)})
			if got := s.CannotScaleDown("shop", tt.metric, tt.value); got != tt.want {
				t.Errorf("got %t for %v", got, tt.value)
			}
			if s.CannotScaleDown("bank", tt.metric, tt.value) {
				t.Error("the autoscaler counts for another namespace")
			}
			watchStore{s}.Delete(convert(&a))
			if s.CannotScaleDown("shop", tt.metric, tt.value) {
				t.Error("the autoscaler counts after its deletion")
			}
		})
	}
}
