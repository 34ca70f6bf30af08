package resources

import (
	"slices"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// jobReasons are the reasons of a failure for which kube_job_status_failed has a series.
var jobReasons = []string{"BackoffLimitExceeded", "DeadlineExceeded", "Evicted"}

// ConvertJob converts a Job.
func ConvertJob(j *batchv1.Job) *state.Resource {
	var s samples
	optional(&s, "kube_job_spec_active_deadline_seconds", j.Spec.ActiveDeadlineSeconds)
	optional(&s, "kube_job_spec_completions", j.Spec.Completions)
	optional(&s, "kube_job_spec_parallelism", j.Spec.Parallelism)
	s.count("kube_job_status_active", j.Status.Active)
	s.count("kube_job_status_ready", or(j.Status.Ready, 0))
	s.count("kube_job_status_succeeded", j.Status.Succeeded)
	s.time("kube_job_status_start_time", j.Status.StartTime)
	s.time("kube_job_status_completion_time", j.Status.CompletionTime)
	explained := false
	for _, c := range j.Status.Conditions {
		switch c.Type {
		case batchv1.JobComplete:
			s.status("kube_job_complete", "condition", c.Status)
		case batchv1.JobSuspended:
			s.add("kube_job_status_suspended", number(c.Status == corev1.ConditionTrue))
		case batchv1.JobFailed:
			s.status("kube_job_failed", "condition", c.Status)
			if j.Status.Failed > 0 {
				for _, reason := range jobReasons {
					s.add("kube_job_status_failed", number(reason == c.Reason), "reason", reason)
				}
				explained = slices.Contains(jobReasons, c.Reason)
			}
		}
	}
	if !explained {
		s.count("kube_job_status_failed", j.Status.Failed)
	}
	return s.resource()
}

// ConvertCronJob converts a CronJob.
func ConvertCronJob(c *batchv1.CronJob) *state.Resource {
	var s samples
	s.add("kube_cronjob_info", 1, "schedule", c.Spec.Schedule, "concurrency_policy", string(c.Spec.ConcurrencyPolicy), "timezone", or(c.Spec.TimeZone, "local"))
	s.add("kube_cronjob_spec_suspend", number(or(c.Spec.Suspend, false)))
	optional(&s, "kube_cronjob_spec_starting_deadline_seconds", c.Spec.StartingDeadlineSeconds)
	optional(&s, "kube_cronjob_spec_failed_job_history_limit", c.Spec.FailedJobsHistoryLimit)
	optional(&s, "kube_cronjob_spec_successful_job_history_limit", c.Spec.SuccessfulJobsHistoryLimit)
	s.add("kube_cronjob_status_active", float64(len(c.Status.Active)))
	s.time("kube_cronjob_next_schedule_time", &metav1.Time{Time: nextSchedule(c)})
	s.time("kube_cronjob_status_last_schedule_time", c.Status.LastScheduleTime)
	s.time("kube_cronjob_status_last_successful_time", c.Status.LastSuccessfulTime)
	return s.resource()
}
