package running

import (
	"fmt"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/state"
)

const hour = 3600

// cronJob records a CronJob that runs each hour, and has last run at some time.
func (c *cluster) cronJob(policy string, lastRun int64, more values) {
	more["status_last_schedule_time"] = lastRun
	if more["spec_suspend"] == 0 {
		more["next_schedule_time"] = lastRun + hour
	}
	info := state.Labels{{"concurrency_policy", policy}, {"schedule", "0 * * * *"}, {"timezone", "local"}}
	c.set(state.KindCronJob, "backup", resource("kube_cronjob_", more, state.Sample{Metric: "kube_cronjob_info", Labels: info, Value: 1}))
}

func (c *cluster) job(started int64, more values) {
	more["status_start_time"] = started
	o := resource("kube_job_", more)
	o.Owners = []state.Owner{{Kind: state.KindCronJob, Name: "backup"}}
	c.set(state.KindJob, fmt.Sprint("backup-", started), o)
}

func TestCronJobs(t *testing.T) {
	// runs lets a Job run for some time. If the previous one has taken any time, it still exists.
	runs := func(previous int64, job values, d time.Duration) func(*cluster) {
		return func(c *cluster) {
			if previous > 0 {
				c.job(now()-3*hour, values{"status_completion_time": now() - 3*hour + previous})
			}
			c.cronJob("Forbid", now(), values{"status_active": 1})
			c.job(now(), job)
			c.pass(d)
		}
	}
	waits := func(d time.Duration) func(*cluster) {
		return func(c *cluster) {
			c.cronJob("Allow", now(), values{})
			c.pass(d)
		}
	}
	// resumes lets a CronJob with a deadline resume ten minutes after a scheduled time.
	resumes := func(d time.Duration) func(*cluster) {
		return func(c *cluster) {
			last := now()
			c.cronJob("Allow", last, values{"spec_suspend": 1, "spec_starting_deadline_seconds": 60})
			c.pass(3*time.Hour + 10*time.Minute)
			c.cronJob("Allow", last, values{"spec_starting_deadline_seconds": 60})
			c.pass(d)
		}
	}
	replaces := func(lastSuccess func() int64) func(*cluster) {
		return func(c *cluster) {
			succeeded := lastSuccess()
			c.job(now()-hour, values{"status_completion_time": now() - hour + 60})
			for range 2 {
				c.cronJob("Replace", now(), values{"status_active": 1, "status_last_successful_time": succeeded})
				started := now()
				c.job(started, values{"status_active": 1})
				c.pass(time.Hour)
				c.set(state.KindJob, fmt.Sprint("backup-", started), nil)
			}
			c.cronJob("Replace", now(), values{"status_active": 1, "status_last_successful_time": succeeded})
			c.job(now(), values{"status_active": 1})
			c.pass(time.Minute)
		}
	}
	overdue := []string{"cronjob_overdue backup"}
	runStories(t, map[string]story{
		"no Job is created":       {waits(65 * time.Minute), overdue, "no Job was created"},
		"it is a little late":     {play: waits(64 * time.Minute)},
		"it is resumed":           {play: resumes(50 * time.Minute)},
		"it then misses its time": {play: resumes(55 * time.Minute), want: overdue},
		"a Job hangs":             {runs(60, values{"status_active": 1}, 65*time.Minute), overdue, "has not ended"},
		"the earlier Jobs have expired": {play: func(c *cluster) {
			c.cronJob("Forbid", now(), values{"status_last_successful_time": now() + 60})
			c.pass(time.Hour)
			runs(0, values{"status_active": 1}, 65*time.Minute)(c)
		}, want: overdue},
		"it blocks no run yet":      {play: runs(60, values{"status_active": 1}, time.Hour)},
		"runs are usually long":     {play: runs(2*hour, values{"status_active": 1}, 5*time.Hour)},
		"no earlier run is known":   {play: runs(0, values{"status_active": 1}, 11*time.Hour)},
		"it has run for half a day": {play: runs(0, values{"status_active": 1}, 12*time.Hour), want: overdue},
		"it has a deadline":         {play: runs(60, values{"status_active": 1, "spec_active_deadline_seconds": 6 * hour}, 5*time.Hour)},
		"a Job has no pod":          {runs(60, values{}, 10*time.Minute), overdue, "cannot create its pods"},
		"it waits for its next try": {play: runs(60, values{"status_failed": 6}, 7*time.Minute)},
		"a queue has suspended it":  {play: runs(60, values{"status_suspended": 1}, 5*time.Hour)},
		"each is replaced without a pod": {func(c *cluster) {
			for range 6 {
				started := now()
				c.cronJob("Replace", started, values{"status_active": 1})
				c.job(started, values{})
				c.refuse(state.KindJob, fmt.Sprint("backup-", started), `violates PodSecurity "restricted:latest"`)
				c.pass(2 * time.Minute)
				c.set(state.KindJob, fmt.Sprint("backup-", started), nil)
			}
			c.job(now(), values{})
			c.refuse(state.KindJob, fmt.Sprint("backup-", now()), `violates PodSecurity "restricted:latest"`)
		}, overdue, "Pod Security Standard restricted"},
		"its Jobs are refused": {func(c *cluster) {
			waits(time.Hour)(c)
			c.refuse(state.KindCronJob, "backup", "exceeded quota: jobs")
			c.pass(5 * time.Minute)
		}, overdue, "the quota jobs"},
		"each Job is replaced":       {replaces(func() int64 { return now() - hour + 60 }), overdue, "is replaced by the next one"},
		"its Jobs are meant to last": {play: replaces(func() int64 { return 0 })},
	})
}
