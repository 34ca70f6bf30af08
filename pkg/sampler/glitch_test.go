package sampler

import (
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/kubelet"
	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// A kubelet's glitch changes neither the stored rate nor the increase of the stored counter.
func TestGlitches(t *testing.T) {
	const (
		none  = -1
		start = 1000
	)
	// Times are in seconds, counters in milliseconds of CPU time, rates in millicores.
	type values struct{ start, total, cpu int64 }
	type step struct {
		measured       int64
		reported, want values
	}
	same := func(measured int64, v values) step { return step{measured, v, v} }
	busy, idle := same(3000, values{start, 5000e3, 100}), same(3000, values{start, 5000e3, 0})
	for name, steps := range map[string][]step{
		"the start moves before the last measurement": {busy,
			{3015, values{2990, 5001_500, 0}, values{start, 5001_500, 100}},
			{3030, values{2990, 5003_000, 100}, values{start, 5003_000, 100}}},
		"the start of an idle container moves": {idle,
			{3015, values{3003, 5000e3, 0}, values{start, 5000e3, 0}}},
		"the start of a busy container moves": {busy,
			{3015, values{3003, 5001_500, none}, values{start, 5001_500, 100}}},
		"the start moved before the first sample": {
			{3015, values{3003, 5000e3, 0}, values{3003, 5000e3, none}},
			same(3030, values{3003, 5000e3, 0})},
		"a restart": {busy,
			{3015, values{3003, 1200, 0}, values{3003, 1200, 100}}},
		"a restart in a crash loop": {same(3000, values{2900, 1000, 0}),
			{3015, values{3003, 1200, 0}, values{3003, 1200, 100}}},
		"the counter dips": {busy,
			{3015, values{start, 4000e3, 0}, values{start, none, none}},
			{3030, values{start, 5003_000, 66866}, values{start, 5003_000, none}},
			same(3045, values{start, 5004_500, 100})},
		"the counter is 0 twice, and each measurement is repeated": {busy,
			{3015, values{start, 0, none}, values{start, none, none}},
			{3015, values{start, 0, none}, values{start, none, none}},
			{3030, values{start, 0, none}, values{start, none, none}},
			{3045, values{start, 5004_500, 333633}, values{start, 5004_500, none}},
			{3045, values{start, 5004_500, 333633}, values{start, 5004_500, none}},
			same(3060, values{start, 5006_000, 100})},
		"the counter dips between two samples": {busy,
			{3030, values{start, 5003_000, 333533}, values{start, 5003_000, 100}},
			{3030, values{start, 5003_000, 333533}, values{start, 5003_000, 100}}},
		"the counter falls for good, and then dips": {busy,
			{3015, values{start, 4000e3, 100}, values{start, none, 100}},
			{3030, values{start, 4001_500, 100}, values{start, 5001_500, 100}},
			{3045, values{start, 0, none}, values{start, none, none}},
			{3060, values{start, 4004_500, 266966}, values{start, 5004_500, none}}},
		"a real burst": {idle, same(3030, values{start, 5080e3, 8000})},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCleaner(Config{Resolution: 15 * time.Second})
			for i, st := range steps {
				s := model.Sample{Name: "app", Start: st.reported.start}
				s.Set(model.Measured, uint64(st.measured))
				s.Set(model.CPUTotal, uint64(st.reported.total)*1e6)
				if st.reported.cpu != none {
					s.Set(model.CPU, uint64(st.reported.cpu)*1e6)
				}
				samples := []model.Sample{s}
				c.clean(st.measured, kubelet.Full, &model.Scrape{Groups: []model.PodSamples{
					{Pod: model.PodRef{Namespace: "shop", Name: "cart", UID: "u"}, Samples: samples},
				}})
				milli := func(m model.Metric) int64 {
					if v, ok := samples[0].Get(m); ok {
						return int64(v / 1e6)
					}
					return none
				}
				if got := (values{samples[0].Start, milli(model.CPUTotal), milli(model.CPU)}); got != st.want {
					t.Errorf("step %d: got %+v, want %+v", i, got, st.want)
				}
			}
		})
	}
}

// No counter of a node, a pod or a container follows a dip.
func TestCountersDoNotDip(t *testing.T) {
	pod := model.PodRef{Namespace: "shop", Name: "cart", UID: "u"}
	for _, key := range []runKey{{}, {pod: pod}, {pod, "app"}} {
		for m := range model.NumMetrics {
			if !accumulates(m) || m == model.CPUTotal {
				continue
			}
			rs := runs{}
			for i, step := range []struct{ reported, want uint64 }{{500, 500}, {0, 500}, {520, 520}} {
				s := model.Sample{Name: key.name, Start: 1000}
				s.Set(model.Measured, uint64(3000+15*i))
				s.Set(m, step.reported)
				rs.of(key.pod, &s).correct(&s)
				if got, _ := s.Get(m); got != step.want {
					t.Errorf("%v of %+v, step %d: got %d, want %d", m, key, i, got, step.want)
				}
			}
		}
	}
}
