package sleep

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestUntilTick(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		midnight := time.Now()
		for _, c := range []struct{ work, interval, want time.Duration }{
			{0, 10 * time.Second, 10 * time.Second},
			{time.Millisecond, 15 * time.Second, 15 * time.Second},
			{22 * time.Second, 10 * time.Second, 40 * time.Second},
		} {
			time.Sleep(c.work)
			UntilTick(t.Context(), c.interval)
			if got := time.Since(midnight); got != c.want {
				t.Errorf("woke after %v, want %v", got, c.want)
			}
		}
	})
}
