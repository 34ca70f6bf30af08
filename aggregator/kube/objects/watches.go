package objects

import (
	"context"
	"errors"
	"log/slog"
	"sync"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes"

	"github.com/rollcall-metrics/rollcall/aggregator/changelog"
	"github.com/rollcall-metrics/rollcall/aggregator/kube/resources"
	"github.com/rollcall-metrics/rollcall/aggregator/kube/watcher"
	"github.com/rollcall-metrics/rollcall/aggregator/serving"
	"github.com/rollcall-metrics/rollcall/aggregator/silence"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// pageSize is the number of objects in one list request. All kinds are listed at once, and each workload
// has a pod template, so it is smaller than that of Pods.
const pageSize = 200

// A Config configures [Watches].
type Config struct {
	Client   kubernetes.Interface
	Recorder *changelog.Recorder
	// Silences may be nil. Home is Rollcall's namespace.
	Silences *silence.Index
	Home     string
	// Serving takes the pods, and the thresholds of workloads. It may be nil.
	Serving *serving.Index
	// Namespaces are the served namespaces. Empty means all. The objects of others are dropped from each
	// page of a list, so that they take no memory.
	Namespaces []string
	// Off, if not empty, is the reason why nothing but Nodes and Pods is watched, with the remedy.
	Off string
	// Refusal returns the reason why a kind is not watched if a verb is forbidden, with the remedy. The
	// default refers to the aggregator's service account.
	Refusal func(verb, resource string) string
}

// Watches records the cluster's objects.
type Watches struct {
	cfg     Config
	log     *slog.Logger
	metrics *watcher.Metrics

	converter converter
	owners    *owners
	work      []func(context.Context)

	// Nodes and Pods must be given to the watches of those kinds.
	Nodes *Feed[corev1.Node]
	Pods  *Feed[corev1.Pod]
}

// New returns Watches, which send no request until [Watches.Run].
func New(cfg Config, metrics *watcher.Metrics, log *slog.Logger) *Watches {
	w := &Watches{cfg: cfg, log: log, metrics: metrics}
	w.owners = newOwners(cfg.Recorder, cfg.Serving, &w.converter.owners)
	w.work = append(w.work, w.owners.run)
	w.Nodes = newFeed(w, state.KindNode, "nodes", w.converter.node)
	w.Pods = newFeed(w, state.KindPod, "pods", w.converter.pod)

	apps, batch, core := cfg.Client.AppsV1(), cfg.Client.BatchV1(), cfg.Client.CoreV1()
	addKind(w, state.KindReplicaSet, "replicasets.apps", apps.ReplicaSets(""), resources.ConvertReplicaSet)
	addKind(w, state.KindJob, "jobs.batch", batch.Jobs(""), resources.ConvertJob)
	addKind(w, state.KindDeployment, "deployments.apps", apps.Deployments(""), resources.ConvertDeployment)
	addKind(w, state.KindStatefulSet, "statefulsets.apps", apps.StatefulSets(""), resources.ConvertStatefulSet)
	addKind(w, state.KindDaemonSet, "daemonsets.apps", apps.DaemonSets(""), resources.ConvertDaemonSet)
	addKind(w, state.KindCronJob, "cronjobs.batch", batch.CronJobs(""), resources.ConvertCronJob)
	addKind(w, state.KindAutoscaler, "horizontalpodautoscalers.autoscaling", cfg.Client.AutoscalingV2().HorizontalPodAutoscalers(""), resources.ConvertAutoscaler)
	addKind(w, state.KindBudget, "poddisruptionbudgets.policy", cfg.Client.PolicyV1().PodDisruptionBudgets(""), resources.ConvertBudget)
	addKind(w, state.KindQuota, "resourcequotas", core.ResourceQuotas(""), resources.ConvertQuota)
	addKind(w, state.KindVolume, "persistentvolumes", core.PersistentVolumes(), resources.ConvertVolume)
	addKind(w, state.KindClaim, "persistentvolumeclaims", core.PersistentVolumeClaims(""), resources.ConvertClaim)
	addKind(w, state.KindNamespace, "namespaces", core.Namespaces(), resources.ConvertNamespace)

	events := &eventFeed{newStatus(cfg, state.KindEvent, "events"), w}
	warnings := fields.OneTermEqualSelector("type", corev1.EventTypeWarning).String()
	// The recorder assigns each event to the node and the workload of its subject.
	addWatch(w, &events.status, watcher.Source[*corev1.EventList]{Client: core.Events(""), Fields: warnings}, events, events.report, w.Nodes.first, w.Pods.first)
	return w
}

// Run watches all kinds but Nodes and Pods until ctx ends.
func (w *Watches) Run(ctx context.Context) {
	var wg sync.WaitGroup
	for _, work := range w.work {
		wg.Go(func() { work(ctx) })
	}
	wg.Wait()
}

// addKind adds the watch of a kind that is recorded as a [state.Resource].
func addKind[L list, O any, P object[O]](w *Watches, kind state.Kind, resource string, client watcher.Client[L], convert func(P) *state.Resource) {
	feed := newFeed(w, kind, resource, func(o P) *state.Object { return w.converter.resource(o, convert(o)) })
	if w.cfg.Off == "" {
		w.cfg.Silences.Await(kind)
	}
	addWatch(w, &feed.status, watcher.Source[L]{Client: client}, feed, feed.report)
}

// A list is a list of Kubernetes objects.
type list interface {
	runtime.Object
	metav1.ListInterface
}

// addWatch adds an optional watch, unless recording is off. It starts once the channels are closed.
func addWatch[L list, O, T any](w *Watches, s *status, from watcher.Source[L], into watcher.Store[O, T], report func(*watcher.Failure), after ...chan struct{}) {
	if w.cfg.Off != "" {
		s.recorder.SetStatus(s.kind, changelog.Status{Unwatched: w.cfg.Off})
		w.owners.attempt(s.kind)
		return
	}
	from.PageSize, from.Optional = pageSize, true
	from.Check = func(page L, _ bool, err error) error {
		if err == nil && page.GetResourceVersion() == "" { // {} also decodes to an empty list.
			return errors.New("the list is not the API server's: it has no resource version")
		}
		return err
	}
	one := watcher.New(s.resource, func() string { return "their changes are not recorded" }, w.log, w.metrics)
	one.Notify(report)
	w.work = append(w.work, func(ctx context.Context) {
		for _, listed := range after {
			select {
			case <-listed:
			case <-ctx.Done():
				return
			}
		}
		watcher.Run(ctx, one, from, into)
	})
}
