package pods

import (
	"context"
	"errors"
	"fmt"

	corev1 "k8s.io/api/core/v1"

	"github.com/rollcall-metrics/rollcall/aggregator/kube/monitors"
	"github.com/rollcall-metrics/rollcall/aggregator/kube/objects"
	"github.com/rollcall-metrics/rollcall/aggregator/kube/watcher"
)

// pageSize is the number of pods in one list request, as in kubectl and client-go.
const pageSize = 500

// Run watches the Pods until ctx ends.
func (s *Store) Run(ctx context.Context) {
	check := func(page *corev1.PodList, _ bool, err error) error {
		if err == nil && page.ResourceVersion == "" {
			// An API server always sets it. Check it because {} also decodes to an empty list.
			return errors.New("the list of pods is not the API server's: it has no resource version")
		}
		return err
	}
	from := watcher.Source[*corev1.PodList]{Client: s.cfg.Pods, PageSize: pageSize, Check: check}
	if s.cfg.Targets == nil {
		objects.RunWith(ctx, s.watcher, from, watchStore{s}, s.cfg.Feed)
		return
	}
	s.watcher.Notify(s.cfg.Targets.Report)
	both := watcher.Tee[corev1.Pod, monitors.PodItem, *Pod]{First: s.cfg.Targets, Second: watchStore{s}}
	objects.RunWith(ctx, s.watcher, from, both, s.cfg.Feed)
}

// watchStore implements [watcher.Store].
type watchStore struct{ *Store }

// Convert returns nil if p is outside the served namespaces.
func (s watchStore) Convert(p *corev1.Pod) (*Pod, error) {
	switch {
	case p.Namespace == "" || p.Name == "":
		return nil, fmt.Errorf("a pod has no name: %q in namespace %q", p.Name, p.Namespace)
	case !s.serves(p.Namespace):
		return nil, nil
	}
	return s.convert(p), nil
}

func (s watchStore) Set(p *Pod) {
	if p == nil {
		return
	}
	x := s.index()
	was := x.get(p.Namespace, p.Name)
	if p == was {
		return // No stored field has changed, which is usual.
	}
	if was != nil && was.Node != p.Node {
		s.locations.depart(was)
	}
	if p.running {
		s.running.Store(x.with(p))
		s.locations.remove(p)
	} else {
		s.locations.set(p)
		s.running.Store(x.without(p.Namespace, p.Name))
	}
}

// Delete removes the pod by name, whatever its UID: the event means that no pod has that
// name any more.
func (s watchStore) Delete(p *Pod) {
	if p == nil {
		return
	}
	if was := s.index().get(p.Namespace, p.Name); was != nil {
		s.locations.depart(was)
		s.running.Store(s.index().without(p.Namespace, p.Name))
	}
	s.locations.remove(p)
}

func (s watchStore) Replace(list []*Pod) {
	var running, others []*Pod
	for _, p := range list {
		switch {
		case p == nil:
		case p.running:
			running = append(running, p)
		default:
			others = append(others, p)
		}
	}
	s.locations.restart(others)
	if first := s.running.Swap(indexOf(running)) == nil; first {
		s.log.Info("pods listed by the API server", "pods", len(running), "labelSets", s.interner.count())
	}
}
