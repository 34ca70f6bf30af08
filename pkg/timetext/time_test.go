package timetext

import (
	"cmp"
	"encoding/json"
	"errors"
	"os"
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

// TestSharedCases has the times and periods that the page reads in the same way. e2e/live/web tests its parser with the same file.
func TestSharedCases(t *testing.T) {
	content, err := os.ReadFile("testdata/cases.json")
	if err != nil {
		t.Fatal(err)
	}
	// Want has one time or two. Error is a part of the message, in any case.
	var cases []struct{ Text, Now, Want, Error string }
	if err := json.Unmarshal(content, &cases); err != nil {
		t.Fatal(err)
	}
	for _, tt := range cases {
		now := inBerlin(t, tt.Now)
		start, end, err := ParsePeriod(tt.Text, now)
		got := start.UTC().Format(time.RFC3339) + " " + end.UTC().Format(time.RFC3339)
		if errors.Is(err, ErrNoPeriod) {
			start, err = ParseTime(tt.Text, now)
			got = start.UTC().Format(time.RFC3339)
		}
		switch {
		case err == nil && got != tt.Want:
			t.Errorf("%q: got %s, want %s%s", tt.Text, got, tt.Want, tt.Error)
		case err != nil && (tt.Error == "" || !strings.Contains(strings.ToLower(err.Error()), strings.ToLower(tt.Error))):
			t.Errorf("%q: got %v, want %s%s", tt.Text, err, tt.Want, tt.Error)
		}
	}
}

func TestParseTimeKeepsFractions(t *testing.T) {
	for text, want := range map[string]string{"2026/12/25 03:12:30,5": "2026-12-25T02:12:30.5Z", "1798000000.25": "2026-12-23T04:26:40.25Z"} {
		got, err := ParseTime(text, inBerlin(t, ""))
		if err != nil || got.UTC().Format(time.RFC3339Nano) != want {
			t.Errorf("%q: got %v, %v; want %s", text, got.UTC(), err, want)
		}
	}
}

func TestParseTimeRefusesPeriods(t *testing.T) {
	for text, want := range map[string]string{"03:00-04:00": "range", "2h": "write -2h"} {
		if got, err := ParseTime(text, inBerlin(t, "")); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, %v; want an error with %q", text, got, err, want)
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
