package sampler

import (
	"slices"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/kubelet"
	"github.com/rollcall-metrics/rollcall/pkg/model"
)

func TestLastCounterIsStoredOnce(t *testing.T) {
	const first = 3000
	type report struct {
		ended   bool
		start   int64
		seconds uint64 // of CPU
	}
	for name, tt := range map[string]struct {
		reports []report // one per slot; the last is repeated for ten minutes
		want    []uint64
	}{
		"grew before its end":      {[]report{{false, 1000, 5}, {true, 1000, 8}}, []uint64{5, 8}},
		"did not grow":             {[]report{{false, 1000, 5}, {true, 1000, 5}}, []uint64{5}},
		"ended before a sample":    {[]report{{true, first - 12, 6}}, []uint64{6}},
		"ended long ago":           {[]report{{true, 1000, 6}}, nil},
		"restarted and ended":      {[]report{{false, 1000, 50}, {true, first + 3, 2}}, []uint64{50, 2}},
		"predecessor listed again": {[]report{{false, first - 10, 2}, {true, first - 30, 9}}, []uint64{2}},
	} {
		t.Run(name, func(t *testing.T) {
			c, pod := newCleaner(Config{Resolution: 15 * time.Second}), model.PodRef{Namespace: "shop", Name: "job", UID: "1"}
			var got []uint64
			for i := range 40 {
				slot, r := first+15*int64(i), tt.reports[min(i, len(tt.reports)-1)]
				v := model.Sample{Name: "app", Start: r.start}
				v.Set(model.Measured, uint64(slot))
				v.Set(model.CPU, 0)
				v.Set(model.CPUTotal, r.seconds*1e9)
				s, listed := model.Scrape{Groups: group(slot, 5e6, uint64(slot)*5e6)}, []model.PodSamples{{Pod: pod, Samples: []model.Sample{v}}}
				if r.ended {
					c.runs.addLastCounters(&s, listed)
				} else {
					s.Groups = append(s.Groups, listed...)
				}
				if c.clean(slot, kubelet.Full, &s); len(s.Groups) > 1 {
					total, _ := s.Groups[1].Samples[0].Get(model.CPUTotal)
					got = append(got, total/1e9)
				}
			}
			if !slices.Equal(got, tt.want) {
				t.Errorf("stored counters %v, want %v", got, tt.want)
			}
		})
	}
}
