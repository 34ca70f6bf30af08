package remotewrite

import (
	"slices"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/model"
)

func TestTicks(t *testing.T) {
	const pods, all = model.Pods | model.Containers, model.AllKinds | model.Volumes
	for name, c := range map[string]struct {
		slots map[int64]*nodeSlot
		to    int64
		want  []tick
	}{
		"long slots are no pause": {
			map[int64]*nodeSlot{300: {resolution: 5 * time.Minute}, 600: {resolution: 15 * time.Second}}, 660,
			[]tick{{300, pods}, {600, pods}, {660, all}},
		},
		"a pause lasts a minute at least": {
			map[int64]*nodeSlot{1: {resolution: time.Second}, 61: {resolution: time.Second}}, 120,
			[]tick{{1, pods}, {61, pods}},
		},
		"repeated storage lists no volumes": {
			map[int64]*nodeSlot{60: {resolution: 15 * time.Second, storage: 58}, 75: {resolution: 15 * time.Second, storage: 58}}, 75,
			[]tick{{60, pods | model.Volumes}, {75, pods}},
		},
	} {
		if got := ticksOf(c.slots, c.to); !slices.Equal(got, c.want) {
			t.Errorf("%s: %v, want %v", name, got, c.want)
		}
	}
}
