package placement

import (
	"maps"
	"reflect"
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/labels"

	"github.com/rollcall-metrics/rollcall/pkg/process/broadcast"
)

// A Node holds the facts about a node that decide which copies its agent should hold.
type Node struct {
	Name string
	// Zone is the node's failure domain, or empty if it is unknown.
	Zone string
	// Address is the node's internal IP address, or empty. Only the discovery of targets needs it.
	Address string
	// Created is zero if the node's age is unknown.
	Created time.Time
	// Leaving is the reason why the node may go soon, such as "cordoned", or empty.
	Leaving string
	// Labels are matched against [Config.Holders]. They may be nil.
	Labels labels.Labels
}

func (n Node) matches(selector labels.Selector) bool {
	if n.Labels == nil {
		return selector.Matches(labels.Set(nil))
	}
	return selector.Matches(n.Labels)
}

// Nodes is the list of a cluster's nodes. Its owner updates it, and a keeper reads it. The zero
// value has not been listed yet, and counts as listed from its first Set or Replace. It is safe for
// concurrent use.
type Nodes struct {
	mu      sync.Mutex
	byName  map[string]Node // nil until the first change
	changes broadcast.Signal
}

// Set adds or updates a node.
func (l *Nodes) Set(n Node) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if reflect.DeepEqual(l.byName[n.Name], n) {
		return
	}
	if l.byName == nil {
		l.byName = map[string]Node{}
	}
	l.byName[n.Name] = n
	l.changes.Notify()
}

// Delete removes a node.
func (l *Nodes) Delete(name string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.byName, name)
	l.changes.Notify()
}

// Replace replaces all nodes.
func (l *Nodes) Replace(nodes []Node) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.byName = make(map[string]Node, len(nodes))
	for _, n := range nodes {
		l.byName[n.Name] = n
	}
	l.changes.Notify()
}

// All returns the nodes by name in a new map, or nil if they have not been listed yet.
func (l *Nodes) All() map[string]Node {
	l.mu.Lock()
	defer l.mu.Unlock()
	return maps.Clone(l.byName)
}

// Changed returns a channel that is closed at the next change. To miss no change, call it before
// [Nodes.All].
func (l *Nodes) Changed() <-chan struct{} { return l.changes.Changed() }
