package tune

import (
	"log/slog"
	"runtime"
	"testing"
	"testing/synctest"
	"time"
)

func TestGCFollowsTheHeap(t *testing.T) {
	const gogc = "/gc/gogc:percent"
	g := Garbage{Percent: 40, Bytes: 16 << 20}
	before := readMetric(gogc)
	t.Setenv("GOGC", "77")
	Memory(g, slog.New(slog.DiscardHandler))
	if got := readMetric(gogc); got != before {
		t.Errorf("the environment's GOGC has become %d", got)
	}

	t.Setenv("GOGC", "")
	Memory(g, slog.New(slog.DiscardHandler))
	await := func(want uint64) {
		t.Helper()
		for deadline := time.Now().Add(time.Minute); readMetric(gogc) != want; runtime.GC() {
			if time.Now().After(deadline) {
				t.Fatalf("GOGC is %d, want %d", readMetric(gogc), want)
			}
		}
	}
	await(maxGCPercent)
	large := make([]byte, 64<<20)
	await(40)
	runtime.KeepAlive(large)
	await(maxGCPercent)
}

func TestProcessorsFollowTheWork(t *testing.T) {
	runtime.SetDefaultGOMAXPROCS()
	all := runtime.GOMAXPROCS(0)
	for variable, idle := range map[string]int{"": 1, "4": all} {
		t.Setenv("GOMAXPROCS", variable)
		synctest.Test(t, func(t *testing.T) {
			var p Processors
			go p.Run(t.Context())
			after := func(d time.Duration, want int) {
				t.Helper()
				time.Sleep(d)
				synctest.Wait()
				if got := runtime.GOMAXPROCS(0); got != want {
					t.Errorf("with GOMAXPROCS=%s: %d processors, want %d", variable, got, want)
				}
			}
			after(checkEvery, all)
			after(time.Minute, idle)
			p.Busy()
			after(0, all)
			after(afterRequest, idle)
			runtime.KeepAlive(make([]byte, busyBytes))
			after(5*time.Minute, all)
		})
	}
}
