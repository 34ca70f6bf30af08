package kubemodel

import (
	"time"

	core "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
)

// An Object is a pointer to a Kubernetes object.
type Object interface {
	runtime.Object
	metav1.Object
}

// An API receives the objects of a cluster. It must not change them.
type API interface {
	Set(Object)
	Remove(Object)
}

// Connect writes all objects to api, and from then on their changes.
func (c *Cluster) Connect(api API) {
	c.api = api
	c.publish()
}

func (c *Cluster) publish() {
	if c.api == nil {
		return
	}
	for _, n := range c.Nodes {
		n.publish()
	}
	for _, w := range c.Workloads {
		w.controller.publish()
		w.refusals.publish(w)
	}
	c.eachPod((*Pod).publish)
}

// A stored is the last written version of an object. V holds all that can change, and is much cheaper to compare than the object.
type stored[V comparable] struct {
	version V
	object  Object
}

// write builds and writes the object if its version has changed.
func (s *stored[V]) write(c *Cluster, version V, build func() Object) {
	if s.object != nil && s.version == version {
		return
	}
	s.version = version
	s.object = build()
	c.api.Set(s.object)
}

// remove deletes the object if it has been written.
func (s *stored[V]) remove(c *Cluster) {
	if s.object != nil {
		c.api.Remove(s.object)
		s.object = nil
	}
}

// optionalTime returns nil for the zero time.
func optionalTime(t time.Time) *metav1.Time {
	if t.IsZero() {
		return nil
	}
	return &metav1.Time{Time: t}
}

func conditionStatus(holds bool) core.ConditionStatus {
	if holds {
		return core.ConditionTrue
	}
	return core.ConditionFalse
}

func ownerReference(apiVersion, kind string, owner metav1.ObjectMeta) metav1.OwnerReference {
	return metav1.OwnerReference{APIVersion: apiVersion, Kind: kind, Name: owner.Name, UID: owner.UID, Controller: new(true)}
}
