// Package schedule computes the times of a CronJob's runs.
package schedule

import (
	"strings"
	"time"
	_ "time/tzdata" // The image has no time zones.

	"github.com/robfig/cron/v3"
)

// maxLength limits a schedule, in bytes. One that lists every value of each field has about 400.
const maxLength = 1024

// A Schedule is the parsed schedule of a CronJob.
type Schedule struct {
	parsed  cron.Schedule
	hasZone bool
}

// Parse returns a schedule, and whether it is valid. zone may be empty.
//
// It uses the parser of the CronJob controller. Other parsers reject steps such as */60, or treat days and daylight saving
// time differently.
func Parse(text, zone string) (Schedule, bool) {
	if zone != "" {
		text = "CRON_TZ=" + zone + " " + text
	}
	hasZone := strings.Contains(text, "TZ=")
	isOnlyZone := hasZone && !strings.Contains(text, " ") // The parser would panic.
	if isOnlyZone || len(text) > maxLength {
		return Schedule{}, false
	}
	parsed, err := cron.ParseStandard(text)
	return Schedule{parsed, hasZone}, err == nil
}

// Next returns the first run after a time, or the zero time if there is none within five years. A schedule without a
// zone is in UTC. The time must be recent: the search might never get past a day that a zone has skipped, such as
// 30 December 2011 in Samoa.
func (s Schedule) Next(after time.Time) time.Time { return s.parsed.Next(after.UTC()) }

// LatestNext is like [Schedule.Next], but allows for the zone of the controller, which applies to a schedule without one
// and is unknown. It returns the latest result among the zones that agree with the last run, which may be zero.
func (s Schedule) LatestNext(after, lastRun time.Time) time.Time {
	if s.hasZone {
		return s.Next(after)
	}
	const west, east, step = -12 * time.Hour, 14 * time.Hour, 30 * time.Minute
	var ofAny, ofAgreeing time.Time
	for offset := west; offset <= east; offset += step {
		zone := time.FixedZone("", int(offset.Seconds()))
		next := s.parsed.Next(after.In(zone))
		ofAny = later(ofAny, next)
		if !lastRun.IsZero() && s.parsed.Next(lastRun.Add(-time.Second).In(zone)).Equal(lastRun) {
			ofAgreeing = later(ofAgreeing, next)
		}
	}
	switch {
	case ofAgreeing.IsZero():
		return ofAny
	case ofAgreeing.Equal(s.Next(after)):
		return ofAgreeing
	default:
		return ofAgreeing.Add(time.Hour) // Daylight saving time may have ended.
	}
}

func later(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}
