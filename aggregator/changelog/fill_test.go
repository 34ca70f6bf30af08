package changelog

import (
	"math"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/state"
)

func TestFillPredictsTheWholeRetention(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const retention = 400 * time.Minute
		r := watching(Config{Budget: 1 << 20})
		r.Replace(state.KindJob, nil)
		var predicted float64
		for minute := range 400 {
			time.Sleep(time.Minute)
			job := resource(state.KindJob, strconv.Itoa(minute), "1", 1)
			r.Record(job)
			r.Record(deleted(job))
			if minute == 100 {
				_, predicted = r.Fill(retention)
			}
		}
		if got, _ := r.Fill(retention); got == 0 || math.Abs(predicted/got-1) > 0.05 {
			t.Errorf("the history takes %.3f of the budget, but %.3f was predicted", got, predicted)
		}
	})
}
