package scrape

import (
	"strconv"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/sampler"
)

func TestSchedule(t *testing.T) {
	for seconds, want := range map[time.Duration]time.Duration{1: 60, 9: 90, 15: 60, 25: 75, 45: 90, 60: 60, 900: 900} {
		resolution := seconds * time.Second
		slots := map[time.Duration]bool{}
		for i := range 1000 {
			node := "node-" + strconv.Itoa(i)
			interval, phase := schedule(node+"/metrics", resolution)
			if interval != want*time.Second || phase < 0 || phase >= interval {
				t.Fatalf("resolution %v: interval %v and phase %v, want the interval %d s", resolution, interval, phase, want)
			}
			if lead := sampler.Phase(node, resolution) - phase%resolution; lead < resolution/5 {
				t.Fatalf("resolution %v: %s is read %v before its summary", resolution, node, lead)
			}
			slots[phase/resolution] = true
		}
		if len(slots) != int(want/seconds) {
			t.Errorf("resolution %v: the nodes use %d of %d slots", resolution, len(slots), want/seconds)
		}
	}
}
