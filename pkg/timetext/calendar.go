package timetext

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// The directions in which an incomplete date is completed.
const (
	backward = -1
	forward  = 1
)

// The parts of calendarTime.
const (
	datePattern  = `\d{4}[-/]\d\d?[-/]\d\d?|\d\d-\d\d|[A-Za-z]{3,9} +\d\d?\b|\d\d? +[A-Za-z]{3,9}|(?i:today|yesterday)`
	clockPattern = `\d\d?:\d\d(?::\d\d(?:[.,]\d+)?)?(?: ?[AaPp][Mm]\b)?`
	zonePattern  = ` *[A-Za-z]{1,5}|(?: *[+-]| +)\d\d(?::?\d\d)?(?: [A-Z]{1,5})?`
)

// endOfDay is the midnight at the end of a day.
const endOfDay = "24:00"

// calendarTime matches a date, a time of day and a zone. Each may be empty.
var calendarTime = regexp.MustCompile(`^(` + datePattern + `)??(?:(?:^|[Tt]|,? +)(` + clockPattern + `)(` + zonePattern + `)?)?$`)

// A calendar is a date and a time as a clock shows them. The errors of its functions continue a
// sentence about the input.
type calendar struct {
	// year is 0 if the input has none. So are month and day.
	year, day int
	month     time.Month
	clock     time.Duration // since midnight
	zone      *time.Location
	// name, if not empty, is the abbreviation that the zone must have at that time, such as CET.
	name string
}

func parseCalendar(s string, now time.Time) (c calendar, err error) {
	m := calendarTime.FindStringSubmatch(s)
	if s == "" || m == nil {
		return c, fmt.Errorf("is not a time such as 03:12, %q, RFC 3339, Unix seconds or -2h", now.Format(time.DateTime))
	}
	date, clock, zone := m[1], m[2], strings.TrimSpace(m[3])
	c.zone = now.Location()
	switch {
	case zone == "":
	case slices.Contains([]string{"Z", "UTC", "GMT"}, strings.ToUpper(zone)):
		c.zone = time.UTC
	case zone[0] >= 'A':
		c.name = strings.ToUpper(zone)
	case date == "" && zone[0] != '+':
		return c, fmt.Errorf("is ambiguous: %s could be an offset or the end of a range; write one time, in RFC 3339 if it has an offset", zone)
	default:
		if c.zone, err = parseOffset(zone); err != nil {
			return c, err
		}
	}
	if clock == endOfDay {
		c.clock = 24 * time.Hour
	} else if clock != "" {
		t, ok := parseAny(strings.ToUpper(strings.ReplaceAll(clock, " ", "")), "15:04", time.TimeOnly, "3:04PM", "3:04:05PM")
		if !ok {
			return c, errors.New("has a time of day that does not exist")
		}
		c.clock = t.Sub(t.Truncate(24 * time.Hour))
	}
	switch strings.ToLower(date) {
	case "":
	case "today":
		c.year, c.month, c.day = now.In(c.zone).Date()
	case "yesterday":
		year, month, day := now.In(c.zone).Date()
		c.year, c.month, c.day = time.Date(year, month, day-1, 0, 0, 0, 0, time.UTC).Date()
	default:
		t, ok := parseAny(date, "2006-1-2", "2006/1/2", "01-02", "Jan 2", "January 2", "2 Jan", "2 January")
		if !ok {
			return c, errors.New("has a date that does not exist; the order is year, month, day")
		}
		c.year, c.month, c.day = t.Date()
	}
	return c, nil
}

func parseAny(s string, layouts ...string) (time.Time, bool) {
	for _, layout := range layouts {
		if t, err := time.Parse(layout, s); err == nil {
			return t, true
		}
	}
	return time.Time{}, false
}

// parseOffset parses +01:00, -0100 or +01. The plus may be absent, and a name after a space is ignored.
func parseOffset(s string) (*time.Location, error) {
	s, _, _ = strings.Cut(s, " ")
	digits := strings.ReplaceAll(strings.TrimLeft(s, "+-"), ":", "")
	hours, _ := strconv.Atoi(digits[:2]) // matched as digits
	minutes, _ := strconv.Atoi(cmp.Or(digits[2:], "0"))
	if hours > 14 || minutes > 59 {
		return nil, fmt.Errorf("ends with %s, which is not the offset of a zone", s)
	}
	seconds := hours*3600 + minutes*60
	if s[0] == '-' {
		seconds = -seconds
	}
	return time.FixedZone("", seconds), nil
}

// find returns the time. If the date is incomplete, that is its first occurrence in a direction from anchor.
func (c calendar) find(anchor time.Time, direction int) (time.Time, error) {
	year, month, day := anchor.In(c.zone).Date()
	for step := 0; ; step += direction {
		var date time.Time
		switch {
		case c.year != 0:
			date = time.Date(c.year, c.month, c.day, 0, 0, 0, 0, time.UTC)
		case c.month == 0:
			date = time.Date(year, month, day+step, 0, 0, 0, 0, time.UTC)
		default:
			date = time.Date(year+step, c.month, c.day, 0, 0, 0, 0, time.UTC)
			if date.Day() != c.day {
				continue // February 29
			}
		}
		wall := date.Add(c.clock)
		all, skipped := c.instants(wall)
		if c.year == 0 {
			all = slices.DeleteFunc(all, func(t time.Time) bool { return t.Compare(anchor) == -direction })
		}
		if len(all) > 0 {
			return c.choose(all, skipped)
		}
	}
}

// instants returns the times at which the zone's clocks show what wall shows in UTC, earliest first. If
// the clocks skip it, the result is the time at which they would have shown it without the change.
func (c calendar) instants(wall time.Time) (all []time.Time, skipped bool) {
	var t time.Time
	for _, around := range []time.Duration{24 * time.Hour, -24 * time.Hour} { // A zone changes at most once in two days.
		_, offset := wall.Add(around).In(c.zone).Zone()
		t = wall.Add(-time.Duration(offset) * time.Second).In(c.zone)
		if _, actual := t.Zone(); actual == offset && !slices.ContainsFunc(all, t.Equal) {
			all = slices.Insert(all, 0, t)
		}
	}
	if len(all) == 0 {
		return []time.Time{t}, true
	}
	return all, false
}

// choose returns the only one of some instants that the input can mean.
func (c calendar) choose(all []time.Time, skipped bool) (time.Time, error) {
	first := all[0]
	if skipped {
		return time.Time{}, errors.New("does not exist: the clocks skip it when daylight saving time begins")
	}
	if c.name != "" {
		all = slices.DeleteFunc(all, func(t time.Time) bool { name, _ := t.Zone(); return name != c.name })
	}
	switch len(all) {
	case 0:
		return time.Time{}, fmt.Errorf("is ambiguous: names such as %s stand for several zones, and the zone in use is %s; write an offset such as +01:00", c.name, first.Format("MST"))
	case 1:
		return all[0], nil
	}
	return time.Time{}, fmt.Errorf("is ambiguous: the clocks show it twice when daylight saving time ends; write %s or %s", all[0].Format(time.RFC3339), all[1].Format(time.RFC3339))
}
