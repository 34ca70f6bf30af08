package resources

import (
	"strings"
	"testing"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

func TestNextSchedule(t *testing.T) {
	created := time.Date(2026, 3, 27, 10, 30, 0, 0, time.UTC) // a Friday, two days before summer time in Berlin
	for name, tt := range map[string]struct {
		schedule, zone string
		last           time.Time
		suspended      bool
		want           string // in UTC; empty for no time
	}{
		"never run":                  {schedule: "0 * * * *", want: "03-27 11:00"},
		"after a run":                {schedule: "@daily", last: created.AddDate(0, 0, 3), want: "03-31 00:00"},
		"a step of the whole range":  {schedule: "*/60 */24 * * *", want: "03-28 00:00"},
		"a day or a weekday":         {schedule: "0 0 15 * mon", want: "03-30 00:00"},
		"a zone":                     {schedule: "0 9 * * *", zone: "Asia/Kolkata", want: "03-28 03:30"},
		"a zone in the schedule":     {schedule: "TZ=Asia/Tokyo 0 9 * * *", want: "03-28 00:00"},
		"an hour that a zone skips":  {schedule: "30 2 * * *", zone: "Europe/Berlin", last: created.AddDate(0, 0, 1), want: "03-30 00:30"},
		"a run before a skipped day": {schedule: "0 0 31 12 *", zone: "Pacific/Apia", last: time.Date(2011, 12, 1, 0, 0, 0, 0, time.UTC), want: "12-30 11:00"},
		"suspended":                  {schedule: "@daily", suspended: true},
		"no such day":                {schedule: "0 0 30 2 *"},
		"an unknown zone":            {schedule: "@daily", zone: "Mars/Olympus"},
		"only a zone":                {schedule: "TZ=UTC"},
		"empty":                      {},
		"too long":                   {schedule: strings.Repeat("1,", 1024) + "1 * * * *"},
	} {
		t.Run(name, func(t *testing.T) {
			c := &batchv1.CronJob{Spec: batchv1.CronJobSpec{Schedule: tt.schedule, Suspend: &tt.suspended}}
			c.CreationTimestamp = metav1.NewTime(created.In(time.FixedZone("of the process", 7200)))
			if tt.zone != "" {
				c.Spec.TimeZone = &tt.zone
			}
			if !tt.last.IsZero() {
				c.Status.LastScheduleTime = &metav1.Time{Time: tt.last}
			}
			var got string
			if next := nextSchedule(c); !next.IsZero() {
				got = next.UTC().Format("01-02 15:04")
			}
			if got != tt.want {
				t.Errorf("got %q, want %q", got, tt.want)
			}
		})
	}
}
