package pods

import (
	"context"
	"errors"
	"fmt"

	corev1 "k8s.io/api/core/v1"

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
	objects.RunWith(ctx, s.watcher, from, watchStore{s}, s.cfg.Feed)
}

// watchStore implements [watcher.Store].
type watchStore struct{ *Store }

// Convert returns a Pod without a state if p does not belong in the store.
func (s watchStore) Convert(p *corev1.Pod) (*Pod, error) {
	switch {
	case p.Namespace == "" || p.Name == "":
		return nil, fmt.Errorf("a pod has no name: %q in namespace %q", p.Name, p.Namespace)
	case !s.wants(p):
		return &Pod{Namespace: p.Namespace, Name: p.Name}, nil
	}
	return s.convert(p), nil
}

func (s watchStore) Set(p *Pod) {
	if p.state == nil {
		s.Delete(p)
		return
	}
	into, other := &s.running, &s.pending
	if p.state.phase != string(corev1.PodRunning) {
		into, other = other, into
	}
	// A pod that changes its phase is in neither index for a moment.
	if was := s.stored(p.Namespace, p.Name); was != nil && (was.Node != p.Node || was.state.phase != p.state.phase) {
		s.departures.add(was)
	}
	other.Store(indexIn(other).without(p.Namespace, p.Name))
	// Convert returns the stored pointer if no stored field has changed, which is usual.
	if now := indexIn(into); p != now.get(p.Namespace, p.Name) {
		into.Store(now.with(p))
	}
}

// Delete removes the pod by name, whatever its UID: the event means that no pod has that
// name any more.
func (s watchStore) Delete(p *Pod) {
	s.departures.add(s.stored(p.Namespace, p.Name))
	s.running.Store(s.index().without(p.Namespace, p.Name))
	s.pending.Store(indexIn(&s.pending).without(p.Namespace, p.Name))
}

func (s watchStore) Replace(list []*Pod) {
	var running, pending []*Pod
	for _, p := range list {
		switch {
		case p.state == nil:
		case p.state.phase == string(corev1.PodRunning):
			running = append(running, p)
		default:
			pending = append(pending, p)
		}
	}
	s.departures.restart()
	s.pending.Store(indexOf(pending))
	if first := s.running.Swap(indexOf(running)) == nil; first {
		s.log.Info("pods listed by the API server", "pods", len(running), "labelSets", s.interner.count())
	}
}
