package sampler

import (
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/kubelet"
	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// What was not measured in the slot's time is no sample of it.
func TestTimes(t *testing.T) {
	type step struct {
		slot, measured int64
		want           int64 // when the sample that is kept was measured; 0: none is
	}
	for name, steps := range map[string][]step{
		"as ever":                 {{3000, 2990, 2990}, {3015, 3005, 3005}},
		"minutes old":             {{3000, 2879, 0}},
		"just not too old":        {{3000, 2880, 2880}},
		"measured in the future":  {{3000, 3136, 0}},
		"not too far in it":       {{3000, 3135, 3135}},
		"one before the last":     {{3000, 2990, 2990}, {3015, 2980, 2990}},
		"the clock was set back":  {{3000, 2990, 2990}, {2955, 2945, 2945}},
		"the last is minutes old": {{3000, 2990, 2990}, {3180, 2980, 0}},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCleaner(Config{Resolution: 15 * time.Second})
			for _, st := range steps {
				s := model.Scrape{Groups: group(st.measured, 5e6, uint64(st.measured)*5e6)}
				c.clean(st.slot, kubelet.Full, &s)
				if kept := len(s.Groups) == 1; kept != (st.want != 0) {
					t.Fatalf("slot %d: sample kept: %v", st.slot, kept)
				}
				if st.want == 0 {
					continue
				}
				if at, _ := s.Groups[0].Samples[0].Get(model.Measured); int64(at) != st.want {
					t.Errorf("slot %d: measured at %d, want %d", st.slot, at, st.want)
				}
			}
		})
	}
}

// Of starts and of swap the full form is believed, as the light one has its own.
func TestLightAnswersSayAsFullOnes(t *testing.T) {
	const (
		none = -1
		full = kubelet.Full
	)
	type step struct {
		form        kubelet.Form
		start, swap int64
		wantStart   int64
		wantSwap    int64
	}
	held := []step{{full, 1000, 7, 1000, 7}}
	for range swapSlots - 1 {
		held = append(held, step{kubelet.Light, 0, 0, 1000, 7})
	}
	held = append(held, step{kubelet.Light, 0, 0, 1000, none}, step{full, 1000, 9, 1000, 9}, step{kubelet.Light, 0, none, 1000, 9})
	for name, steps := range map[string][]step{
		"full ones that fail": held,
		"other starts":        {{full, 1000, 0, 1000, 0}, {kubelet.Light, 1002, 5, 1000, 0}, {full, 1000, 5, 1000, 5}, {kubelet.Light, 1002, none, 1000, 5}},
		"no full one yet":     {{kubelet.Light, 1002, 0, 1002, none}, {kubelet.Light, 1017, 0, 1002, none}, {full, 1000, 3, 1000, 3}},
		"no swap":             {{full, 1000, none, 1000, none}, {kubelet.Light, 1000, 0, 1000, none}},
	} {
		for of, ref := range map[string]model.PodRef{"node": {}, "pod": {Namespace: "shop", Name: "cart", UID: "u"}} {
			t.Run(name+", "+of, func(t *testing.T) {
				c := newCleaner(Config{Resolution: 15 * time.Second})
				for i, st := range steps {
					slot := int64(3000 + 15*i)
					s := model.Scrape{Groups: group(slot, 5e6, uint64(slot)*5e6)}
					s.Groups[0].Pod = ref
					v := &s.Groups[0].Samples[0]
					if v.Start = st.start; st.swap != none {
						v.Set(model.Swap, uint64(st.swap))
					}
					c.clean(slot, st.form, &s)
					swap, ok := v.Get(model.Swap)
					if v.Start != st.wantStart || ok != (st.wantSwap != none) || ok && int64(swap) != st.wantSwap {
						t.Errorf("answer %d: start %d, swap %d (present: %v), want %d, %d", i, v.Start, swap, ok, st.wantStart, st.wantSwap)
					}
					if window, _ := v.Get(model.CPUWindow); i > 0 && window != 15000 {
						t.Errorf("answer %d: CPU was measured for %d ms", i, window)
					}
				}
			})
		}
	}
}

// A container that has restarted has no swap of the one before.
func TestSwapOfRestartedContainer(t *testing.T) {
	c := newCleaner(Config{Resolution: 15 * time.Second})
	for i, form := range []kubelet.Form{kubelet.Full, kubelet.Light, kubelet.Light} {
		slot := int64(3000 + 15*i)
		s := model.Scrape{Groups: group(slot, 5e6, 1e9)}
		s.Groups[0].Pod = model.PodRef{Namespace: "shop", Name: "cart", UID: "u"}
		v := &s.Groups[0].Samples[0]
		v.Name = "app"
		if v.Start = 1000; i == 2 {
			v.Start = slot - 5
			v.Set(model.CPUTotal, 25e6)
		}
		v.Set(model.Swap, 7)
		c.clean(slot, form, &s)
		if got := v.Has(model.Swap); got != (i < 2) {
			t.Errorf("answer %d: has swap: %v", i, got)
		}
	}
}

func TestNamespaces(t *testing.T) {
	c := newCleaner(Config{Resolution: 15 * time.Second, Namespaces: []string{"shop"}})
	s := model.Scrape{Groups: group(3000, 1, 1)}
	for _, ns := range []string{"batch", "shop"} {
		g := group(3000, 1, 1)[0]
		g.Pod = model.PodRef{Namespace: ns, Name: "p", UID: "u"}
		s.Groups = append(s.Groups, g)
		s.Volumes = append(s.Volumes, model.PodSamples{Pod: model.PodRef{Namespace: ns, Name: "data"}, Samples: make([]model.Sample, 1)})
	}
	c.clean(3000, kubelet.Full, &s)
	if len(s.Groups) != 2 || s.Groups[1].Pod.Namespace != "shop" || len(s.Volumes) != 1 || s.Volumes[0].Pod.Namespace != "shop" {
		t.Errorf("groups %+v, volumes %+v", s.Groups, s.Volumes)
	}
}
