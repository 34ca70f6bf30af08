package nodes

import (
	"context"
	"errors"
	"log/slog"
	"reflect"

	corev1 "k8s.io/api/core/v1"

	"github.com/rollcall-metrics/rollcall/aggregator/copies/placement"
	"github.com/rollcall-metrics/rollcall/aggregator/kube/objects"
	"github.com/rollcall-metrics/rollcall/aggregator/kube/watcher"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
)

// pageSize is the number of nodes in one list request. It is smaller than that of
// pods because a node lists its images, and a page is decoded at once.
const pageSize = 250

// watchNodes keeps c.nodes in sync with the API server until ctx ends.
func (c *Store) watchNodes(ctx context.Context) {
	check := func(page *corev1.NodeList, first bool, err error) error {
		if err == nil && first && len(page.Items) == 0 {
			// With no nodes, every result would look complete. Such a response is probably
			// not from an API server: {} also decodes to an empty list.
			return errors.New("the list of nodes is empty")
		}
		return err
	}
	from := watcher.Source[*corev1.NodeList]{Client: c.cfg.Nodes, PageSize: pageSize, Check: check}
	objects.RunWith(ctx, c.nodeWatcher, from, nodeStore{c}, c.cfg.Feed)
}

// nodeStore is the [watcher.Store] for Nodes.
type nodeStore struct{ *Store }

func (s nodeStore) Convert(n *corev1.Node) (node, error) {
	kept := nodeOf(n)
	kept.endpoint = endpointOf(n, s.cfg.AddressTypes)
	return kept, nil
}

func (s nodeStore) Set(n node) {
	name := n.state.Name
	s.placement.Set(n.forPlacement())
	if !s.updateStatus(n) {
		s.change(func() { s.nodes[name] = s.classify(name, n) })
	}
}

// updateStatus stores the state and the endpoint of a node. It does nothing and returns false if the node is
// new, or if other fields have changed.
func (s nodeStore) updateStatus(n node) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	old, known := s.nodes[n.state.Name]
	if !known || !old.same(n) {
		return false
	}
	if old.endpoint != n.endpoint || !reflect.DeepEqual(old.state, n.state) {
		old.state, old.endpoint = n.state, n.endpoint
		s.nodes[n.state.Name] = old
		s.changes.Notify()
	}
	return true
}

func (s nodeStore) Delete(n node) {
	s.placement.Delete(n.state.Name)
	s.change(func() { delete(s.nodes, n.state.Name) })
}

func (s nodeStore) Replace(list []node) {
	facts := make([]placement.Node, len(list))
	for i, n := range list {
		facts[i] = n.forPlacement()
	}
	s.placement.Replace(facts)
	s.change(func() {
		s.nodes = make(map[string]node, len(list))
		for _, n := range list {
			s.nodes[n.state.Name] = s.classify(n.state.Name, n)
		}
	})
}

// classify applies the rule to a node, which counts as supported if that panics. The caller holds c.mu.
func (c *Store) classify(name string, n node) node {
	n.reason = ""
	_ = obs.Guard(c.log, func() error {
		n.reason = c.rule.reason(n.full(name))
		return nil
	}, slog.String("node", name))
	return n
}
