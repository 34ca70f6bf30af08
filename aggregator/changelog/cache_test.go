package changelog

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/state"
)

func TestCacheOutlastsRecorder(t *testing.T) {
	const origin = "the first process"
	for name, tt := range map[string]struct {
		// then runs before the recorder drops the deleted pod.
		then   func(*Cache)
		origin Origin
		want   CacheState
	}{
		"updated in time":       {then: (*Cache).Update, origin: origin, want: Cached},
		"updated too late":      {then: func(*Cache) {}, origin: origin, want: Uncached},
		"another agent process": {then: (*Cache).Update, origin: "the second process", want: Uncached},
		"a watch has failed": {origin: origin, want: Uncached, then: func(c *Cache) {
			c.recorder.SetStatus(state.KindPod, Status{Failing: "connection refused"})
			time.Sleep(time.Second)
			c.recorder.SetStatus(state.KindPod, Status{})
			c.Update()
		}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				evicted := pod("evicted", "a", "Failed", 2)
				evicted.Object.Pod.Reason = "Evicted"
				r := watching(Config{}, pod("healthy", "a", "Running", 1), evicted)
				c := NewCache(r, 3600)
				time.Sleep(2 * time.Hour)
				if !c.FillFromMemory("a", origin) {
					t.Fatal("the recorder lacks a part of the log")
				}
				time.Sleep(10 * time.Second)
				r.Record(deleted(pod("evicted", "a", "", 3)))
				deletion := time.Now().Unix()
				time.Sleep(10 * time.Second)
				tt.then(c)
				r.trim(r.nodes["a"], time.Now().Unix())

				log, got := c.Log("a", tt.origin, c.Filter(), nil)
				if got != tt.want {
					t.Fatalf("got the state %d, want %d", got, tt.want)
				}
				hasOnlyEvicted := len(log.Histories) == 1 && log.Histories[0].Ended() == deletion
				if got == Cached && !hasOnlyEvicted {
					t.Errorf("got %s, want only the evicted pod", show(log))
				}
			})
		})
	}
}

func TestCacheHasHealthyPodsOnlyIfNeeded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := watching(Config{}, pod("web", "a", "Running", 1))
		c := NewCache(r, 3600)
		time.Sleep(2 * time.Hour)
		evicted := pod("evicted", "a", "Failed", 2)
		evicted.Object.Pod.Reason = "Evicted"
		r.Record(evicted)
		c.FillFromMemory("a", "")
		for needed, want := range map[bool]int{false: 1, true: 2} {
			if log, _ := c.Log("a", "", c.Filter(), func(string) bool { return needed }); len(log.Histories) != want {
				t.Errorf("needed %t: got %s, want %d pods", needed, show(log), want)
			}
		}
	})
}
