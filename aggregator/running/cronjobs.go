package running

import (
	"cmp"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/schedule"
	"github.com/rollcall-metrics/rollcall/pkg/report/problems"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// The reasons of [problems.CronJobOverdue].
const (
	noJob    = "NoJob"
	noPod    = "NoPod"
	jobHangs = "JobHangs"
)

// All of these are in seconds.
const (
	// missPatience is how late a Job may be created. If the controllers do not act at all, that is found first.
	missPatience = patience + 60
	// podPatience is how long a Job may have no pod. Its controller waits up to 6 minutes before it replaces a failed one.
	podPatience = 600
	// A Job hangs after its CronJob's interval, but not before minRun, or runFactor times the longest of the earlier runs.
	minRun    = 1800
	runFactor = 3
	// unknownRun applies instead of these if no earlier run is known. kube-prometheus-stack gives any Job as long.
	unknownRun = 12 * 3600
)

// cronJobs finds the CronJobs that have stopped running without a failed Job, which CronJobFailing would report.
type cronJobs struct {
	// due caches the results of [cronJob.nextRun] by the version of the CronJob, because a schedule may be costly.
	due map[*state.Object]int64
}

// A cronJob is a CronJob that is not suspended. Its times are in Unix seconds.
type cronJob struct {
	state.Ref
	*state.Object
	jobs []job
}

type job struct {
	name string
	*state.Object
}

func (j job) started() int64 {
	return cmp.Or(valueOf(j.Object, "kube_job_status_start_time"), j.Created)
}
func (j job) completed() int64 { return valueOf(j.Object, "kube_job_status_completion_time") }
func (j job) hasFailed() bool  { return j.Resource.Value("kube_job_failed", "condition", "true") == 1 }

// shouldRun reports whether a Job has not ended, and is not held back on purpose, as a queue does.
func (j job) shouldRun() bool {
	parallelism, isSet := j.Resource.Lookup("kube_job_spec_parallelism")
	isHeld := valueOf(j.Object, "kube_job_status_suspended") == 1 || (isSet && parallelism == 0)
	hasEnded := j.completed() != 0 || j.hasFailed() || j.Deleting != 0
	return !hasEnded && !isHeld
}

func valueOf(o *state.Object, metric string) int64 { return int64(o.Resource.Value(metric)) }

func isSuspended(o *state.Object) bool { return valueOf(o, "kube_cronjob_spec_suspend") == 1 }

func (s *cronJobs) find(c *census) (found []suspect) {
	due := map[*state.Object]int64{}
	for _, j := range c.cronJobs() {
		next := valueOf(j.Object, "kube_cronjob_next_schedule_time")
		if late, ok := j.lateJob(c); ok {
			found = append(found, late)
			continue
		}
		// With Forbid, a Job that still runs rightly delays the next one.
		mayStart := valueOf(j.Object, "kube_cronjob_status_active") == 0 || j.policy() != "Forbid"
		if next == 0 || c.now-next < missPatience || !mayStart {
			continue
		}
		run, isCached := s.due[j.Object]
		if !isCached {
			run = j.nextRun(c)
		}
		due[j.Object] = run
		detail := "CronJob " + j.Name + " has missed its schedule, and no Job was created."
		// A refusal shows that the time has come, in whatever zone.
		if refusal := c.lastRefusals()[j.Ref]; refusal.Object.Kind == state.KindCronJob && refusal.Last >= next {
			run = next
			detail = "The API server refuses the Jobs of CronJob " + j.Name + whyRefused(refusal.Message) + "."
		}
		if run > 0 && c.now > run {
			found = append(found, suspect{Problem: j.problem(noJob, run, detail), isDue: c.now-run >= missPatience, isInaction: true})
		}
	}
	s.due = due
	return found
}

func (c *census) cronJobs() map[state.Ref]*cronJob {
	all := map[state.Ref]*cronJob{}
	c.objects.EachCurrent(state.KindCronJob, func(ref state.Ref, o *state.Object) {
		if !isSuspended(o) && o.Deleting == 0 {
			all[withoutUID(ref)] = &cronJob{Ref: withoutUID(ref), Object: o}
		}
	})
	c.objects.EachCurrent(state.KindJob, func(ref state.Ref, o *state.Object) {
		if len(o.Owners) == 0 {
			return
		}
		if owner := all[inNamespace(ref.Namespace, o.Owners[0])]; owner != nil {
			owner.jobs = append(owner.jobs, job{ref.Name, o})
		}
	})
	return all
}

func (j *cronJob) policy() string { return j.Resource.Label("kube_cronjob_info", "concurrency_policy") }
func (j *cronJob) lastRun() int64 { return valueOf(j.Object, "kube_cronjob_status_last_schedule_time") }
func (j *cronJob) lastSuccess() int64 {
	return valueOf(j.Object, "kube_cronjob_status_last_successful_time")
}

func (j *cronJob) problem(reason string, since int64, detail string) problems.Problem {
	p := about(j.Ref, problems.CronJobOverdue, problems.Warning, since, detail)
	p.Reason = reason
	return p
}

// nextRun returns the time by which the controller must have created the next Job, or 0 if it need not.
func (j *cronJob) nextRun(c *census) int64 {
	times, isValid := schedule.Of(j.Object)
	if !isValid {
		return 0
	}
	var lastRun time.Time
	if j.lastRun() != 0 {
		lastRun = time.Unix(j.lastRun(), 0)
	}
	// Before its last change, the CronJob may have been suspended or busy. A run of that time is made up for only within the deadline.
	changed := c.unchangedSince(j.Ref, func(o *state.Object) bool {
		isSame := func(metric string) bool { return valueOf(o, metric) == valueOf(j.Object, metric) }
		return isSame("kube_cronjob_next_schedule_time") && isSame("kube_cronjob_status_active")
	})
	after := max(j.Created, j.lastRun())
	if _, hasDeadline := j.Resource.Lookup("kube_cronjob_spec_starting_deadline_seconds"); hasDeadline {
		after = max(after, changed)
	}
	next := times.LatestNext(time.Unix(after, 0), lastRun)
	if next.IsZero() {
		return 0
	}
	return max(next.Unix(), changed)
}

// unchangedSince returns since when all recorded versions of an object have had a property.
func (c *census) unchangedSince(ref state.Ref, has func(*state.Object) bool) int64 {
	since := c.now
	h, _ := c.objects.History(ref.Kind, ref.Namespace, ref.Name)
	for _, v := range slices.Backward(h.Versions) {
		if v.Object == nil || !has(v.Object) {
			break
		}
		since = v.At
	}
	return since
}

// lateJob returns the problem of a CronJob whose oldest run since its last success has no pod or hangs.
func (j *cronJob) lateJob(c *census) (suspect, bool) {
	var oldest job
	for _, one := range j.jobs {
		isOlder := oldest.Object == nil || one.started() < oldest.started()
		// With Forbid, a manual run may succeed while the scheduled one blocks all others.
		matters := one.started() >= j.lastSuccess() || j.policy() == "Forbid"
		if one.shouldRun() && matters && isOlder {
			oldest = one
		}
	}
	if oldest.Object == nil {
		return suspect{}, false
	}
	began := j.beganTrying(c, oldest)
	name := "Job " + oldest.name + " of CronJob " + j.Name
	since := oldest.withoutPodSince(c, j.Namespace)
	if since == oldest.started() && c.lastRefusals()[j.Ref].Last >= since { // The replaced Jobs had none either.
		since = began
	}
	if since != 0 && c.now-since >= podPatience {
		detail := name + " cannot create its pods" + whyRefused(c.lastRefusals()[j.Ref].Message) + "."
		return suspect{Problem: j.problem(noPod, since, detail), isDue: true, isInaction: true}, true
	}
	if j.lastSuccess() == 0 { // It may be meant to restart a process that runs forever.
		began = oldest.started()
	}
	if c.now-began < minRun || c.now-began < j.longestRun(c, oldest) {
		return suspect{}, false
	}
	detail := name + " has run for much longer than expected, and has not ended."
	if began < oldest.started() {
		detail = "Each Job of CronJob " + j.Name + " is replaced by the next one before it ends."
	}
	return suspect{Problem: j.problem(jobHangs, began, detail), isDue: true}, true
}

// interval returns the time from the last run to the next one, or 0 if that is unknown.
func (j *cronJob) interval() int64 {
	if j.lastRun() == 0 {
		return 0
	}
	return max(0, valueOf(j.Object, "kube_cronjob_next_schedule_time")-j.lastRun())
}

// beganTrying returns the start of a Job, or of the first of the Jobs that it has replaced.
func (j *cronJob) beganTrying(c *census, current job) int64 {
	if j.policy() != "Replace" {
		return current.started()
	}
	// Each run has its own version. The first Job that has not ended began with the first version after the last end.
	ended := j.lastSuccess()
	for _, one := range j.jobs {
		if one.hasFailed() {
			ended = max(ended, one.started())
		}
	}
	began := current.started()
	c.unchangedSince(j.Ref, func(o *state.Object) bool {
		run := valueOf(o, "kube_cronjob_status_last_schedule_time")
		isUnfinished := run > ended && !isSuspended(o)
		if isUnfinished && run < j.lastRun() {
			began = min(began, run)
		}
		return isUnfinished
	})
	return began
}

// withoutPodSince returns since when a Job has had no pod, or 0 if it has one.
func (j job) withoutPodSince(c *census, namespace string) int64 {
	if valueOf(j.Object, "kube_job_status_active") > 0 {
		return 0
	}
	attempts := func(o *state.Object) int64 {
		return valueOf(o, "kube_job_status_failed") + valueOf(o, "kube_job_status_succeeded")
	}
	if attempts(j.Object) == 0 {
		return j.started()
	}
	return c.unchangedSince(state.Ref{Kind: state.KindJob, Namespace: namespace, Name: j.name}, func(o *state.Object) bool {
		return valueOf(o, "kube_job_status_active") == 0 && attempts(o) == attempts(j.Object)
	})
}

// longestRun returns how long a Job may run. With a deadline, it may take all of that, and its controller then fails it.
func (j *cronJob) longestRun(c *census, current job) int64 {
	if deadline := valueOf(current.Object, "kube_job_spec_active_deadline_seconds"); deadline > 0 {
		return max(deadline, j.interval()) + podPatience
	}
	var longest int64
	for _, one := range j.jobs {
		if one.completed() != 0 {
			longest = max(longest, minRun, runFactor*(one.completed()-one.started()))
		}
	}
	// The Jobs may have expired, but the history still shows when each was due, and when it succeeded.
	h, _ := c.objects.History(j.Kind, j.Namespace, j.Name)
	var previous int64
	for _, o := range h.States() {
		due := valueOf(o, "kube_cronjob_status_last_schedule_time")
		succeeded := valueOf(o, "kube_cronjob_status_last_successful_time")
		if succeeded != previous && due > 0 && succeeded >= due {
			longest = max(longest, minRun, runFactor*(succeeded-due))
		}
		previous = succeeded
	}
	return max(cmp.Or(longest, unknownRun), j.interval()+missPatience)
}
