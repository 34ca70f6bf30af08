package timetext

import (
	"cmp"
	"strings"
	"testing"
	"time"
	_ "time/tzdata"
)

// inBerlin returns a time in a zone whose clocks skip 02:30 on 2026-03-29, and repeat it on 2026-10-25.
func inBerlin(t *testing.T, text string) time.Time {
	t.Helper()
	zone, err := time.LoadLocation("Europe/Berlin")
	if err != nil {
		t.Fatal(err)
	}
	at, err := time.Parse(time.RFC3339, cmp.Or(text, "2026-12-26T10:00:00Z"))
	if err != nil {
		t.Fatal(err)
	}
	return at.In(zone)
}

func TestParseTime(t *testing.T) {
	tests := []struct{ text, want, now string }{
		{text: "03:12", want: "2026-12-26T02:12:00Z"},
		{text: " 3:12:30 ", want: "2026-12-26T02:12:30Z"},
		{text: "11:00", want: "2026-12-26T10:00:00Z"},
		{text: "11:01", want: "2026-12-25T10:01:00Z"},
		{text: "03:12 UTC", want: "2026-12-26T03:12:00Z"},
		{text: "03:12+02:00", want: "2026-12-26T01:12:00Z"},
		{text: "2026-12-25", want: "2026-12-24T23:00:00Z"},
		{text: "2026-12-25 03:12:30", want: "2026-12-25T02:12:30Z"},
		{text: "2026-12-25T03:12", want: "2026-12-25T02:12:00Z"},
		{text: "2026/12/25 03:12:30,5", want: "2026-12-25T02:12:30.5Z"},
		{text: "2026-12-25 03:12:30 CET", want: "2026-12-25T02:12:30Z"},
		{text: "2026-12-25 03:12:30 -0500 EST", want: "2026-12-25T08:12:30Z"},
		{text: "2026-12-25T03:12:30+05:30", want: "2026-12-24T21:42:30Z"},
		{text: "2026-12-25T03:12:30 05:30", want: "2026-12-24T21:42:30Z"},
		{text: "2027-01-01 00:00", want: "2026-12-31T23:00:00Z"},
		{text: "12-25 03:12", want: "2026-12-25T02:12:00Z"},
		{text: "Dec 27 03:12", want: "2025-12-27T02:12:00Z"},
		{text: "Jul  4 03:12:30", want: "2026-07-04T01:12:30Z"},
		{text: "3:12 pm", want: "2026-12-25T14:12:00Z"},
		{text: "12:05AM UTC", want: "2026-12-26T00:05:00Z"},
		{text: "25 december 03:12", want: "2026-12-25T02:12:00Z"},
		{text: "December 25", want: "2026-12-24T23:00:00Z"},
		{text: "Yesterday 03:12", want: "2026-12-25T02:12:00Z"},
		{text: "Feb 29", want: "2024-02-28T23:00:00Z"},
		{text: "yesterday 03:12", want: "2026-12-25T02:12:00Z"},
		{text: "today", want: "2026-12-25T23:00:00Z"},
		{text: "0", want: "1970-01-01T00:00:00Z"},
		{text: "-5", want: "1969-12-31T23:59:55Z"},
		{text: "1798000000.25", want: "2026-12-23T04:26:40.25Z"},
		{text: "now", want: "2026-12-26T10:00:00Z"},
		{text: "now-1d", want: "2026-12-25T10:00:00Z"},
		{text: "-2h", want: "2026-12-26T08:00:00Z"},
		{text: "3 min 20 s ago", want: "2026-12-26T09:56:40Z"},
		{text: "2026-10-25 02:30 CEST", want: "2026-10-25T00:30:00Z"},
		{text: "2026-10-25 02:30 CET", want: "2026-10-25T01:30:00Z"},
		{text: "02:30", now: "2026-10-25T00:45:00Z", want: "2026-10-25T00:30:00Z"}, // not yet repeated
		{text: "02:30", now: "2026-03-29T00:10:00Z", want: "2026-03-28T01:30:00Z"}, // not yet skipped
		{text: "02:30", now: "2026-03-29T00:45:00Z", want: "2026-03-28T01:30:00Z"},
	}
	for _, tt := range tests {
		got, err := ParseTime(tt.text, inBerlin(t, tt.now))
		if err != nil || got.UTC().Format(time.RFC3339Nano) != tt.want {
			t.Errorf("%q: got %v, %v; want %s", tt.text, got.UTC(), err, tt.want)
		}
	}
}

func TestParseTimeNamesTheCause(t *testing.T) {
	tests := []struct{ text, want, now string }{
		{text: "03/04/2026", want: "order of day and month"},
		{text: "3.4.2026 03:12", want: "order of day and month"},
		{text: "03-04-2026", want: "order of day and month"},
		{text: "2026-10-25 02:30", want: "2026-10-25T02:30:00+02:00 or 2026-10-25T02:30:00+01:00"},
		{text: "02:30", now: "2026-10-25T08:00:00Z", want: "twice"},
		{text: "2026-03-29 02:30", want: "skip"},
		{text: "02:30", now: "2026-03-29T08:00:00Z", want: "skip"},
		{text: "1798000000000", want: "milliseconds"},
		{text: "03:00-04:00", want: "range"},
		{text: "03:12 CST", want: "several zones"},
		{text: "13:12 pm", want: "time of day"},
		{text: "2h", want: "write -2h"},
		{text: "-1M", want: "months"},
		{text: "25:00", want: "time of day"},
		{text: "2026-02-30", want: "date that does not exist"},
		{text: "2026-12-25 03:12 2026", want: "offset"},
		{text: "noon", want: "not a time"},
		{text: "", want: "not a time"},
	}
	for _, tt := range tests {
		if got, err := ParseTime(tt.text, inBerlin(t, tt.now)); err == nil || !strings.Contains(err.Error(), tt.want) {
			t.Errorf("%q: got %v, %v; want an error with %q", tt.text, got, err, tt.want)
		}
	}
}

func TestParseRange(t *testing.T) {
	for _, tt := range [][3]string{
		{"23:30", "00:30", "12-25 23:30, 12-26 00:30"},
		{"10:30", "11:30", "12-26 10:30, 12-26 11:30"},
		{"2026-12-20 03:00", "04:00", "12-20 03:00, 12-20 04:00"},
		{"03:00", "2026-12-20 04:00", "12-20 03:00, 12-20 04:00"},
		{"-2h", "-1h", "12-26 09:00, 12-26 10:00"},
	} {
		start, end, startErr, endErr := ParseRange(tt[0], tt[1], inBerlin(t, ""))
		if got := start.Format("01-02 15:04, ") + end.Format("01-02 15:04"); got != tt[2] || startErr != nil || endErr != nil {
			t.Errorf("%q: got %s, %v, %v", tt, got, startErr, endErr)
		}
	}
}

func TestParsePeriod(t *testing.T) {
	for text, want := range map[string]string{
		"09:00-10:00":                    "12-26 09:00 to 12-26 10:00",
		"23:30-0:30":                     "12-25 23:30 to 12-26 00:30",
		"Dec 20 09:00-10:15":             "12-20 09:00 to 12-20 10:15",
		"yesterday 9:00 pm-10:00 pm":     "12-25 21:00 to 12-25 22:00",
		"yesterday 18:00 to today 08:00": "12-25 18:00 to 12-26 08:00",
		"03:00-04:00 UTC":                "12-26 04:00 to 12-26 05:00",
		"2026-12-20 09:00 to 10:00":      "12-20 09:00 to 12-20 10:00",
		"2026-12-20 14:00-15:00":         "12-20 14:00 to 12-20 15:00",
		"2026-12-20 06:00 to 20:00":      "12-20 06:00 to 12-20 20:00",
		"2026-12-20 – 2026-12-22":        "12-20 00:00 to 12-22 00:00",
		"-2h..-1h":                       "12-26 09:00 to 12-26 10:00",
		"10:00-now":                      "12-26 10:00 to 12-26 11:00",
		"2026-12-20 09:00-10:00":         `"2026-12-20 09:00 to 10:00" for a period, or "2026-12-20T09:00:00-10:00" for a time`,
		"Dec 20 09:00-10:00":             "ambiguous",
		"yesterday 23:00-05:00":          "ambiguous",
		"9:00-10:00 pm":                  "write it at both ends",
		"04:00-03:00":                    "add its date",
		"-1h to -2h":                     "is not after",
		"01:00 to 02:00 to 03:00":        "more than a start and an end",
		"03:00 to soon":                  "not a time",
		"2026-12-20 23:00:30-05:00":      ErrNoPeriod.Error(),
		"2026-12-20 03:00:00-05:00 EST":  ErrNoPeriod.Error(),
		"yesterday 09:00-05:00":          ErrNoPeriod.Error(),
		"2026-12-20T09:00-10:00":         ErrNoPeriod.Error(),
		"2026-12-25 03:12:30 -0500 EST":  ErrNoPeriod.Error(),
		"2026-12-25 03:12:30.123-05:00":  ErrNoPeriod.Error(),
		"2026-12-25":                     ErrNoPeriod.Error(),
		"now-2h":                         ErrNoPeriod.Error(),
	} {
		now := inBerlin(t, "")
		start, end, err := ParsePeriod(text, now)
		got := start.In(now.Location()).Format("01-02 15:04 to ") + end.In(now.Location()).Format("01-02 15:04")
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, want) {
			t.Errorf("%q: got %s, want %s", text, got, want)
		}
	}
}
