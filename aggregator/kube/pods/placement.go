package pods

import (
	"maps"
	"sync"
	"time"
)

const (
	// linger is how long a kubelet may report a pod after the pod has left the watch, in seconds.
	linger = 30
	// keepDepartures is how long the departure of a pod is recorded, in seconds. It is the
	// agents' default retention.
	keepDepartures = 24 * 3600
)

// A placement is a namespace on a node.
type placement struct{ namespace, node string }

// departures records when the last pod of each placement finished or was deleted. Together with
// the current pods, it shows where a namespace had pods in the past.
type departures struct {
	mu sync.RWMutex
	// since is the time from which the record is complete, in Unix seconds.
	since int64
	last  map[placement]int64
}

// restart begins a new record, because pods may have come and gone before a list.
func (d *departures) restart() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.since, d.last = time.Now().Unix(), map[placement]int64{}
}

// add records that p is about to leave the store or its node. p may be nil.
func (d *departures) add(p *Pod) {
	if p == nil || p.Node == "" {
		return
	}
	now := time.Now().Unix()
	d.mu.Lock()
	defer d.mu.Unlock()
	d.last[placement{p.Namespace, p.Node}] = now + linger
	if now-d.since > keepDepartures+3600 { // at most once an hour
		d.since = now - keepDepartures
		maps.DeleteFunc(d.last, func(_ placement, at int64) bool { return at < d.since })
	}
}

// RuleOut is given nodes, each with a time in Unix seconds. It deletes every node on which a pod
// of a matching namespace may have run at or after that time. The remaining nodes had none.
//
// It deletes all nodes while requests to the API server fail, and those whose time precedes the
// last list of all pods.
func (s *Store) RuleOut(nodes map[string]int64, matches func(namespace string) bool) {
	listed := s.running.Load() != nil
	// The current pods are read first: a pod that leaves meanwhile is already among the departures.
	for _, x := range []*index{indexIn(&s.pending), s.index()} {
		for namespace := range x.namespaces() {
			if matches(namespace) {
				for p := range x.all(namespace) {
					delete(nodes, p.Node)
				}
			}
		}
	}
	_, failed := s.watcher.State()
	d := &s.departures
	d.mu.RLock()
	defer d.mu.RUnlock()
	maps.DeleteFunc(nodes, func(_ string, from int64) bool { return failed != nil || !listed || from < d.since })
	for at, last := range d.last {
		if from, ok := nodes[at.node]; ok && last >= from && matches(at.namespace) {
			delete(nodes, at.node)
		}
	}
}
