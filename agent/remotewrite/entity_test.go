package remotewrite

import (
	"slices"
	"strings"
	"testing"

	"github.com/rollcall-metrics/rollcall/pkg/exposition"
	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// The store accepts every sample of a large node with external labels. There are enough
// pods for two requests, and for references of two sizes.
func TestLargeNode(t *testing.T) {
	const pods, slots = 200, 6
	labels := map[string]string{"Zone": "a", "cluster": "test", "origin": "b", "team": "c"}
	n, store := newBenched(t, pods), newReceiver()
	n.slot, n.scrape = 1_800_000_000, func(slot int64) *model.Scrape { return restless(fullScrape(pods, slot), slot) }
	n.sender.maker, n.sender.store.transport = newMaker(n.ring, "node-1", labels), store
	for range slots {
		n.sample(1)
		n.send()
	}
	got := store.got
	if s := n.sender.status; s.Refused > 0 || s.Written != got.count() {
		t.Errorf("the store has %d samples: %+v", got.count(), s)
	}
	const last = `Zone="a",__name__="container_memory_working_set_bytes",cluster="test",container="proxy",namespace="team-19",node="node-1",origin="b",pod="service-199-6b8f9c7d5-x2k4q",team="c"`
	if len(got[last]) != slots {
		t.Errorf("%s: %v", last, got[last])
	}
}

// restless gives a scrape two containers of one name, two pods of one name, and a pod that is
// missing in every other slot.
func restless(s *model.Scrape, slot int64) *model.Scrape {
	younger := &s.Groups[1].Samples[2]
	younger.Name, younger.Start = "app", younger.Start+1
	s.Groups[3].Pod.Name = s.Groups[2].Pod.Name
	for i := range s.Groups[3].Samples {
		s.Groups[3].Samples[i].Start++
	}
	if slot/slotSeconds%2 == 0 {
		s.Groups = slices.Delete(s.Groups, 5, 6)
	}
	return s
}

// Stores refuse a series that has a label twice.
func TestOwnLabelsAreReserved(t *testing.T) {
	for _, encoders := range newEncoders("node-1", nil) {
		for _, e := range encoders {
			for _, l := range exposition.AppendLabels(nil, e.node, e.kind, model.PodRef{}, "app", e.cadvisor) {
				cfg := Config{URL: testConfig.URL, Labels: Pairs{Values: map[string]string{l.Name: "x"}}}
				if err := cfg.Validate(); err == nil || !strings.Contains(err.Error(), l.Name) {
					t.Errorf("%s: %v", l.Name, err)
				}
			}
		}
	}
}
