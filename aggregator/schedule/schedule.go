// Package schedule computes the times of a CronJob's runs.
package schedule

import (
	"iter"
	"strings"
	"time"
	_ "time/tzdata" // The image has no time zones.

	"github.com/robfig/cron/v3"

	"github.com/rollcall-metrics/rollcall/pkg/state"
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

// Of returns the schedule of a recorded CronJob, and whether it is valid.
func Of(cronJob *state.Object) (Schedule, bool) {
	const info = "kube_cronjob_info"
	zone := cronJob.Resource.Label(info, "timezone")
	if zone == "local" {
		zone = ""
	}
	return Parse(cronJob.Resource.Label(info, "schedule"), zone)
}

// LikelyNext returns the run after the last one. A schedule without a zone has the controller's, which is unknown. LikelyNext
// takes the zone nearest to UTC that agrees with the last run.
func (s Schedule) LikelyNext(lastRun time.Time) time.Time {
	for zone := range s.zones() {
		if s.hasRunAt(lastRun.In(zone)) {
			return s.parsed.Next(lastRun.In(zone))
		}
	}
	return s.Next(lastRun)
}

// LatestNext returns the latest time at which the first run after a time may be. It allows for all zones that agree with
// the last run, which may be zero.
func (s Schedule) LatestNext(after, lastRun time.Time) time.Time {
	var ofAny, ofAgreeing time.Time
	for zone := range s.zones() {
		next := s.parsed.Next(after.In(zone))
		ofAny = later(ofAny, next)
		if !lastRun.IsZero() && s.hasRunAt(lastRun.In(zone)) {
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

func (s Schedule) hasRunAt(t time.Time) bool { return s.parsed.Next(t.Add(-time.Second)).Equal(t) }

// zones yields UTC, and then the other zones that may apply, the nearest first.
func (s Schedule) zones() iter.Seq[*time.Location] {
	const step, farthest = 1800, 14 * 3600 // seconds
	return func(yield func(*time.Location) bool) {
		if !yield(time.UTC) || s.hasZone {
			return
		}
		for offset := step; offset <= farthest; offset += step {
			if !yield(time.FixedZone("", offset)) || !yield(time.FixedZone("", -offset)) {
				return
			}
		}
	}
}

func later(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}
