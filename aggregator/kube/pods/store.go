package pods

import (
	"cmp"
	"errors"
	"fmt"
	"iter"
	"log/slog"
	"reflect"
	"slices"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	corev1 "k8s.io/api/core/v1"

	"github.com/rollcall-metrics/rollcall/aggregator/kube/kubestate"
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
}

// A Store holds the cluster's running and pending pods. It is safe for concurrent use.
// Readers and updates do not block each other.
//
// The Store is empty until the API server has listed all pods. During a later outage it
// keeps the last known state.
type Store struct {
	cfg      Config
	log      *slog.Logger
	watcher  *watcher.Watcher
	interner *interner

	running atomic.Pointer[index] // nil: not listed yet; replaced by one goroutine at a time
	// pending holds the pods that are not running yet. Only PromQL reports them.
	pending atomic.Pointer[index]

	departures departures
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

// States returns the running and pending pods in a namespace. An empty namespace selects all
// pods. It returns nil if the API server has not listed them.
func (s *Store) States(namespace string) iter.Seq[*kubestate.Pod] {
	x := s.running.Load()
	if x == nil {
		return nil
	}
	return func(yield func(*kubestate.Pod) bool) {
		for _, x := range []*index{x, indexIn(&s.pending)} {
			for p := range x.all(namespace) {
				if !yield(p.stateOf()) {
					return
				}
			}
		}
	}
}

// Namespaces returns the sorted namespaces that have running or pending pods.
func (s *Store) Namespaces() []string {
	names := slices.AppendSeq(slices.Collect(s.index().namespaces()), indexIn(&s.pending).namespaces())
	slices.Sort(names)
	return slices.Compact(names)
}

func (s *Store) index() *index { return indexIn(&s.running) }

// indexIn loads p. It returns an empty index instead of nil.
func indexIn(p *atomic.Pointer[index]) *index {
	if x := p.Load(); x != nil {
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

// wants reports whether p belongs in the store. The field selector already excludes finished
// pods from lists and watches.
func (s *Store) wants(p *corev1.Pod) bool {
	return p.Status.Phase != corev1.PodSucceeded && p.Status.Phase != corev1.PodFailed &&
		(len(s.cfg.Namespaces) == 0 || slices.Contains(s.cfg.Namespaces, p.Namespace))
}

// stored returns the running or pending pod with that name, or nil.
func (s *Store) stored(namespace, name string) *Pod {
	return cmp.Or(s.index().get(namespace, name), indexIn(&s.pending).get(namespace, name))
}

// convert returns p as a Pod. It returns the stored Pod if no field of it has changed.
func (s *Store) convert(p *corev1.Pod) *Pod {
	s.interner.mu.Lock()
	defer s.interner.mu.Unlock()
	name := p.Name + uidOf(p) // one string for both: 16 bytes less
	kept := Pod{
		Namespace: s.interner.shared(p.Namespace),
		Name:      name[:len(p.Name)], UID: name[len(p.Name):],
		Node:   s.interner.shared(p.Spec.NodeName),
		Labels: s.interner.labels(p.Labels),

		Containers: s.interner.shared(runningIn(p)),
		Ended:      endedIn(p),

		start: seconds(&p.CreationTimestamp), spec: s.interner.specOf(p), state: s.interner.stateOf(p),
	}
	if p.Status.StartTime != nil {
		kept.start = seconds(p.Status.StartTime)
	}
	if kept.Containers == "" {
		kept.Idle = s.interner.shared(idleIn(p))
	}
	known := s.stored(p.Namespace, p.Name)
	if known != nil && reflect.DeepEqual(known.state, kept.state) {
		kept.state = known.state
	}
	if known != nil && *known == kept {
		return known
	}
	return &kept
}
