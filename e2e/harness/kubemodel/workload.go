package kubemodel

import (
	"fmt"
	"maps"
	"slices"
	"time"

	core "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/intstr"
)

const (
	containerName = "app"
	// probePeriod is the default period of probes.
	probePeriod = 10 * time.Second
)

// A Kind is a kind of workload.
type Kind string

// The kinds of workloads.
const (
	Deployment  Kind = "Deployment"
	StatefulSet Kind = "StatefulSet"
	DaemonSet   Kind = "DaemonSet"
	CronJob     Kind = "CronJob"
	// Database is a Cluster of CloudNativePG, a custom resource that owns its pods directly.
	Database Kind = "Cluster"
	// Rollout is the custom resource of Argo, which owns ReplicaSets.
	Rollout Kind = "Rollout"
)

// A Behaviour is what the pods of a revision do. The zero value is healthy.
type Behaviour struct {
	// Start is the time until a container listens and is ready.
	Start time.Duration
	// CrashAfter, if not 0, is the length of each run.
	CrashAfter time.Duration
	// Unready is set if the readiness probe fails.
	Unready  bool
	BadImage bool
	// Refused is set if admission refuses new pods.
	Refused bool
	// NoRoom is set if new pods fit on no node.
	NoRoom bool
	// Queued is set if a scheduling gate holds new pods back, or the workload's own scheduler does.
	Queued bool
	// ErrorShare is the share of requests that fail.
	ErrorShare float64
	// NoMetrics is set if only the metrics port fails.
	NoMetrics   bool
	ExtraSeries int
	// LongLabel is set if a series has a label that is longer than Rollcall stores.
	LongLabel bool
	// Work is the length of each attempt of a Job, and FailedAttempts is how many attempts of each Job fail.
	Work           time.Duration
	FailedAttempts int
}

// A Spec describes a workload.
type Spec struct {
	Kind            Kind
	Namespace, Name string
	// Replicas does not apply to DaemonSets and CronJobs.
	Replicas int
	// Prefers, if not nil, gets the pods while it takes any.
	Prefers  *Node
	Priority int32
	// StartupProbe is the time that the startup probe allows, or 0 if there is none.
	StartupProbe time.Duration
	// Recreate and ProgressDeadline apply to Deployments. The default deadline is 10 minutes.
	Recreate         bool
	ProgressDeadline time.Duration
	// Every is the interval of a CronJob, in whole minutes that divide an hour.
	Every time.Duration
	// JobDeadline is the activeDeadlineSeconds of a CronJob's Jobs, or 0. No story lasts long enough for it to end one.
	JobDeadline time.Duration
	// Scheduler is empty for the default scheduler.
	Scheduler string
	// ProxyOf, if not nil, is the workload whose requests its pods count as ingress-nginx does, instead of their own.
	// CollectorOf is the same for an OpenTelemetry Collector.
	ProxyOf, CollectorOf *Workload
}

// A revision is one version of a pod template.
type revision struct {
	number    int
	behaviour Behaviour
}

// hash returns a pod-template-hash, which has no vowels.
func (r *revision) hash() string {
	const letters = "bcdfghjklm"
	return fmt.Sprintf("7d9c5b8f%c%c", letters[r.number/10%10], letters[r.number%10])
}

// A controller manages the pods and the objects of one workload.
type controller interface {
	// reconcile creates and deletes pods, and updates the status.
	reconcile()
	// publish writes the objects that have changed. It also runs while the controller is stopped.
	publish()
}

// A Workload is an object that owns pods.
type Workload struct {
	Spec
	// Pods includes the finished pods, and the pods that are being deleted.
	Pods []*Pod
	// RollingOut is set from the creation or a change of the template until all pods are updated and ready.
	RollingOut bool
	// Changed is when a pod was last created, deleted or removed, or the specification was edited.
	Changed time.Time
	// HasDeadline is set while a Deployment's progress deadline applies, and Stalled while that has passed.
	HasDeadline, Stalled bool
	// LastJobFailed is set if the last Job of a CronJob that has finished has failed.
	LastJobFailed bool
	// RunBegan is the creation of the Job that a CronJob waits for, or zero.
	RunBegan time.Time
	// Suspended is set while a CronJob must start no Job.
	Suspended bool
	// Refused is set while admission refuses a pod that the workload needs.
	Refused bool

	cluster     *Cluster
	controller  controller
	created     time.Time
	revisions   []*revision
	generation  int64
	annotations map[string]string
	edits       int
	refusals    refusals
	requests    requests
}

// A workloadVersion identifies a version of a workload's object, whose controller writes a status of type S.
type workloadVersion[S comparable] struct {
	edits  int
	status S
}

// Create adds a workload.
func (c *Cluster) Create(spec Spec, b Behaviour) *Workload {
	w := &Workload{Spec: spec, cluster: c, created: c.Now, annotations: map[string]string{}}
	switch spec.Kind {
	case Deployment, Rollout:
		w.controller = &deployment{Workload: w}
	case StatefulSet, Database:
		w.controller = &statefulSet{Workload: w}
	case DaemonSet:
		w.controller = &daemonSet{Workload: w}
	case CronJob:
		w.controller = &cronJob{Workload: w}
	}
	w.RollOut(b)
	c.Workloads = append(c.Workloads, w)
	return w
}

// Behaviour returns the behaviour of the newest revision.
func (w *Workload) Behaviour() Behaviour { return w.newest().behaviour }

// RollOut changes the pod template. Only new pods have the behaviour.
func (w *Workload) RollOut(b Behaviour) {
	w.revisions = append(w.revisions, &revision{number: len(w.revisions) + 1, behaviour: b})
	w.RollingOut = true
	w.editSpec()
}

// Behave changes the behaviour of all pods without a rollout, as a dependency does when it fails or returns.
func (w *Workload) Behave(b Behaviour) {
	for _, r := range w.revisions {
		r.behaviour = b
	}
}

// Scale changes the number of replicas.
func (w *Workload) Scale(replicas int) {
	w.Replicas = replicas
	w.editSpec()
}

// Suspend suspends or resumes a CronJob.
func (w *Workload) Suspend(suspended bool) {
	w.Suspended = suspended
	w.editSpec()
}

// Annotate sets an annotation. An empty value removes it.
func (w *Workload) Annotate(key, value string) {
	annotate(w.annotations, key, value)
	w.edits++
	if w.Kind == Deployment { // Its annotations count as its specification, because its ReplicaSets inherit them.
		w.generation++
	}
}

func annotate(annotations map[string]string, key, value string) {
	annotations[key] = value
	if value == "" {
		delete(annotations, key)
	}
}

// LivePods returns the pods that have not finished, and are not being deleted. The oldest is first.
func (w *Workload) LivePods() []*Pod {
	return slices.DeleteFunc(slices.Clone(w.Pods), func(p *Pod) bool { return p.IsDeleted() || p.container.finished })
}

func (w *Workload) editSpec() {
	w.generation++
	w.edits++
	w.Changed = w.cluster.Now
}

func (w *Workload) newest() *revision { return w.revisions[len(w.revisions)-1] }

func (w *Workload) removeGonePods() {
	w.Pods = slices.DeleteFunc(w.Pods, func(p *Pod) bool {
		if p.gone {
			p.stored.remove(w.cluster)
			w.Changed = w.cluster.Now
		}
		return p.gone
	})
}

// podCounts has the numbers of a status. They omit the pods that are being deleted.
type podCounts struct{ total, updated, ready int32 }

// countPods counts the pods of a revision, or of all revisions if only is nil.
func (w *Workload) countPods(only *revision) (counts podCounts) {
	for _, p := range w.Pods {
		if p.IsDeleted() || (only != nil && p.revision != only) {
			continue
		}
		counts.total++
		if p.revision == w.newest() {
			counts.updated++
		}
		if p.status.ready {
			counts.ready++
		}
	}
	return counts
}

// areComplete reports whether exactly the desired pods exist, and all are updated and ready.
func (c podCounts) areComplete(desired int) bool {
	n := int32(desired)
	return c == podCounts{n, n, n}
}

// metaOf returns the metadata of an object in the workload's namespace.
func (w *Workload) metaOf(name string, created time.Time) metav1.ObjectMeta {
	return metav1.ObjectMeta{Namespace: w.Namespace, Name: name, UID: types.UID(w.Namespace + "-" + name), CreationTimestamp: metav1.NewTime(created)}
}

func (w *Workload) meta() metav1.ObjectMeta {
	meta := w.metaOf(w.Name, w.created)
	meta.Generation = w.generation
	meta.Annotations = maps.Clone(w.annotations)
	return meta
}

func (w *Workload) asOwner() metav1.OwnerReference {
	apiVersion := "apps/v1"
	switch w.Kind {
	case CronJob:
		apiVersion = "batch/v1"
	case Database:
		apiVersion = "postgresql.cnpg.io/v1"
	case Rollout:
		apiVersion = "argoproj.io/v1alpha1"
	}
	return ownerReference(apiVersion, string(w.Kind), w.meta())
}

func (w *Workload) labels() map[string]string { return map[string]string{"app": w.Name} }

func (w *Workload) selector() *metav1.LabelSelector {
	return &metav1.LabelSelector{MatchLabels: w.labels()}
}

func (w *Workload) image(r *revision) string { return fmt.Sprintf("%s:v%d", w.Name, r.number) }

func (w *Workload) template(r *revision) core.PodTemplateSpec {
	app := core.Container{
		Name: containerName, Image: w.image(r),
		Ports: []core.ContainerPort{{Name: "metrics", ContainerPort: MetricsPort, Protocol: core.ProtocolTCP}},
	}
	if w.StartupProbe > 0 {
		app.StartupProbe = &core.Probe{
			ProbeHandler:  core.ProbeHandler{TCPSocket: &core.TCPSocketAction{Port: intstr.FromInt32(MetricsPort)}},
			PeriodSeconds: int32(probePeriod.Seconds()), FailureThreshold: int32(w.StartupProbe / probePeriod),
		}
	}
	spec := core.PodSpec{Containers: []core.Container{app}, RestartPolicy: core.RestartPolicyAlways, Priority: new(w.Priority), SchedulerName: w.Scheduler}
	if w.Kind == CronJob {
		spec.RestartPolicy = core.RestartPolicyNever
	}
	return core.PodTemplateSpec{ObjectMeta: metav1.ObjectMeta{Labels: w.labels()}, Spec: spec}
}
