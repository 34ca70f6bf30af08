package timetext

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
	"time"
)

var (
	// periodSeparator matches the separators that cannot be part of a time.
	periodSeparator = regexp.MustCompile(`(?i) +(?:to|-) +| *(?:–|\.\.) *`)
	// hyphenatedPeriod matches two times that only a hyphen separates. The first ends with a time of day, or is in Unix seconds.
	hyphenatedPeriod = regexp.MustCompile(`(?i)^(.*:\d\d(?: ?[ap]m)?|\d{9,10})-(\d\d?:\d\d(?::\d\d)?(?: ?[a-z]+)?|\d{9,10}|now)$`)
	// rfc3339Start matches a date and a time with a T between them. A hyphen after that begins an offset.
	rfc3339Start = regexp.MustCompile(`\d[Tt]\d`)
	// offsetTime matches a time as programs write it, with the offset of a zone west of Greenwich.
	offsetTime = regexp.MustCompile(`^(\d{4}[-/]\d\d?[-/]\d\d?) +(\d\d?:\d\d(?::\d\d)?)-((?:0\d|1[0-2]):[03]0)$`)
)

// ErrNoPeriod is the error of [ParsePeriod] for a text that is at most one time.
var ErrNoPeriod = errors.New("the text is not a period")

// ParsePeriod parses two times, such as 03:00-04:00 or "yesterday 22:00 to now". Each has a form of [ParseRange]. It rejects a
// text that is also a valid time with an offset, and names both readings.
func ParsePeriod(text string, now time.Time) (start, end time.Time, _ error) {
	text = strings.TrimSpace(text)
	ends := splitPeriod(text)
	if len(ends) == 1 {
		return start, end, ErrNoPeriod
	}
	if len(ends) > 2 {
		return start, end, fmt.Errorf("%.100q has more than a start and an end", text)
	}
	start, end, startErr, endErr := ParseRange(ends[0], ends[1], now)
	if startErr != nil {
		return start, end, startErr
	}
	if endErr != nil {
		return start, end, endErr
	}
	// 23:00-01:00 spans midnight, whereas 04:00-03:00 is more likely a mistake.
	hasWrapped := isTimeOfDay(ends[1]) && end.Day() != start.In(end.Location()).Day() && end.Sub(start) > 12*time.Hour
	isBackward := !end.After(start) || hasWrapped
	withOffset := offsetTime.FindStringSubmatch(text)
	switch {
	case withOffset != nil && isBackward:
		return start, end, ErrNoPeriod
	case withOffset != nil:
		date, clock, last := withOffset[1], withOffset[2], withOffset[3]
		return start, end, fmt.Errorf("%q is ambiguous: write %q for a period, or %q for a time in the zone UTC-%s",
			text, date+" "+clock+" to "+last, date+"T"+clock+"-"+last, last)
	case isBackward:
		return start, end, fmt.Errorf("%.100q does not end after its start", text)
	}
	return start, end, nil
}

// splitPeriod returns the times in a text.
func splitPeriod(text string) []string {
	if ends := periodSeparator.Split(text, -1); len(ends) > 1 {
		return ends
	}
	if m := hyphenatedPeriod.FindStringSubmatch(text); m != nil && !rfc3339Start.MatchString(text) {
		return m[1:]
	}
	return []string{text}
}
