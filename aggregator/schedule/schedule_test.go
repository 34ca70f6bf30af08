package schedule

import (
	"testing"
	"time"
)

func TestLatestNext(t *testing.T) {
	day := time.Date(2027, time.January, 4, 0, 0, 0, 0, time.UTC)
	const hour, never = time.Hour, -1
	for name, tt := range map[string]struct {
		text, zone           string
		lastRun, after, want time.Duration
	}{
		"the controller is in UTC":  {"0 2 * * *", "", 2 * hour, 2 * hour, 26 * hour},
		"it is eight hours ahead":   {"0 2 * * *", "", 18 * hour, 18 * hour, 43 * hour},
		"the schedule names a zone": {"0 2 * * *", "Asia/Shanghai", 18 * hour, 18 * hour, 42 * hour},
		"there has been no run":     {"0 2 * * *", "", never, hour, 25 * hour},
		"zones do not matter":       {"*/5 * * * *", "", never, hour, hour + 5*time.Minute},
		"each hour":                 {"0 * * * *", "", hour, hour, 2 * hour},
	} {
		s, ok := Parse(tt.text, tt.zone)
		if !ok {
			t.Fatalf("%s: the schedule is invalid", name)
		}
		var lastRun time.Time
		if tt.lastRun != never {
			lastRun = day.Add(tt.lastRun)
		}
		if got := s.LatestNext(day.Add(tt.after), lastRun).Sub(day); got != tt.want {
			t.Errorf("%s: got %v, want %v", name, got, tt.want)
		}
	}
}

func TestLikelyNextFollowsTheZoneOfTheLastRun(t *testing.T) {
	s, _ := Parse("0 2 * * *", "")
	for _, hour := range []int{0, 2, 18} {
		lastRun := time.Date(2027, time.January, 4, hour, 0, 0, 0, time.UTC)
		if got := s.LikelyNext(lastRun).Sub(lastRun); got != 24*time.Hour {
			t.Errorf("after a run at %v, the next is %v later", lastRun, got)
		}
	}
}
