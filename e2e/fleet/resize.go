package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/copies/placement"
)

// zones is the number of zones over which the nodes are spread.
const zones = 3

// factsOf returns the zone and the age of the i-th node. The nodes of the start are days old, the
// first one oldest. Added nodes are new.
func (f *Fleet) factsOf(name string, i int) placement.Node {
	age := time.Duration(max(0, f.cfg.Nodes-i)) * 24 * time.Hour
	return placement.Node{Name: name, Zone: fmt.Sprintf("zone-%c", 'a'+i%zones), Created: time.Now().Add(-age)}
}

// all returns the nodes, including the removed ones.
func (f *Fleet) all() []*node {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.Clone(f.nodes)
}

// present returns the nodes that are in the cluster.
func (f *Fleet) present() []*node {
	return slices.DeleteFunc(f.all(), func(n *node) bool { return n.removed.Load() != 0 })
}

// publishNodes gives the aggregators the nodes that are in the cluster.
func (f *Fleet) publishNodes() error {
	var expected strings.Builder
	var facts []placement.Node
	for _, n := range f.present() {
		fmt.Fprintf(&expected, "%s %s\n", n.name, n.addr)
		facts = append(facts, n.facts)
	}
	f.facts.Replace(facts)
	return f.writeExpected(expected.String())
}

// addNode starts a node with a new name and no history. It runs until ctx ends.
func (f *Fleet) addNode(ctx context.Context) (*node, error) {
	f.resizing.Lock()
	defer f.resizing.Unlock()
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	i := len(f.all())
	if i >= maxNodes {
		return nil, fmt.Errorf("the fleet has had %d nodes, which is the limit", i)
	}
	n, err := f.newNode(i)
	if err != nil {
		return nil, err
	}
	if err := n.serveKubelet(ctx, f); err != nil {
		return nil, err
	}
	f.mu.Lock()
	f.nodes = append(f.nodes, n)
	f.mu.Unlock()
	return n, errors.Join(f.publishNodes(), n.start(ctx))
}

// removeNode removes a node without warning: its agent crashes, and its disk and its Node object
// are deleted. The truth of its kubelet stays available.
func (f *Fleet) removeNode(n *node) error {
	f.resizing.Lock()
	defer f.resizing.Unlock()
	switch {
	case n.removed.Load() != 0:
		return fmt.Errorf("%s was removed", n.name)
	case len(f.present()) == 1:
		return fmt.Errorf("%s is the last node", n.name)
	}
	n.removed.Store(time.Now().Unix())
	return errors.Join(n.stop(true), n.stopKubelet(), os.RemoveAll(n.cfg.DataDir), f.publishNodes())
}
