package health

import (
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/schedule"
	"github.com/rollcall-metrics/rollcall/pkg/report/health"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// scheduleOf returns the state of a CronJob. Its recorded next run assumes that the controller's zone is UTC, whereas
// its last run may show another.
func scheduleOf(cronJob *state.Object) *health.Schedule {
	s := health.ScheduleOf(cronJob)
	lastRun := int64(cronJob.Resource.Value("kube_cronjob_status_last_schedule_time"))
	if s.NextRun == 0 || lastRun == 0 || lastRun < cronJob.Created {
		return s
	}
	if times, isValid := schedule.Of(cronJob); isValid {
		s.NextRun = max(0, times.LikelyNext(time.Unix(lastRun, 0)).Unix())
	}
	return s
}
