package resources

import (
	"time"

	batchv1 "k8s.io/api/batch/v1"

	"github.com/rollcall-metrics/rollcall/aggregator/schedule"
)

// nextSchedule returns the first time of a CronJob's schedule after its last run, or else after its creation. It returns
// the zero time if the CronJob is suspended, or if its schedule is invalid or has no time within five years.
func nextSchedule(c *batchv1.CronJob) time.Time {
	times, isValid := schedule.Parse(c.Spec.Schedule, or(c.Spec.TimeZone, ""))
	if or(c.Spec.Suspend, false) || !isValid {
		return time.Time{}
	}
	// Only the API server sets the time of creation, so the search begins at a recent time.
	after := c.CreationTimestamp.Time
	if last := c.Status.LastScheduleTime; last != nil && last.After(after) {
		after = last.Time
	}
	if after.IsZero() {
		return time.Time{}
	}
	return times.Next(after)
}
