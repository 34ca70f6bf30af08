package story

import (
	"fmt"
	"strconv"

	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// A workload is a Deployment, StatefulSet, DaemonSet, Job or CronJob.
type workload struct {
	state.Ref
	created    int64
	replicas   int         // of a Deployment or a StatefulSet, at first
	scaledUp   []int64     // the times at which it got another replica
	autoscaler *autoscaler // nil without one
	schedule   string      // of a CronJob
	revisions  []*revision
	pods       []*pod // of all times
}

// A revision is a pod template, and the controller of its pods: a ReplicaSet, a Job, or the workload.
type revision struct {
	life
	owner     state.Ref
	templates []template
	spec      *state.PodSpec
	labels    state.Labels
	handlers  []handler // empty unless its pods serve metrics
}

// A template describes a container. Templates are sorted by name, like the samples of a pod.
type template struct {
	name, version    string
	requests, limits size
	load             load
}

// A size is an amount of CPU and memory. 0 means that none is set.
type size struct{ cores, bytes float64 }

func (s size) amounts() (all state.Amounts) {
	if s.cores > 0 {
		all = append(all, state.Amount{Resource: "cpu", Value: s.cores})
	}
	if s.bytes > 0 {
		all = append(all, state.Amount{Resource: "memory", Value: s.bytes})
	}
	return all
}

// addWorkload adds a workload without a revision.
func (s *Story) addWorkload(kind state.Kind, namespace, name string, created int64) *workload {
	w := &workload{Ref: state.Ref{Kind: kind, Namespace: namespace, Name: name, UID: uid(namespace, name)}, created: created}
	s.workloads = append(s.workloads, w)
	return w
}

// revise adds a revision. For a CronJob, that is a Job.
func (w *workload) revise(at int64, templates ...template) *revision {
	r := &revision{
		life: life{at, never}, owner: w.Ref, templates: templates, labels: state.Labels{{"app", w.Name}},
		spec: &state.PodSpec{QOS: "Burstable", RestartPolicy: "Always"},
	}
	switch w.Kind {
	case state.KindDeployment:
		id := suffix(10, w.Name, templates[0].version)
		r.owner.Kind, r.owner.Name = state.KindReplicaSet, w.Name+"-"+id
		r.labels = append(r.labels, [2]string{"pod-template-hash", id})
	case state.KindCronJob:
		r.owner.Kind, r.owner.Name = state.KindJob, fmt.Sprint(w.Name, "-", at/minute)
	}
	if r.owner.Kind == state.KindJob {
		r.spec.RestartPolicy, r.labels = "Never", append(r.labels, [2]string{"job-name", r.owner.Name})
	}
	r.owner.UID = uid(w.Namespace, r.owner.Name)
	for _, t := range templates {
		r.spec.Containers = append(r.spec.Containers, state.Container{
			Name: t.name, Image: "registry.example.com/" + t.name + ":" + t.version,
			Resources: state.Resources{Requests: t.requests.amounts(), Limits: t.limits.amounts()},
		})
	}
	w.revisions = append(w.revisions, r)
	return r
}

// serve lets the pods of the newest revision serve metrics about their requests.
func (w *workload) serve(all ...handler) { w.revisions[len(w.revisions)-1].handlers = all }

// owners returns the owners of the revision's pods.
func (r *revision) owners(w *workload) []state.Owner {
	owners := []state.Owner{{Kind: r.owner.Kind, Name: r.owner.Name}}
	if r.owner != w.Ref {
		owners = append(owners, state.Owner{Kind: w.Kind, Name: w.Name})
	}
	return owners
}

// counts are the numbers of some pods. active omits those that have stopped or are being deleted.
type counts struct{ active, ready, succeeded float64 }

// count counts the pods of a revision at t, or all pods if r is nil.
func (w *workload) count(t int64, r *revision) (c counts) {
	for _, p := range w.pods {
		switch {
		case !p.covers(t) || r != nil && p.revision != r || t >= p.evicted:
		case t >= p.stopped:
			c.succeeded++
		default:
			c.active++
			if ready, _ := p.readiness(t); ready {
				c.ready++
			}
		}
	}
	return c
}

// lastSuccess returns when a pod last succeeded up to t, or 0.
func (w *workload) lastSuccess(t int64) (last int64) {
	for _, p := range w.pods {
		if p.stopped <= t {
			last = max(last, p.stopped)
		}
	}
	return last
}

// samples collects the series of an object.
type samples []state.Sample

// add adds series that have the same value.
func (s *samples) add(value float64, prefix string, names ...string) {
	for _, name := range names {
		*s = append(*s, state.Sample{Metric: prefix + name, Value: value})
	}
}

// object returns the state of the workload at t.
func (w *workload) object(t int64) *state.Object {
	number := 1
	for number < len(w.revisions) && w.revisions[number].created <= t {
		number++
	}
	r, all := w.revisions[number-1], w.count(t, nil)
	o := &state.Object{Created: w.created, Labels: state.Labels{{"app", w.Name}}, Resource: &state.Resource{}}
	var s samples
	switch w.Kind {
	case state.KindJob:
		return w.controller(t, r)
	case state.KindCronJob:
		s = samples{{Metric: "kube_cronjob_info", Labels: state.Labels{{"concurrency_policy", "Forbid"}, {"schedule", w.schedule}, {"timezone", "local"}}, Value: 1}}
		s.add(0, "kube_cronjob_", "spec_suspend")
		s.add(all.active, "kube_cronjob_", "status_active")
		s.add(float64(r.created), "kube_cronjob_", "status_last_schedule_time")
		if last := w.lastSuccess(t); last > 0 {
			s.add(float64(last), "kube_cronjob_", "status_last_successful_time")
		}
		o.Resource.Samples = s
		return o
	case state.KindDeployment:
		const prefix = "kube_deployment_"
		s.add(float64(number), prefix, "metadata_generation", "status_observed_generation")
		s.add(w.replicasAt(t), prefix, "spec_replicas")
		s.add(all.active, prefix, "status_replicas")
		s.add(all.ready, prefix, "status_replicas_available", "status_replicas_ready")
		s.add(all.active-all.ready, prefix, "status_replicas_unavailable")
		s.add(w.count(t, r).active, prefix, "status_replicas_updated")
	case state.KindStatefulSet:
		const prefix = "kube_statefulset_"
		s.add(float64(w.replicas), prefix, "replicas")
		s.add(all.active, prefix, "status_replicas", "status_replicas_current", "status_replicas_updated")
		s.add(all.ready, prefix, "status_replicas_available", "status_replicas_ready")
	case state.KindDaemonSet:
		const prefix = "kube_daemonset_status_"
		s.add(all.active, prefix, "desired_number_scheduled", "current_number_scheduled", "updated_number_scheduled")
		s.add(all.ready, prefix, "number_available", "number_ready")
		s.add(all.active-all.ready, prefix, "number_unavailable")
	}
	o.Resource.Samples, o.Resource.Revision = s, strconv.Itoa(number)
	for _, c := range r.spec.Containers {
		o.Resource.Images = append(o.Resource.Images, c.Image)
	}
	return o
}

// controller returns the state at t of a revision's ReplicaSet or Job.
func (w *workload) controller(t int64, r *revision) *state.Object {
	var s samples
	if c := w.count(t, r); r.owner.Kind == state.KindReplicaSet {
		s.add(c.active, "kube_replicaset_", "spec_replicas", "status_replicas")
		s.add(c.ready, "kube_replicaset_", "status_ready_replicas")
	} else {
		s.add(1, "kube_job_spec_", "completions", "parallelism")
		s.add(float64(r.created), "kube_job_status_", "start_time")
		s.add(c.active, "kube_job_status_", "active")
		s.add(c.succeeded, "kube_job_status_", "succeeded")
		s.add(0, "kube_job_status_", "failed")
	}
	return &state.Object{Created: r.created, Labels: r.labels, Owners: r.owners(w)[1:], Resource: &state.Resource{Samples: s}}
}
