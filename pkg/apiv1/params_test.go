package apiv1

import (
	"net/url"
	"testing"
	"time"
)

func TestTypedTimesAreInUTC(t *testing.T) {
	now := time.Date(2026, 12, 26, 15, 0, 0, 0, time.FixedZone("", 5*3600))
	for parameters, want := range map[string]string{
		"window=1w":                           "12-19 10:00:00, 12-26 10:00:00",
		"end=03:12:30&window=1d12h":           "12-24 15:12:30, 12-26 03:12:30",
		"start=2026-12-25T03:12:30+01:00":     "12-25 02:12:30, 12-26 10:00:00",
		"start=2026-12-20+23:30&end=00:30":    "12-20 23:30:00, 12-21 00:30:00",
		"start=2026-12-25+03:12:30&window=60": "12-25 03:12:30, 12-25 03:13:30",
	} {
		values, _ := url.ParseQuery(parameters)
		p, err := parseParams(values, Config{}, now, false)
		if got := time.Unix(p.from, 0).UTC().Format("01-02 15:04:05, ") + time.Unix(p.to, 0).UTC().Format("01-02 15:04:05"); err != nil || got != want {
			t.Errorf("%s: got %s, %v; want %s", parameters, got, err, want)
		}
	}
}
