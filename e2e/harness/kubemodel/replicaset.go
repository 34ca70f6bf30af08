package kubemodel

import (
	"slices"
	"strconv"
	"time"

	apps "k8s.io/api/apps/v1"
	core "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// A replicaSet keeps a number of pods of one revision of a Deployment.
type replicaSet struct {
	owner    *Workload
	revision *revision
	created  time.Time
	replicaSetState
	stored stored[replicaSetState]
}

type replicaSetState struct {
	desired int32
	counts  podCounts
	// refused is when admission began to refuse the pods, or zero.
	refused time.Time
}

func (s *replicaSet) reconcile() {
	w := s.owner
	missing := s.desired - w.countPods(s.revision).total
	switch {
	case missing <= 0 || w.admits(s.revision, s.asOwner()):
		s.refused = time.Time{}
		for range missing {
			p := w.addPod(s.meta().Name+"-", s.revision, s.asOwner())
			p.labels[apps.DefaultDeploymentUniqueLabelKey] = s.revision.hash()
		}
		for range -missing {
			s.leastUsefulPod().Delete()
		}
	case s.refused.IsZero():
		s.refused = w.cluster.Now
	}
	s.counts = w.countPods(s.revision)
}

// leastUsefulPod returns a pod that is not ready, or else the newest pod.
func (s *replicaSet) leastUsefulPod() *Pod {
	pods := slices.DeleteFunc(s.owner.LivePods(), func(p *Pod) bool { return p.revision != s.revision })
	if i := slices.IndexFunc(pods, func(p *Pod) bool { return !p.status.ready }); i >= 0 {
		return pods[i]
	}
	return pods[len(pods)-1]
}

func (s *replicaSet) asOwner() metav1.OwnerReference {
	return ownerReference("apps/v1", "ReplicaSet", s.meta())
}

func (s *replicaSet) meta() metav1.ObjectMeta {
	meta := s.owner.metaOf(s.owner.Name+"-"+s.revision.hash(), s.created)
	meta.Annotations = map[string]string{"deployment.kubernetes.io/revision": strconv.Itoa(s.revision.number)}
	meta.OwnerReferences = []metav1.OwnerReference{s.owner.asOwner()}
	return meta
}

func (s *replicaSet) object() Object {
	o := &apps.ReplicaSet{
		ObjectMeta: s.meta(),
		Spec:       apps.ReplicaSetSpec{Replicas: new(s.desired), Selector: s.owner.selector(), Template: s.owner.template(s.revision)},
		Status:     apps.ReplicaSetStatus{Replicas: s.counts.total, ReadyReplicas: s.counts.ready, AvailableReplicas: s.counts.ready},
	}
	if !s.refused.IsZero() {
		o.Status.Conditions = []apps.ReplicaSetCondition{
			{Type: apps.ReplicaSetReplicaFailure, Status: core.ConditionTrue, Reason: "FailedCreate", LastTransitionTime: metav1.NewTime(s.refused)},
		}
	}
	return o
}
