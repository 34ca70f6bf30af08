package autoscalers

import (
	"context"
	"log/slog"
	"slices"
	"sync"

	autoscaling "k8s.io/api/autoscaling/v2"

	"github.com/rollcall-metrics/rollcall/aggregator/kube/watcher"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

const pageSize = 500

// Workloads has the current states of objects. *changelog.Recorder implements it.
type Workloads interface {
	Current(kind state.Kind, namespace, name string) (state.Ref, *state.Object, bool)
}

// A Store holds all autoscalers. It is safe for concurrent use.
type Store struct {
	client    watcher.Client[*autoscaling.HorizontalPodAutoscalerList]
	watcher   *watcher.Watcher
	workloads Workloads

	mu sync.RWMutex
	// namespaces has the autoscalers by namespace and name.
	namespaces map[string]map[string]*autoscaler
}

// New returns a Store, which is empty until Run. The client must cover all namespaces.
func New(client watcher.Client[*autoscaling.HorizontalPodAutoscalerList], workloads Workloads, metrics *watcher.Metrics, log *slog.Logger) *Store {
	impact := func() string { return "autoscalers get no value while a part of their metric is missing" }
	return &Store{client: client, workloads: workloads, watcher: watcher.New("horizontalpodautoscalers", impact, log, metrics)}
}

// Run watches the autoscalers until ctx ends.
func (s *Store) Run(ctx context.Context) {
	source := watcher.Source[*autoscaling.HorizontalPodAutoscalerList]{Client: s.client, PageSize: pageSize, Optional: true}
	watcher.Run(ctx, s.watcher, source, watchStore{s})
}

// CannotScaleDown reports whether autoscalers of a namespace use a metric, and a value cannot make any of them scale down.
// It returns false while the watch fails.
func (s *Store) CannotScaleDown(namespace string, metric Metric, value float64) bool {
	if _, failed := s.watcher.State(); failed != nil {
		return false
	}
	s.mu.RLock()
	defer s.mu.RUnlock()
	isUsed := false
	for _, a := range s.namespaces[namespace] {
		for _, t := range a.targets {
			if t.metric != metric {
				continue
			}
			if a.mayScaleDown(t, value, s.readyReplicas(a)) {
				return false
			}
			isUsed = true
		}
	}
	return isUsed
}

// ScaleOnly reports whether autoscalers of a namespace use a metric, and all of them scale one workload.
func (s *Store) ScaleOnly(namespace string, metric Metric, workload state.Owner) bool {
	s.mu.RLock()
	defer s.mu.RUnlock()
	isUsed := false
	for _, a := range s.namespaces[namespace] {
		if !slices.ContainsFunc(a.targets, func(t target) bool { return t.metric == metric }) {
			continue
		}
		if a.workload != workload {
			return false
		}
		isUsed = true
	}
	return isUsed
}

// readyReplicas assumes that all replicas of an unknown workload are ready.
func (s *Store) readyReplicas(a *autoscaler) int32 {
	_, workload, exists := s.workloads.Current(a.workload.Kind, a.name.Namespace, a.workload.Name)
	if !exists {
		return a.replicas
	}
	for _, metric := range []string{"kube_deployment_status_replicas_ready", "kube_statefulset_status_replicas_ready", "kube_replicaset_status_ready_replicas"} {
		if ready, ok := workload.Resource.Lookup(metric); ok {
			return int32(ready)
		}
	}
	return a.replicas
}

// watchStore implements [watcher.Store].
type watchStore struct{ *Store }

func (watchStore) Convert(a *autoscaling.HorizontalPodAutoscaler) (*autoscaler, error) {
	return convert(a), nil
}

func (s watchStore) Set(a *autoscaler) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.set(a)
}

func (s watchStore) Delete(a *autoscaler) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.namespaces[a.name.Namespace], a.name.Name)
	if len(s.namespaces[a.name.Namespace]) == 0 {
		delete(s.namespaces, a.name.Namespace)
	}
}

func (s watchStore) Replace(all []*autoscaler) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.namespaces = map[string]map[string]*autoscaler{}
	for _, a := range all {
		s.set(a)
	}
}

// set needs s.mu.
func (s watchStore) set(a *autoscaler) {
	if s.namespaces[a.name.Namespace] == nil {
		s.namespaces[a.name.Namespace] = map[string]*autoscaler{}
	}
	s.namespaces[a.name.Namespace][a.name.Name] = a
}
