package monitors

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/kubernetes"

	"github.com/rollcall-metrics/rollcall/aggregator/kube/watcher"
	"github.com/rollcall-metrics/rollcall/aggregator/kube/watcher/watchertest"
	"github.com/rollcall-metrics/rollcall/aggregator/scrape/discovery"
	"github.com/rollcall-metrics/rollcall/aggregator/scrape/monitor"
	"github.com/rollcall-metrics/rollcall/aggregator/serving"
	"github.com/rollcall-metrics/rollcall/aggregator/silence"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

func annotatedService(namespace string) *corev1.Service {
	return &corev1.Service{
		ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: "web", Annotations: map[string]string{"prometheus.io/scrape": "true"}},
		Spec: corev1.ServiceSpec{
			Selector: map[string]string{"app": "web"},
			Ports:    []corev1.ServicePort{{Port: 80, TargetPort: intstr.FromInt32(8080), Protocol: corev1.ProtocolTCP}},
		},
	}
}

// The API server of this test lacks the definitions of the monitors.
func TestAnnotationsWorkWithoutDefinitions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		api, log := watchertest.New(t), slog.New(slog.DiscardHandler)
		api.Set(annotatedService("shop"), annotatedService("unserved"))
		cfg := discovery.Config{Config: monitor.Config{Interval: time.Minute}, Annotations: true}
		d, client := discovery.New(cfg, log), api.Config()
		typed := kubernetes.NewForConfigOrDie(client)
		index := silence.NewIndex(nil)
		services := serving.NewIndex(d.TargetsOf)
		w := New(Config{
			Discovery: d, Services: typed.CoreV1().Services(""), Slices: typed.DiscoveryV1().EndpointSlices(""),
			Ingresses: typed.NetworkingV1().Ingresses(""), Custom: dynamic.NewForConfigOrDie(client),
			Served: []string{"shop"}, Trusts: cfg.Trusts, Silences: index, Serving: services,
		}, watcher.NewMetrics(prometheus.NewRegistry()), log)
		noKeys := func(context.Context, monitor.KeyRef) (string, error) { return "", errors.New("no such Secret") }
		var running sync.WaitGroup
		running.Go(func() { w.Run(t.Context()) })
		running.Go(func() { d.Run(t.Context(), noKeys) })
		t.Cleanup(running.Wait)

		item := func(p *corev1.Pod) PodItem {
			converted, _ := w.Pods().Convert(p)
			return converted
		}
		want := func(urls string) {
			t.Helper()
			time.Sleep(time.Minute)
			var got []string
			for _, target := range d.Update("node-1").List.Targets {
				got = append(got, target.URL)
			}
			if err := d.Err(); err != nil || strings.Join(got, " ") != urls {
				t.Errorf("got %v and %v, want %q", got, err, urls)
			}
		}
		w.Pods().Replace([]PodItem{item(runningPod("shop")), item(runningPod("unserved"))})
		want("http://10.0.0.1:8080/metrics")
		if notes := d.Report(func(string) bool { return true }).Notes; !strings.Contains(fmt.Sprint(notes), "lacks the CRDs of these kinds: ServiceMonitor, PodMonitor, Probe, ScrapeConfig.") {
			t.Errorf("got the notes %q", notes)
		}

		pod := &state.Object{Labels: state.Labels{{"app", "web"}}}
		name := runningPod("shop").Name
		services.ReplacePods([]serving.Pod{{Namespace: "shop", Name: name, Object: pod, Template: &serving.Template{}}})
		served := services.Workload("shop", pod.Workload(name))
		if len(served.Backends) == 0 || fmt.Sprint(served.Probes) != fmt.Sprint([]serving.Probe{{Path: "/metrics", PerSecond: 1.0 / 60}}) {
			t.Errorf("the index of serving lacks the Service or the target: %+v", served)
		}
		if problem := services.Unknown() + services.Unwatched(serving.ByTraefik); problem != "" {
			t.Error(problem)
		}

		if index.Loading() {
			t.Error("messages wait for the silences of kinds that are not defined")
		}

		api.SetDown(true)
		time.Sleep(time.Minute)
		if got := fmt.Sprint(d.Report(func(string) bool { return true }).Problems); d.IsCurrent() || !strings.Contains(got, "changes of services are not seen") {
			t.Errorf("without the API server: got %s", got)
		}
		api.SetDown(false)
		time.Sleep(time.Minute)
		want("http://10.0.0.1:8080/metrics")

		finished := runningPod("shop")
		finished.Status.Phase = corev1.PodSucceeded
		w.Pods().Set(item(finished))
		want("")
	})
}
