package pods

import (
	"maps"
	"slices"
	"sync"
	"time"
)

const (
	// linger is how long a kubelet may report a pod after the pod has left the watch, in seconds.
	linger = 30
	// maxDepartures limits the record of departures, which would grow with the turnover of pods. At
	// about 70 bytes each, it takes under 5 MB.
	maxDepartures = 50_000
)

// A location is a namespace on a node.
type location struct{ namespace, node string }

// locations holds the nodes of the pods that are not running, and records when the last pod of each
// location was deleted. Together with the running pods, it shows where a namespace has had pods.
type locations struct {
	mu sync.RWMutex
	// others holds the node of each pending or finished pod, by namespace and name.
	others map[string]map[string]string
	// since is the time from which departed is complete, in Unix seconds.
	since    int64
	departed map[location]int64
}

// restart begins a new record, because pods may have come and gone before a list.
func (d *locations) restart(others []*Pod) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.since, d.departed, d.others = time.Now().Unix(), map[location]int64{}, map[string]map[string]string{}
	for _, p := range others {
		d.setLocked(p)
	}
}

// set records a pod that is not running.
func (d *locations) set(p *Pod) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.setLocked(p)
}

func (d *locations) setLocked(p *Pod) {
	if d.others[p.Namespace] == nil {
		d.others[p.Namespace] = map[string]string{}
	}
	if node := d.others[p.Namespace][p.Name]; node != p.Node {
		d.departLocked(location{p.Namespace, node})
	}
	d.others[p.Namespace][p.Name] = p.Node
}

// remove records that no pod with p's name is pending or finished any more.
func (d *locations) remove(p *Pod) {
	d.mu.Lock()
	defer d.mu.Unlock()
	others := d.others[p.Namespace]
	d.departLocked(location{p.Namespace, others[p.Name]})
	delete(others, p.Name)
	if len(others) == 0 {
		delete(d.others, p.Namespace)
	}
}

// depart records that a running pod is about to leave its node.
func (d *locations) depart(p *Pod) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.departLocked(location{p.Namespace, p.Node})
}

func (d *locations) departLocked(from location) {
	if from.node == "" {
		return
	}
	d.departed[from] = time.Now().Unix() + linger
	if len(d.departed) <= maxDepartures {
		return
	}
	// Drop the older half.
	d.since = max(d.since, slices.Sorted(maps.Values(d.departed))[maxDepartures/2]+1)
	maps.DeleteFunc(d.departed, func(_ location, at int64) bool { return at < d.since })
}

// namespaces returns the namespaces of the pods that are not running.
func (d *locations) namespaces() []string {
	d.mu.RLock()
	defer d.mu.RUnlock()
	return slices.Collect(maps.Keys(d.others))
}

// RuleOut is given nodes, each with a time in Unix seconds. It deletes every node on which a pod
// of a matching namespace may have existed at or after that time. The remaining nodes had none.
//
// It deletes all nodes while requests to the API server fail, and those whose time precedes the
// last list of all pods or the oldest departure that is kept.
func (s *Store) RuleOut(nodes map[string]int64, matches func(namespace string) bool) {
	listed := s.running.Load() != nil
	// The running pods are read first. One that starts or leaves meanwhile is among the departures.
	x := s.index()
	for namespace := range x.namespaces() {
		if matches(namespace) {
			for p := range x.all(namespace) {
				delete(nodes, p.Node)
			}
		}
	}
	_, failed := s.watcher.State()
	d := &s.locations
	d.mu.RLock()
	defer d.mu.RUnlock()
	maps.DeleteFunc(nodes, func(_ string, from int64) bool { return failed != nil || !listed || from < d.since })
	for namespace, others := range d.others {
		if matches(namespace) {
			for _, node := range others {
				delete(nodes, node)
			}
		}
	}
	for at, last := range d.departed {
		if from, ok := nodes[at.node]; ok && last >= from && matches(at.namespace) {
			delete(nodes, at.node)
		}
	}
}

// KnownSince reports whether [Store.RuleOut] can keep a node with the given time, in Unix seconds.
func (s *Store) KnownSince(from int64) bool {
	listed := s.running.Load() != nil
	_, failed := s.watcher.State()
	s.locations.mu.RLock()
	defer s.locations.mu.RUnlock()
	return listed && failed == nil && from >= s.locations.since
}
