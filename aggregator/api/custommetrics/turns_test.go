package custommetrics

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

func TestBusyNamespaceDelaysNoOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var all turns
		var ends []func()
		admits := func(namespace string) bool {
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			end, err := all.await(ctx, namespace)
			if err == nil {
				ends = append(ends, end)
			}
			return err == nil
		}
		for i := range maxTurns + 1 {
			if got := admits("shop"); got != (i < maxTurns) {
				t.Errorf("request %d is admitted: %v", i, got)
			}
		}
		if !admits("bank") {
			t.Error("another namespace waits")
		}
		time.Sleep(30 * time.Second)
		for _, end := range ends {
			end()
		}
		if admits("shop") || !admits("bank") {
			t.Error("only the namespace that has exceeded its share must be refused")
		}
		time.Sleep(time.Minute)
		ends[len(ends)-1]()
		if len(all.queues) > 0 {
			t.Errorf("%d queues are left", len(all.queues))
		}
	})
}
