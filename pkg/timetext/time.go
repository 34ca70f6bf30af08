package timetext

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// maxUnix is the largest number that counts as Unix seconds. It is in the year 6325, and as
// milliseconds it would be in 1974.
const maxUnix = 1 << 37

var (
	unixTime = regexp.MustCompile(`^([+-]?\d+)(\.\d+)?$`)
	// localDate matches the dates in which countries order day and month differently.
	localDate = regexp.MustCompile(`^\d\d?(/\d\d?|\.\d\d?\.|-\d\d?-\d)`)
)

// ParseTime parses a point in time:
//
//   - Unix seconds, or RFC 3339, in which a space may replace the plus of the offset, as in a URL
//   - a time of day (03:12, 03:12:30, 3:12 pm), a date (2026-12-25), or both. The date may also be 2026/12/25,
//     12-25, Dec 25, 25 December, today or yesterday. A zone may follow: UTC, an offset, or a name of now's zone
//   - now, or a duration before it: -2h, now-2h, 2h ago
//
// A time without a zone is in that of now. Without a date or a year, it is the last occurrence up to now.
func ParseTime(text string, now time.Time) (time.Time, error) {
	return parseTime(text, now, now, backward)
}

// ParseRange parses the two ends of a period like [ParseTime]. If one end is only a time of day, it is
// the occurrence next to the other end, so that 23:30 to 00:30 is an hour. The ends may be in the wrong order.
func ParseRange(startText, endText string, now time.Time) (start, end time.Time, startErr, endErr error) {
	if isTimeOfDay(endText) {
		start, startErr = ParseTime(startText, now)
		if startErr == nil {
			end, endErr = parseTime(endText, now, start.In(now.Location()), forward)
		}
		return start, end, startErr, endErr
	}
	end, endErr = ParseTime(endText, now)
	if endErr == nil && isTimeOfDay(startText) {
		now = end.In(now.Location())
	}
	start, startErr = ParseTime(startText, now)
	return start, end, startErr, endErr
}

// IsDate reports whether a text is a date without a time of day. [ParseTime] returns the start of that day.
func IsDate(text string) bool {
	m := calendarTime.FindStringSubmatch(strings.TrimSpace(text))
	return m != nil && m[1] != "" && m[2] == ""
}

func isTimeOfDay(text string) bool {
	m := calendarTime.FindStringSubmatch(strings.TrimSpace(text))
	return m != nil && m[1] == ""
}

// parseTime parses a time. One without a date or a year is the first occurrence in a direction from anchor.
func parseTime(text string, now, anchor time.Time, direction int) (time.Time, error) {
	s := strings.TrimSpace(text)
	if t, err := time.Parse(time.RFC3339, s); err == nil {
		return t, nil
	}
	if m := unixTime.FindStringSubmatch(s); m != nil {
		seconds, err := strconv.ParseInt(m[1], 10, 64)
		if err != nil || seconds < -maxUnix || seconds > maxUnix {
			return time.Time{}, fmt.Errorf("%.100s is out of range; use Unix seconds, not milliseconds", s)
		}
		fraction, _ := time.ParseDuration("0" + m[2] + "s") // matched as digits
		return time.Unix(seconds, 0).Add(fraction), nil
	}
	if s == "now" {
		return now, nil
	}
	for _, form := range [][2]string{{"now-", ""}, {"-", ""}, {"", " ago"}} {
		if rest, ok := strings.CutPrefix(s, form[0]); ok && strings.HasSuffix(rest, form[1]) {
			d, err := ParseDuration(strings.TrimSuffix(rest, form[1]))
			return now.Add(-d), err
		}
	}
	if localDate.MatchString(s) {
		return time.Time{}, fmt.Errorf("%.100q is ambiguous: the order of day and month differs between countries; write the year first, as in %s", text, now.Format(time.DateOnly))
	}
	if d, err := ParseDuration(s); err == nil && d > 0 {
		return time.Time{}, fmt.Errorf("%.100q is a duration, not a time; for that long ago, write -%.100s", text, s)
	}
	c, err := parseCalendar(s, now)
	var t time.Time
	if err == nil {
		t, err = c.find(anchor, direction)
	}
	if err != nil {
		return time.Time{}, fmt.Errorf("%.100q %w", text, err)
	}
	return t, nil
}
