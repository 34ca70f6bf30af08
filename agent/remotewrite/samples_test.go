package remotewrite

import (
	"fmt"
	"io"
	"maps"
	"math"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/testing/remotewritetest"
)

// markers returns the times of the stale markers of each series that has any, in milliseconds after a slot.
func markers(p remotewritetest.Points, origin int64) map[string][]int64 {
	all := map[string][]int64{}
	for series, values := range p {
		for _, at := range slices.Sorted(maps.Keys(values)) {
			if math.Float64bits(values[at]) == staleMarker {
				all[series] = append(all[series], at-origin*1000)
			}
		}
	}
	return all
}

// Positions in the result of scrapeOf.
const cart, pay, proxy = 1, 2, 2

// An ending changes the kubelet's responses in some slots. The slots are counted from one that has the full form.
type ending struct {
	from, to int64 // both included; to is 0 for no end
	change   func(*model.Scrape)
	series   string // is in the labels of the series that end, and of no others
	marker   int64  // the slot in which they end; 0 if no series ends
}

func (e *ending) scrape(origin, slot int64) *model.Scrape {
	s := scrapeOf(slot)
	if n := (slot - origin) / slotSeconds; n >= e.from && (e.to == 0 || n <= e.to) {
		e.change(s)
	}
	return s
}

func noResponse(s *model.Scrape) { *s = model.Scrape{} }
func noPods(s *model.Scrape)     { s.Groups, s.Volumes = s.Groups[:1], nil }
func noCart(s *model.Scrape)     { s.Groups = slices.Delete(s.Groups, cart, cart+1) }

func lightForm(s *model.Scrape) {
	s.Volumes = nil
	for _, g := range s.Groups {
		for i := range g.Samples {
			g.Samples[i].Unset(model.RootFS)
			g.Samples[i].Unset(model.NetworkRxErrors)
		}
	}
}

func endings() map[string]ending {
	return map[string]ending{
		"pod":                     {from: 10, change: noCart, series: `pod="cart"`, marker: 10},
		"pod at a block boundary": {from: 20, change: noCart, series: `pod="cart"`, marker: 20},
		"pod that comes back":     {from: 10, to: 10, change: noCart, series: `pod="cart"`, marker: 10},
		"all pods":                {from: 9, series: `pod=`, marker: 10, change: func(s *model.Scrape) { s.Groups = s.Groups[:1] }},
		"container": {from: 11, series: `container="proxy"`, marker: 11, change: func(s *model.Scrape) {
			s.Groups[pay].Samples = s.Groups[pay].Samples[:proxy]
		}},
		"volume": {from: 9, series: `persistentvolumeclaim="data"`, marker: 12, change: func(s *model.Scrape) { s.Volumes = nil }},
		"metric": {from: 10, series: `"node_cpu_usage_seconds_total"`, marker: 10 + maxMissed, change: func(s *model.Scrape) {
			s.Groups[0].Samples[0].Unset(model.CPUTotal)
		}},
		"kubelet":                 {from: 10, change: noResponse, series: `node="node-1"`, marker: 13},
		"kubelet that comes back": {from: 18, to: 25, change: noResponse, series: `node="node-1"`, marker: 21},

		"one slot is missed":       {from: 12, to: 12, change: noResponse},
		"three slots are missed":   {from: 11, to: 13, change: noResponse},
		"one response has no pods": {from: 12, to: 12, change: noPods},
		"one full form fails":      {from: 12, to: 12, change: lightForm},
		"container restarts":       {from: 10, change: func(s *model.Scrape) { s.Groups[pay].Samples[proxy].Start += 1000 }},
		"node is not measured":     {from: 10, to: 15, change: func(s *model.Scrape) { s.Groups = s.Groups[1:] }},
	}
}

// A series that ends gets one stale marker, and no other series gets any. It makes no
// difference when the slots are sent, or by which run of the agent.
func TestStaleMarkers(t *testing.T) {
	const slots = 36
	modes := map[string]func(n *node, start func() (stop func())){
		"live": func(n *node, start func() func()) {
			defer start()()
			n.live(slots * slotSeconds * time.Second)
		},
		"backfill": func(n *node, start func() func()) {
			n.live(slots * slotSeconds * time.Second)
			defer start()()
			n.live(5 * time.Minute)
		},
		"restart in every slot": func(n *node, start func() func()) {
			for range slots {
				stop := start()
				n.live(slotSeconds * time.Second)
				stop()
			}
		},
		"sender is down meanwhile": func(n *node, start func() func()) {
			stop := start()
			n.live(9 * slotSeconds * time.Second)
			stop()
			n.live(slots * slotSeconds * time.Second)
			defer start()()
			n.live(5 * time.Minute)
		},
	}
	for name, e := range endings() {
		for mode, run := range modes {
			t.Run(name+"/"+mode, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					time.Sleep(10 * time.Minute) // a block begins with slot 20
					n, store, dir := newNode(t, 0), remotewritetest.NewStore(), t.TempDir()
					origin := n.slot
					n.scrape = func(slot int64) *model.Scrape { return e.scrape(origin, slot) }
					run(n, func() func() {
						_, stop := n.start(dir, store, io.Discard)
						return stop
					})
					want := map[string][]int64{}
					for series := range n.want {
						if e.marker != 0 && strings.Contains(series, e.series) {
							want[series] = []int64{e.marker * slotSeconds * 1000}
						}
					}
					if got := markers(store.Got, origin); !maps.EqualFunc(got, want, slices.Equal) || (len(want) == 0) != (e.marker == 0) {
						t.Errorf("markers %v, want %v", got, want)
					}
					if store.Refused > 0 || len(store.Got) != len(n.want) {
						t.Errorf("%d requests were refused; %d series, want %d", store.Refused, len(store.Got), len(n.want))
					}
				})
			})
		}
	}
}

// The ring has no slots of the time in which the agent was down. Pods that ended then still get markers.
func TestPodEndsWhileAgentIsDown(t *testing.T) {
	for down, marker := range map[int64]int64{1: 21, 3: 23, 8: 23} {
		t.Run(fmt.Sprint(down, " slots"), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				time.Sleep(10 * time.Minute) // a block begins with slot 20
				n, store, dir := newNode(t, 0), remotewritetest.NewStore(), t.TempDir()
				origin := n.slot
				_, stop := n.start(dir, store, io.Discard)
				n.live(20 * slotSeconds * time.Second)
				stop()
				time.Sleep(time.Duration(down) * slotSeconds * time.Second)
				n.slot += down * slotSeconds
				n.scrape = func(slot int64) *model.Scrape { return (&ending{change: noCart}).scrape(origin, slot) }
				n.sample()
				_, stop = n.start(dir, store, io.Discard)
				defer stop()
				n.live(2 * time.Minute)
				const series = `__name__="pod_memory_working_set_bytes",cluster="test",namespace="shop",node="node-1",pod="cart"`
				if got := markers(store.Got, origin)[series]; !slices.Equal(got, []int64{marker * slotSeconds * 1000}) || store.Refused > 0 {
					t.Errorf("markers at %v ms, want one in slot %d; %d requests were refused", got, marker, store.Refused)
				}
			})
		})
	}
}

// A pod is missing in one response, and the next response has a measurement from before that slot.
func TestMeasurementBeforeMarker(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, store := newNode(t, 0), remotewritetest.NewStore()
		origin := n.slot
		n.scrape = func(slot int64) *model.Scrape { return (&ending{from: 2, to: 2, change: noCart}).scrape(origin, slot) }
		_, stop := n.start(t.TempDir(), store, io.Discard)
		defer stop()
		n.live(5 * slotSeconds * time.Second)
		for family, want := range map[string][]int64{
			"pod_memory_working_set_bytes": {-3_000, 30_000, 30_001, 57_000},
			"pod_cpu_usage_seconds_total":  {-3_000, 30_000, 57_000},
		} {
			var got []int64
			for at := range store.Got[fmt.Sprintf(`__name__=%q,cluster="test",namespace="shop",node="node-1",pod="cart"`, family)] {
				got = append(got, at-origin*1000)
			}
			if slices.Sort(got); !slices.Equal(got, want) {
				t.Errorf("%s has samples at %v ms, want %v", family, got, want)
			}
		}
	})
}
