package search

import (
	"maps"
	"testing"
	"testing/synctest"
	"time"
)

func TestFindingsAreHeldWhileTheirOutcomeIsUnknown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		earlier := Findings[string, int]{}
		earlier.Add("forgotten", 1)
		time.Sleep(MaxHold)
		for _, subject := range []string{"again", "ended", "unknown"} {
			earlier.Add(subject, 1)
		}
		now := time.Now()
		found := Findings[string, int]{}
		found.Add("again", 2)
		found.Hold(earlier, func(subject string) Outcome { return map[string]Outcome{"ended": NotFound}[subject] })
		want := Findings[string, int]{"again": {Value: 2, At: now}, "unknown": {Value: 1, At: now, Held: true}}
		if !maps.Equal(found, want) {
			t.Errorf("got %v, want %v", found, want)
		}
	})
}
