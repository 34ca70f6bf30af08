package kubemodel

import (
	"cmp"
	"slices"
	"time"

	apps "k8s.io/api/apps/v1"
	core "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
)

// defaultProgressDeadline is the default of progressDeadlineSeconds.
const defaultProgressDeadline = 10 * time.Minute

// A progress is a reason of the condition Progressing.
type progress string

const (
	replicaSetCreated   progress = "NewReplicaSetCreated"
	replicaSetUpdated   progress = "ReplicaSetUpdated"
	replicaSetAvailable progress = "NewReplicaSetAvailable"
	deadlineExceeded    progress = "ProgressDeadlineExceeded"
)

// A deployment is the controller of a Deployment and its ReplicaSets. Rolling updates have the default limits of 25 %.
// It also stands in for the controller of a [Rollout], whose object is not written.
type deployment struct {
	*Workload
	// sets has the oldest first.
	sets   []*replicaSet
	status deploymentStatus
	stored stored[workloadVersion[deploymentStatus]]
}

type deploymentStatus struct {
	podCounts
	observed   int64
	progress   progress
	progressed time.Time
	refused    time.Time
}

func (d *deployment) reconcile() {
	if d.Recreate {
		d.recreate()
	} else {
		d.roll()
	}
	for _, s := range d.sets {
		s.reconcile()
	}
	d.updateStatus()
}

// newSet returns the ReplicaSet of the newest revision, and creates it if necessary.
func (d *deployment) newSet() *replicaSet {
	if len(d.sets) == 0 || d.sets[len(d.sets)-1].revision != d.newest() {
		d.sets = append(d.sets, &replicaSet{owner: d.Workload, revision: d.newest(), created: d.cluster.Now})
		d.setProgress(replicaSetCreated)
	}
	return d.sets[len(d.sets)-1]
}

// recreate creates the new ReplicaSet only once all old pods are gone.
func (d *deployment) recreate() {
	for _, s := range d.sets {
		if s.revision != d.newest() {
			s.desired = 0
		}
	}
	if !slices.ContainsFunc(d.Pods, func(p *Pod) bool { return p.revision != d.newest() }) {
		d.newSet().desired = int32(d.Replicas)
	}
}

func (d *deployment) minAvailable() int32 {
	if d.Recreate {
		return int32(d.Replicas)
	}
	return int32(d.Replicas - d.Replicas/4)
}

func (d *deployment) roll() {
	replicas := int32(d.Replicas)
	maxTotal := replicas + (replicas+3)/4
	newSet := d.newSet()
	oldSets := d.sets[:len(d.sets)-1]
	var old int32
	for _, s := range oldSets {
		old += s.desired
	}
	newSet.desired = min(replicas, max(newSet.desired, maxTotal-old))

	// Old pods that are not ready go first, but only as far as new pods are ready.
	spare := old + d.countPods(newSet.revision).ready - d.minAvailable()
	spareReady := d.countPods(nil).ready - d.minAvailable()
	for _, s := range oldSets {
		unready := max(0, min(spare, s.desired-d.countPods(s.revision).ready))
		s.desired -= unready
		spare -= unready
	}
	for _, s := range oldSets {
		ready := max(0, min(spare, spareReady, s.desired))
		s.desired -= ready
		spare -= ready
		spareReady -= ready
	}
}

func (d *deployment) updateStatus() {
	before, counts := d.status.podCounts, d.countPods(nil)
	hasFewerOld := counts.total-counts.updated < before.total-before.updated
	hasProgressed := counts.updated > before.updated || counts.ready > before.ready || hasFewerOld
	switch {
	case d.status.progress == replicaSetAvailable && counts.total == counts.updated:
		// The deadline does not apply outside a rollout.
	case counts.areComplete(d.Replicas):
		d.setProgress(replicaSetAvailable)
		d.RollingOut = false
	case hasProgressed:
		d.setProgress(replicaSetUpdated)
	case d.cluster.Since(d.status.progressed) > d.deadline() && d.status.progress != replicaSetAvailable:
		d.status.progress = deadlineExceeded
	}
	d.HasDeadline = d.status.progress != replicaSetAvailable
	d.Stalled = d.Kind == Deployment && d.status.progress == deadlineExceeded
	d.status.podCounts = counts
	d.status.observed = d.generation
	d.status.refused = time.Time{}
	for _, s := range d.sets {
		d.status.refused = cmp.Or(s.refused, d.status.refused)
	}
}

func (d *deployment) setProgress(p progress) {
	d.status.progress = p
	d.status.progressed = d.cluster.Now
}

func (d *deployment) deadline() time.Duration {
	return cmp.Or(d.ProgressDeadline, defaultProgressDeadline)
}

func (d *deployment) publish() {
	if d.Kind == Deployment {
		d.stored.write(d.cluster, workloadVersion[deploymentStatus]{d.edits, d.status}, d.object)
	}
	for _, s := range d.sets {
		s.stored.write(d.cluster, s.replicaSetState, s.object)
	}
}

func (d *deployment) object() Object {
	s := d.status
	o := &apps.Deployment{
		ObjectMeta: d.meta(),
		Spec: apps.DeploymentSpec{
			Replicas: new(int32(d.Replicas)), Selector: d.selector(), Template: d.template(d.newest()),
			Strategy: d.strategy(), ProgressDeadlineSeconds: new(int32(d.deadline().Seconds())),
		},
		Status: apps.DeploymentStatus{
			ObservedGeneration: s.observed, Replicas: s.total, UpdatedReplicas: s.updated, ReadyReplicas: s.ready, AvailableReplicas: s.ready,
			UnavailableReplicas: max(0, max(s.total, int32(d.Replicas))-s.ready),
			Conditions: []apps.DeploymentCondition{
				{Type: apps.DeploymentAvailable, Status: conditionStatus(s.ready >= d.minAvailable())},
				{
					Type: apps.DeploymentProgressing, Status: conditionStatus(s.progress != deadlineExceeded), Reason: string(s.progress),
					LastUpdateTime: metav1.NewTime(s.progressed),
				},
			},
		},
	}
	if !s.refused.IsZero() {
		o.Status.Conditions = append(o.Status.Conditions, apps.DeploymentCondition{
			Type: apps.DeploymentReplicaFailure, Status: core.ConditionTrue, Reason: "FailedCreate", LastTransitionTime: metav1.NewTime(s.refused),
		})
	}
	return o
}

func (d *deployment) strategy() apps.DeploymentStrategy {
	if d.Recreate {
		return apps.DeploymentStrategy{Type: apps.RecreateDeploymentStrategyType}
	}
	quarter := intstr.FromString("25%")
	return apps.DeploymentStrategy{
		Type: apps.RollingUpdateDeploymentStrategyType, RollingUpdate: &apps.RollingUpdateDeployment{MaxSurge: &quarter, MaxUnavailable: &quarter},
	}
}
