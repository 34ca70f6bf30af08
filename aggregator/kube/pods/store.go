package pods

import (
	"errors"
	"fmt"
	"iter"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	corev1 "k8s.io/api/core/v1"

	"github.com/rollcall-metrics/rollcall/aggregator/kube/monitors"
	"github.com/rollcall-metrics/rollcall/aggregator/kube/objects"
	"github.com/rollcall-metrics/rollcall/aggregator/kube/watcher"
)

// A Config configures a [Store].
type Config struct {
	// Pods is the client for all namespaces.
	Pods watcher.Client[*corev1.PodList]
	// Namespaces restricts the store to these namespaces. Empty means all.
	Namespaces []string
	// Feed, if not nil, receives the same Pods.
	Feed *objects.Feed[corev1.Pod]
	// Targets, if not nil, receives them too.
	Targets *monitors.PodStore
}

// A Store holds the cluster's running pods, and the nodes of the others. It is safe for concurrent use.
// Readers and updates do not block each other.
//
// The Store is empty until the API server has listed all pods. During a later outage it
// keeps the last known state.
type Store struct {
	cfg      Config
	log      *slog.Logger
	watcher  *watcher.Watcher
	interner *interner

	running   atomic.Pointer[index] // nil: not listed yet; replaced by one goroutine at a time
	locations locations
}

// New returns a Store, which is empty until [Store.Run]. It registers the store's metrics
// with reg, so call it once per registry.
func New(cfg Config, metrics *watcher.Metrics, log *slog.Logger, reg prometheus.Registerer) *Store {
	s := &Store{cfg: cfg, log: log, interner: newInterner()}
	s.watcher = watcher.New("pods", s.impact, log, metrics)
	s.register(reg)
	return s
}

// Synced returns nil once the API server has listed all pods, even if it fails later. Until
// then it returns an error for the operator that states what failed, since when, and how to
// fix it.
func (s *Store) Synced() error {
	if s.running.Load() != nil {
		return nil
	}
	if _, failed := s.watcher.State(); failed != nil {
		return fmt.Errorf("requests to the API server for pods have failed since %s (%s: %w).%s", failed.Since.UTC().Format(time.RFC3339),
			failed.Verb, failed.Err, failed.Hint("pods, with a ClusterRole"))
	}
	return errors.New("the API server has not listed the pods yet")
}

// Get returns the running pod with that name, and whether there is one.
func (s *Store) Get(namespace, name string) (*Pod, bool) {
	p := s.index().get(namespace, name)
	return p, p != nil
}

// All returns a snapshot of the running pods in a namespace, sorted by namespace and name.
// An empty namespace selects all pods.
func (s *Store) All(namespace string) iter.Seq[*Pod] { return s.index().all(namespace) }

// Namespaces returns the sorted namespaces that have pods in any phase.
func (s *Store) Namespaces() []string {
	names := append(slices.Collect(s.index().namespaces()), s.locations.namespaces()...)
	slices.Sort(names)
	return slices.Compact(names)
}

// index returns the running pods, or an empty index before the first list.
func (s *Store) index() *index {
	if x := s.running.Load(); x != nil {
		return x
	}
	return &index{}
}

// impact describes the store's contents while the API server is down.
func (s *Store) impact() string {
	if s.running.Load() == nil {
		return "no pods are known"
	}
	return "the pods that were listed last are still used"
}

// serves reports whether the store holds the pods of a namespace.
func (s *Store) serves(namespace string) bool {
	return len(s.cfg.Namespaces) == 0 || slices.Contains(s.cfg.Namespaces, namespace)
}

// convert returns p as a Pod. It returns the stored Pod if no field of it has changed.
func (s *Store) convert(p *corev1.Pod) *Pod {
	s.interner.mu.Lock()
	defer s.interner.mu.Unlock()
	kept := Pod{Namespace: s.interner.shared(p.Namespace), Name: p.Name, Node: s.interner.shared(p.Spec.NodeName)}
	if p.Status.Phase != corev1.PodRunning {
		return &kept
	}
	kept.running, kept.UID, kept.Labels, kept.Ended = true, uidOf(p), s.interner.labels(p.Labels), endedIn(p)
	kept.Created = seconds(&p.CreationTimestamp)
	kept.Started = startedIn(p)
	kept.Ready = isReady(p)
	kept.Stateful = isStateful(p)
	kept.Deleting = p.DeletionTimestamp != nil
	kept.Containers = s.interner.shared(runningIn(p))
	if kept.Containers == "" {
		kept.Idle = s.interner.shared(idleIn(p))
	}
	if known := s.index().get(p.Namespace, p.Name); known != nil && *known == kept {
		return known
	}
	return &kept
}
