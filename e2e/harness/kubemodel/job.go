package kubemodel

import (
	"time"

	batch "k8s.io/api/batch/v1"
	core "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

const (
	// BackoffLimit is how often a Job replaces a pod that has failed.
	BackoffLimit = 2
	// retryDelay is the time until a Job replaces its first failed pod. It doubles with each failure.
	retryDelay = 10 * time.Second
)

// A job is the controller of one run of a CronJob.
type job struct {
	owner    *Workload
	revision *revision
	meta     metav1.ObjectMeta
	// pod is the current attempt, or nil.
	pod     *Pod
	retryAt time.Time
	status  jobStatus
	stored  stored[jobStatus]
}

type jobStatus struct {
	active, failed, succeeded int32
	finished                  time.Time
}

func (j *job) isFinished() bool { return !j.status.finished.IsZero() }

func (j *job) outcomeOfAttempt() exitCause {
	if int(j.status.failed) < j.revision.behaviour.FailedAttempts {
		return crashed
	}
	return completed
}

func (j *job) reconcile() {
	now := j.owner.cluster.Now
	switch {
	case j.isFinished():
	case j.pod == nil:
		asOwner := ownerReference("batch/v1", "Job", j.meta)
		if !now.Before(j.retryAt) && j.owner.admits(j.revision, asOwner) {
			j.pod = j.owner.addPod(j.meta.Name+"-", j.revision, asOwner)
			j.pod.job = j
			j.status.active = 1
		}
	case j.pod.phase() == core.PodSucceeded:
		j.status = jobStatus{failed: j.status.failed, succeeded: 1, finished: now}
	case j.pod.phase() == core.PodFailed, j.pod.IsDeleted(), j.pod.gone:
		j.pod = nil
		j.retryAt = now.Add(retryDelay << j.status.failed)
		j.status = jobStatus{failed: j.status.failed + 1}
		if j.status.failed > BackoffLimit {
			j.status.finished = now
		}
	}
}

// delete deletes the Job with its pods.
func (j *job) delete() {
	j.stored.remove(j.owner.cluster)
	for _, p := range j.owner.Pods {
		if p.job == j {
			p.Delete()
		}
	}
}

func (j *job) object() Object {
	s := j.status
	o := &batch.Job{
		ObjectMeta: j.meta,
		Spec:       batch.JobSpec{Completions: new(int32(1)), Parallelism: new(int32(1)), BackoffLimit: new(int32(BackoffLimit)), Template: j.owner.template(j.revision)},
		Status:     batch.JobStatus{StartTime: new(j.meta.CreationTimestamp), Active: s.active, Failed: s.failed, Succeeded: s.succeeded},
	}
	if deadline := j.owner.JobDeadline; deadline > 0 {
		o.Spec.ActiveDeadlineSeconds = new(int64(deadline.Seconds()))
	}
	end := batch.JobCondition{Status: core.ConditionTrue, LastTransitionTime: metav1.NewTime(s.finished)}
	switch {
	case !j.isFinished():
		return o
	case s.succeeded > 0:
		end.Type = batch.JobComplete
		o.Status.CompletionTime = optionalTime(s.finished)
	default:
		end.Type = batch.JobFailed
		end.Reason = batch.JobReasonBackoffLimitExceeded
	}
	o.Status.Conditions = []batch.JobCondition{end}
	return o
}
