package eval

import (
	"math"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// A counter that grows by 1 a second has that rate, whenever the new agent makes its first scrape.
func TestRateAroundAScrapeOutsideTheSchedule(t *testing.T) {
	for name, c := range map[string]struct {
		// The target is scraped at the multiples of 30 s, and once after a delay from the start.
		stop, start, delay int64
		mayWarn            bool
	}{
		"no scrape is missed":        {stop: 1802, start: 1812, delay: 1},
		"one scrape is late":         {stop: 1799, start: 1812, delay: 8},
		"one scrape is very late":    {stop: 1799, start: 1826, delay: 1},
		"a further scrape is missed": {stop: 1799, start: 1850, delay: 1, mayWarn: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := &scrapedNode{epoch: time.Now().Unix() - 3600}
				n.runs(0, c.stop, true)
				n.runs(c.start, 3600, false)
				for at := int64(1200); at < 2400; at++ {
					paused := c.stop <= at && at < c.start
					if at%30 == 0 && !paused || at == c.start+c.delay {
						n.hasSeries(webSeries("requests"), float64(at), at, at)
					}
				}
				for _, query := range []string{"rate(requests[1m])", "rate(requests[2m])", "rate(requests[5m])"} {
					for at := c.start + c.delay; at < 2200; at++ {
						got := n.query(t, query, at)
						if c.mayWarn && strings.Contains(got, " ") {
							continue
						}
						rate, err := strconv.ParseFloat(got, 64)
						if err != nil || math.Abs(rate-1) > 1e-9 {
							t.Fatalf("%s at %d s: got %q, want 1", query, at, got)
						}
					}
				}
			})
		})
	}
}
