package targets

import (
	"hash/fnv"
	"time"
)

// Spread returns a number that spreads targets over time, given [Target.ID]. It is not negative.
func Spread(id string) int64 {
	hash := fnv.New32a()
	_, _ = hash.Write([]byte(id)) // never fails
	return int64(hash.Sum32())
}

// NextScrape returns the first time after t in the schedule of the target with an ID. All agents have the same schedule.
func NextScrape(id string, interval time.Duration, t time.Time) time.Time {
	step := interval.Milliseconds()
	offset := Spread(id) % step
	return time.UnixMilli((t.UnixMilli()-offset)/step*step + step + offset)
}
