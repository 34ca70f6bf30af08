package apiserver

import (
	"net/netip"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/watch"
)

// heartbeat is how often a kubelet reports its node's status if nothing changes: its
// nodeStatusReportFrequency.
const heartbeat = 5 * time.Minute

// A nodeList is the Nodes, as they come and go. Its own methods must not be called concurrently.
type nodeList struct {
	*resource
	address func(i int) netip.Addr
	present []node // It is replaced and never modified, because lists in progress read it.
	beats   int
}

type node struct {
	index   int
	created metav1.Time
}

func newNodeList(cfg Config) *nodeList {
	l := &nodeList{
		resource: newResource(func() runtime.Object { return &corev1.NodeList{} }, func() object { return &corev1.Node{} }),
		address:  cfg.Address,
	}
	for i := range cfg.Nodes {
		l.present = append(l.present, node{i, created})
	}
	l.set(cfg.Nodes, l.state().object)
	return l
}

func (l *nodeList) object(n node) object {
	o := nodeObject(n.index, l.address(n.index))
	o.CreationTimestamp = n.created
	return o
}

func (l *nodeList) state() *state {
	present := l.present
	return &state{n: len(present), object: func(i int) object { return l.object(present[i]) }}
}

func (l *nodeList) event(kind watch.EventType, n node) event {
	return event{kind: kind, object: func() object { return l.object(n) }}
}

// beat sends the heartbeats that are due when the server has run for a time.
func (l *nodeList) beat(elapsed time.Duration) {
	due := int(float64(len(l.present)) * elapsed.Seconds() / heartbeat.Seconds())
	var events []event
	for ; l.beats < due; l.beats++ {
		events = append(events, l.event(watch.Modified, l.present[l.beats%len(l.present)]))
	}
	l.tell(nil, events)
}

func (l *nodeList) add(n node) {
	l.present = append(slices.Clip(l.present), n)
	l.tell(l.state(), []event{l.event(watch.Added, n)})
}

func (l *nodeList) remove(index int) {
	i := slices.IndexFunc(l.present, func(n node) bool { return n.index == index })
	deleted := l.event(watch.Deleted, l.present[i])
	l.present = slices.Concat(l.present[:i], l.present[i+1:])
	l.tell(l.state(), []event{deleted})
}
