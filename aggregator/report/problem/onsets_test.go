package problem

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/report/problems"
)

// countedOnsets implements [Onsets]. Every problem began at the time 7.
type countedOnsets struct {
	delay   time.Duration
	queries int
}

func (c *countedOnsets) Onset(context.Context, *problems.Problem, int64, time.Duration) (int64, error) {
	time.Sleep(c.delay)
	c.queries++
	return 7, nil
}

func TestOnsetsAreLimitedAndCached(t *testing.T) {
	for delay, want := range map[time.Duration]int{0: maxOnsets, time.Second: 2} {
		synctest.Test(t, func(t *testing.T) {
			listed := []problems.Problem{{Type: problems.Pending, Since: 1}}
			for i := range 2 * maxOnsets {
				listed = append(listed, problems.Problem{Type: problems.VolumeFull, Name: fmt.Sprint(i)})
			}
			onsets := &countedOnsets{delay: delay}
			r := run{Source: &Source{Onsets: onsets}, deadline: time.Now().Add(time.Minute)}
			r.addOnsets(t.Context(), listed)
			r.addOnsets(t.Context(), listed)
			if onsets.queries != want {
				t.Errorf("with a delay of %s: %d queries, want %d", delay, onsets.queries, want)
			}
			if got := [3]int64{listed[0].Since, listed[want].Since, listed[want+1].Since}; got != [3]int64{1, 7, 0} {
				t.Errorf("with a delay of %s: the starts are %v", delay, got)
			}
		})
	}
}
