package kubemodel

import (
	"fmt"
	"slices"
	"time"

	batch "k8s.io/api/batch/v1"
	core "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// The default limits of a CronJob's history.
const (
	successfulJobsKept = 3
	failedJobsKept     = 1
)

// A cronJob is the controller of a CronJob with the policy Forbid, and of its Jobs.
type cronJob struct {
	*Workload
	// jobs has the oldest first.
	jobs   []*job
	status cronJobStatus
	stored stored[workloadVersion[cronJobStatus]]
}

type cronJobStatus struct {
	scheduled, succeeded time.Time
	// active is nil if no Job runs.
	active *job
}

func (c *cronJob) reconcile() {
	due := c.cluster.Now.Truncate(c.Every)
	isDue := due.After(c.created) && due.After(c.status.scheduled)
	if isDue && c.status.active == nil && !c.Suspended {
		c.startJob(due)
	}
	j := c.status.active
	if j == nil {
		return
	}
	j.reconcile()
	if !j.isFinished() {
		return
	}
	c.status.active = nil
	c.RunBegan = time.Time{}
	c.LastJobFailed = j.status.succeeded == 0
	if c.LastJobFailed {
		c.trimHistory(j, failedJobsKept)
	} else {
		c.status.succeeded = j.status.finished
		c.trimHistory(j, successfulJobsKept)
	}
}

func (c *cronJob) startJob(due time.Time) {
	j := &job{owner: c.Workload, revision: c.newest(), meta: c.metaOf(fmt.Sprint(c.Name, "-", due.Unix()/60), c.cluster.Now)}
	j.meta.OwnerReferences = []metav1.OwnerReference{c.asOwner()}
	c.jobs = append(c.jobs, j)
	c.status.active = j
	c.RunBegan = c.cluster.Now
	c.status.scheduled = due
}

// trimHistory deletes the oldest Job that has ended like the last one, if there are more than limit.
func (c *cronJob) trimHistory(last *job, limit int) {
	alike := slices.DeleteFunc(slices.Clone(c.jobs), func(j *job) bool { return j.status.succeeded != last.status.succeeded })
	if len(alike) > limit {
		alike[0].delete()
		c.jobs = slices.DeleteFunc(c.jobs, func(j *job) bool { return j == alike[0] })
	}
}

func (c *cronJob) publish() {
	c.stored.write(c.cluster, workloadVersion[cronJobStatus]{c.edits, c.status}, c.object)
	for _, j := range c.jobs {
		j.stored.write(c.cluster, j.status, j.object)
	}
}

func (c *cronJob) object() Object {
	o := &batch.CronJob{
		ObjectMeta: c.meta(),
		Spec: batch.CronJobSpec{
			Schedule: fmt.Sprintf("*/%d * * * *", c.Every/time.Minute), ConcurrencyPolicy: batch.ForbidConcurrent, Suspend: new(c.Suspended),
			JobTemplate: batch.JobTemplateSpec{Spec: batch.JobSpec{Template: c.template(c.newest())}},
		},
		Status: batch.CronJobStatus{LastScheduleTime: optionalTime(c.status.scheduled), LastSuccessfulTime: optionalTime(c.status.succeeded)},
	}
	if j := c.status.active; j != nil {
		o.Status.Active = []core.ObjectReference{{Kind: "Job", Namespace: c.Namespace, Name: j.meta.Name, UID: j.meta.UID}}
	}
	return o
}
