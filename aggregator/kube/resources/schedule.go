package resources

import (
	"strings"
	"time"
	_ "time/tzdata" // The image has no time zones.

	"github.com/robfig/cron/v3"
	batchv1 "k8s.io/api/batch/v1"
)

// maxSchedule limits a schedule, in bytes. One that lists every value of each field has about 400.
const maxSchedule = 1024

// nextSchedule returns the first time of a CronJob's schedule after its last run, or else after its creation. It returns
// the zero time if the CronJob is suspended, or if its schedule is invalid or has no time within five years.
//
// It uses the parser of the CronJob controller. Other parsers reject steps such as */60, or treat days and daylight saving
// time differently.
func nextSchedule(c *batchv1.CronJob) time.Time {
	text := c.Spec.Schedule
	if c.Spec.TimeZone != nil {
		text = "CRON_TZ=" + *c.Spec.TimeZone + " " + text
	}
	isOnlyZone := strings.Contains(text, "TZ=") && !strings.Contains(text, " ") // The parser would panic.
	if or(c.Spec.Suspend, false) || isOnlyZone || len(text) > maxSchedule {
		return time.Time{}
	}
	schedule, err := cron.ParseStandard(text)
	if err != nil {
		return time.Time{}
	}
	// Only the API server sets the time of creation. From an earlier time, the search might never get past a day that a zone
	// has skipped, such as 30 December 2011 in Samoa.
	after := c.CreationTimestamp.Time
	if last := c.Status.LastScheduleTime; last != nil && last.After(after) {
		after = last.Time
	}
	if after.IsZero() {
		return time.Time{}
	}
	return schedule.Next(after.UTC()) // A schedule without a zone has the zone of this time.
}
