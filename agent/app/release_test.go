package app

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-metrics/rollcall/agent/holder"
	"github.com/rollcall-metrics/rollcall/pkg/process/broadcast"
)

func TestStopWithoutAggregator(t *testing.T) {
	const long = 10 * time.Minute
	for name, tt := range map[string]struct {
		timeout time.Duration
		present map[int]bool // whether there is an aggregator, by the second in which the roster changes
		want    time.Duration
	}{
		"default":          {holder.DefaultStopTimeout, map[int]bool{0: true, 5: false}, 5 * time.Second},
		"default, none":    {holder.DefaultStopTimeout, nil, 0},
		"long, none":       {long, map[int]bool{30: false}, time.Minute},
		"long, restart":    {long, map[int]bool{0: true, 5: false, 50: true}, long},
		"long, gone again": {long, map[int]bool{50: true, 120: false}, 3 * time.Minute},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var changes broadcast.Signal
				var present atomic.Bool
				present.Store(tt.present[0])
				for second, value := range tt.present {
					time.AfterFunc(time.Duration(second)*time.Second, func() {
						present.Store(value)
						changes.Notify()
					})
				}
				ctx, cancel := context.WithTimeout(t.Context(), tt.timeout)
				defer cancel()
				began := time.Now()
				stopWatcher{timeout: tt.timeout, changed: changes.Changed, relieved: func() bool { return false }, hasAggregator: present.Load}.wait(ctx)
				if got := time.Since(began); got != tt.want {
					t.Errorf("waited %v, want %v", got, tt.want)
				}
			})
		})
	}
}
