package kubemodel

import (
	"slices"
	"strconv"

	apps "k8s.io/api/apps/v1"
)

// A statefulSet is the controller of a StatefulSet with the policy Parallel. It also stands in for the operator of a
// [Database], whose object is not written.
type statefulSet struct {
	*Workload
	// pods has the pod of each ordinal, or nil.
	pods   []*Pod
	status statefulSetStatus
	stored stored[workloadVersion[statefulSetStatus]]
}

type statefulSetStatus struct {
	podCounts
	// existing includes the pods that are being deleted.
	existing        int32
	observed        int64
	current, update *revision
}

func (s *statefulSet) reconcile() {
	for len(s.pods) < s.Replicas {
		s.pods = append(s.pods, nil)
	}
	for ordinal, p := range s.pods {
		// A name is free only once its pod is gone, which an unreachable kubelet never confirms.
		exists := p != nil && !p.gone
		switch {
		case exists && ordinal >= s.Replicas:
			p.Delete()
		case !exists && ordinal < s.Replicas && s.admits(s.newest(), s.asOwner()):
			s.pods[ordinal] = s.addPod(s.nameOf(ordinal), s.newest(), s.asOwner())
			s.pods[ordinal].labels[apps.ControllerRevisionHashLabelKey] = s.revisionName(s.newest())
		}
	}
	s.update()

	s.status.podCounts = s.countPods(nil)
	s.status.existing = int32(len(s.Pods))
	s.status.observed = s.generation
	s.status.update = s.newest()
	if s.status.areComplete(s.Replicas) {
		s.RollingOut = false
	}
	if !s.RollingOut || s.status.current == nil {
		s.status.current = s.newest()
	}
}

// update replaces the outdated pod with the highest ordinal, once all pods above it are ready.
func (s *statefulSet) update() {
	for _, p := range slices.Backward(s.pods[:s.Replicas]) {
		if p != nil && p.revision != s.newest() {
			p.Delete()
		}
		if p == nil || !p.isAvailable() {
			return
		}
	}
}

func (s *statefulSet) nameOf(ordinal int) string { return s.Name + "-" + strconv.Itoa(ordinal) }

// revisionName returns the name of a ControllerRevision. r is nil before the controller has acted.
func (s *statefulSet) revisionName(r *revision) string {
	if r == nil {
		return ""
	}
	return s.Name + "-" + r.hash()
}

func (s *statefulSet) publish() {
	if s.Kind == StatefulSet {
		s.stored.write(s.cluster, workloadVersion[statefulSetStatus]{s.edits, s.status}, s.object)
	}
}

func (s *statefulSet) object() Object {
	status := s.status
	return &apps.StatefulSet{
		ObjectMeta: s.meta(),
		Spec: apps.StatefulSetSpec{
			Replicas: new(int32(s.Replicas)), Selector: s.selector(), Template: s.template(s.newest()), PodManagementPolicy: apps.ParallelPodManagement,
			UpdateStrategy: apps.StatefulSetUpdateStrategy{Type: apps.RollingUpdateStatefulSetStrategyType},
		},
		Status: apps.StatefulSetStatus{
			ObservedGeneration: status.observed, Replicas: status.existing, UpdatedReplicas: status.updated,
			ReadyReplicas: status.ready, AvailableReplicas: status.ready,
			CurrentRevision: s.revisionName(status.current), UpdateRevision: s.revisionName(status.update),
		},
	}
}
