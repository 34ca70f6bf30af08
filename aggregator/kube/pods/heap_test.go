package pods

import (
	"context"
	"fmt"
	"log/slog"
	"runtime"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/kubernetes"

	"github.com/rollcall-metrics/rollcall/aggregator/changelog"
	"github.com/rollcall-metrics/rollcall/aggregator/kube/monitors"
	"github.com/rollcall-metrics/rollcall/aggregator/kube/objects"
	"github.com/rollcall-metrics/rollcall/aggregator/kube/watcher"
	"github.com/rollcall-metrics/rollcall/aggregator/scrape/discovery"
	"github.com/rollcall-metrics/rollcall/aggregator/scrape/monitor"
	"github.com/rollcall-metrics/rollcall/aggregator/serving"
)

// replicas is the number of pods of each workload.
const replicas = 20

// listRealistic passes a list of pods to a store, with 30 pods on each node.
func listRealistic[T any](t *testing.T, into watcher.Store[corev1.Pod, T], pods int) {
	t.Helper()
	var list []T
	for i := range pods {
		p := realistic(i/replicas*perWorkload+i%replicas, false)
		p.Spec.NodeName = fmt.Sprintf("ip-10-0-0-%d.eu-west-1.compute.internal", i%(pods/30))
		p.Status.HostIP = fmt.Sprintf("10.200.%d.%d", i%(pods/30)/256, i%(pods/30)%256)
		p.Spec.Containers[0].Ports = []corev1.ContainerPort{{Name: "http", ContainerPort: 8080, Protocol: corev1.ProtocolTCP}}
		item, err := into.Convert(p)
		if err != nil {
			t.Fatal(err)
		}
		list = append(list, item)
	}
	into.Replace(list)
}

// The heap covers all that the watch of Pods feeds: the store, the recorder, the index of serving and the discovery.
func TestHeapOfPodsThatAreNoTargets(t *testing.T) {
	const pods, maxBytesPerPod = 9000, 2000
	synctest.Test(t, func(t *testing.T) {
		reg := prometheus.NewRegistry()
		log := slog.New(slog.DiscardHandler)
		metrics := watcher.NewMetrics(reg)
		found := discovery.New(discovery.Config{Config: monitor.Config{Interval: time.Minute}}, log)
		store := New(Config{}, metrics, log, reg)
		recording := objects.Config{
			Client: kubernetes.New(nil), Recorder: changelog.New(changelog.Config{}), Serving: serving.NewIndex(found.TargetsOf), Off: "only Pods",
		}
		all := watcher.Tee[corev1.Pod, objects.Converted, watcher.Pair[monitors.PodItem, *Pod]]{
			First: objects.New(recording, metrics, log).Pods,
			Second: watcher.Tee[corev1.Pod, monitors.PodItem, *Pod]{
				First: monitors.New(monitors.Config{Discovery: found}, metrics, log).Pods(), Second: watchStore{store},
			},
		}
		found.ReplaceServices(nil)
		found.ReplaceMonitors(discovery.ServiceMonitors, nil)
		found.ReplaceMonitors(discovery.PodMonitors, nil)
		ctx, stop := context.WithCancel(t.Context())
		defer stop()
		go found.Run(ctx, nil)

		before := heap()
		listRealistic(t, all, pods)
		time.Sleep(time.Second)
		if err := found.Err(); err != nil {
			t.Fatal(err)
		}
		perPod := (heap() - before) / pods
		runtime.KeepAlive(all)
		t.Logf("%d bytes for each pod", perPod)
		if perPod > maxBytesPerPod {
			t.Errorf("want at most %d bytes", maxBytesPerPod)
		}

		const spec = `{"selector": {"matchLabels": {"app.kubernetes.io/name": "service-0000"}}, "podMetricsEndpoints": [{"port": "http"}]}`
		found.SetMonitor(&monitor.Object{Kind: monitor.PodMonitor, Namespace: "team-000", Name: "late", Spec: spec})
		time.Sleep(time.Second)
		selected := realistic(7, false)
		if got := found.TargetsOf(selected.Namespace, selected.Name); len(got) != 1 || got[0].IP.String() != selected.Status.PodIP {
			t.Errorf("a later monitor gives the targets %v, want one at %s", got, selected.Status.PodIP)
		}
	})
}
