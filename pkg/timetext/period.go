package timetext

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"strconv"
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
	// westernOffset matches a time of day with the offset of an existing zone west of Greenwich. Its group is the seconds.
	westernOffset = regexp.MustCompile(`:\d\d(:\d\d)?-(?:0\d|1[0-2]):[03]0(?: [A-Z]{1,5})?$`)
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
	start, end, err := parseEnds(ends[0], ends[1], now)
	_, instantErr := ParseTime(text, now)
	offset := westernOffset.FindStringSubmatch(text)
	if instantErr != nil || offset == nil {
		return start, end, err
	}
	// Programs write seconds before an offset. A person would write them at both ends.
	if hasSeconds := offset[1] != ""; hasSeconds || err != nil {
		return start, end, ErrNoPeriod
	}
	// The offset may put the time in the future, which must not move a date without a year to the year before.
	instant, _ := parseTime(text, now, start.Add(48*time.Hour), backward) // It has been parsed above.
	return start, end, fmt.Errorf("%q is ambiguous: write %q for a period, or %q for a time with an offset",
		text, ends[0]+" to "+ends[1], instant.Format(time.RFC3339))
}

// parseEnds parses the ends of a period. The zone of one time of day also applies to the other.
func parseEnds(startText, endText string, now time.Time) (start, end time.Time, _ error) {
	first, last := clockOf(startText), clockOf(endText)
	if first.exists && last.exists {
		switch {
		case first.mayLackHalf && last.hasHalf, first.hasHalf && last.mayLackHalf:
			return start, end, fmt.Errorf("only one of %.100q and %.100q has am or pm; write it at both ends", startText, endText)
		case first.zone == "":
			startText += last.zone
		case last.zone == "":
			endText += first.zone
		}
	}
	start, end, startErr, endErr := ParseRange(startText, endText, now)
	if err := cmp.Or(startErr, endErr); err != nil {
		return start, end, err
	}
	// 23:00-01:00 spans midnight, whereas 04:00-03:00 is more likely a mistake.
	endsOnAnotherDay := end.Day() != start.In(end.Location()).Day() && !strings.HasPrefix(endText, endOfDay)
	spansMidnight := isTimeOfDay(endText) && endsOnAnotherDay
	switch {
	case spansMidnight && end.Sub(start) > 12*time.Hour:
		return start, end, fmt.Errorf("%.100q is an earlier time of day than %.100q; if it is on the next day, add its date or today", endText, startText)
	case !end.After(start):
		return start, end, fmt.Errorf("%.100q is not after %.100q", endText, startText)
	}
	return start, end, nil
}

// A clockText describes how a time of day is written.
type clockText struct {
	exists bool
	// hasHalf is set if it has am or pm. mayLackHalf is set if it could have one, but does not.
	hasHalf, mayLackHalf bool
	zone                 string // with any spaces before it
}

func clockOf(text string) clockText {
	m := calendarTime.FindStringSubmatch(text)
	if m == nil || m[2] == "" {
		return clockText{}
	}
	hourText, _, _ := strings.Cut(m[2], ":")
	hour, _ := strconv.Atoi(hourText) // matched as digits
	hasHalf := strings.ContainsAny(m[2], "Mm")
	return clockText{exists: true, hasHalf: hasHalf, mayLackHalf: !hasHalf && 1 <= hour && hour <= 12, zone: m[3]}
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
