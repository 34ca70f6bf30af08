// Package timetext parses times and durations as people type them. The HTTP API, the flags of all
// programs and the kubectl plugin share it, so that a form that works in one works in all.
//
// An input with more than one plausible meaning is an error that names the cause. Errors quote
// the input.
package timetext

import (
	"errors"
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/pflag"
)

// term matches the first number and unit of a duration.
var term = regexp.MustCompile(`^(\d+\.?\d*|\.\d+) ?([a-zA-Zµμ]*) ?`)

// ParseDuration parses a duration such as 90s, 1d12h or "3 min 20 s". It accepts everything that
// [time.ParseDuration] does, and the units d (24 hours), w (7 days) and y (365 days).
func ParseDuration(text string) (time.Duration, error) {
	if d, err := time.ParseDuration(text); err == nil {
		return d, nil
	}
	rest, negative := strings.CutPrefix(strings.TrimSpace(text), "-")
	var sum time.Duration
	for first := true; first || rest != ""; first = false {
		m := term.FindStringSubmatch(rest)
		if m == nil {
			return 0, fmt.Errorf("%.100q is not a duration such as 90s, 15m, 1d12h or 1w", text)
		}
		unit, err := parseUnit(m[2])
		if err != nil {
			return 0, fmt.Errorf("%.100q %w", text, err)
		}
		n, _ := strconv.ParseFloat(m[1], 64) // infinite if out of range
		if n*float64(unit) >= float64(math.MaxInt64-sum) {
			return 0, fmt.Errorf("%.100q is longer than 292 years", text)
		}
		whole, fraction := math.Modf(n)
		sum += time.Duration(whole)*unit + time.Duration(math.Round(fraction*float64(unit)))
		rest = rest[len(m[0]):]
	}
	if negative {
		sum = -sum
	}
	return sum, nil
}

// parseUnit returns the length of a unit. An error continues a sentence about the duration.
func parseUnit(name string) (time.Duration, error) {
	const day = 24 * time.Hour
	switch name {
	case "ns", "us", "µs", "μs", "ms":
		return time.ParseDuration("1" + name)
	case "s", "sec", "second", "seconds":
		return time.Second, nil
	case "m", "min", "minute", "minutes":
		return time.Minute, nil
	case "h", "hour", "hours":
		return time.Hour, nil
	case "d", "day", "days":
		return day, nil
	case "w", "week", "weeks":
		return 7 * day, nil
	case "y":
		return 365 * day, nil
	case "":
		return 0, errors.New("has a number without a unit; add s, m, h, d or w")
	case "M":
		return 0, errors.New("is ambiguous: M could be minutes or months; use m for minutes, or days such as 30d")
	case "mo", "month", "months":
		return 0, errors.New("is ambiguous: months differ in length; use days such as 30d")
	}
	return 0, fmt.Errorf("has the unknown unit %.20q; use s, m, h, d or w", name)
}

// ParseSeconds is like [ParseDuration], but also accepts a whole number, which is in seconds.
func ParseSeconds(text string) (time.Duration, error) {
	if n, err := strconv.ParseInt(text, 10, 32); err == nil {
		return time.Duration(n) * time.Second, nil
	}
	return ParseDuration(text)
}

// DurationVar is like [pflag.FlagSet.DurationVar], but the flag accepts what [ParseDuration] does.
func DurationVar(fs *pflag.FlagSet, p *time.Duration, name string, value time.Duration, usage string) {
	*p = value
	fs.Var((*durationFlag)(p), name, usage)
}

type durationFlag time.Duration

func (f *durationFlag) Type() string   { return "duration" }
func (f *durationFlag) String() string { return time.Duration(*f).String() }

func (f *durationFlag) Set(text string) error {
	d, err := ParseDuration(text)
	if err == nil {
		*f = durationFlag(d)
	}
	return err
}
