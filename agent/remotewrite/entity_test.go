package remotewrite

import (
	"io"
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/exposition"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/remotewrite"
	"github.com/rollcall-metrics/rollcall/pkg/testing/remotewritetest"
)

// The store accepts every sample of a large node with external labels. There are enough
// pods for two requests, and for references of two sizes.
func TestLargeNode(t *testing.T) {
	const pods, slots = 200, 6
	labels := map[string]string{"Zone": "a", "cluster": "test", "origin": "b", "team": "c"}
	n, store := newBenched(t, pods), remotewritetest.NewStore()
	n.slot, n.scrape = 1_800_000_000, func(slot int64) *model.Scrape { return restless(fullScrape(pods, slot), slot) }
	cfg := testConfig
	cfg.Labels.Values = labels
	n.connect(cfg, store)
	for range slots {
		n.sample(1)
		n.send()
	}
	got := store.Got
	if s := n.sender.progress(); s.Refused > 0 || s.Written != got.Count() {
		t.Errorf("the store has %d samples: %+v", got.Count(), s)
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
	for kind := range newEncoders(exposition.Target{}, nil) {
		for _, l := range (exposition.Target{Node: "node-1"}).AppendLabels(nil, kind, model.PodRef{}, "app", exposition.Cadvisor) {
			cfg := remotewrite.Config{URL: testConfig.URL, Labels: remotewrite.Pairs{Values: map[string]string{l.Name: "x"}}}
			if err := cfg.Validate(); err == nil || !strings.Contains(err.Error(), l.Name) {
				t.Errorf("%s: %v", l.Name, err)
			}
		}
	}
}

// The protocol forbids empty label values and repeated label names.
func TestExternalLabels(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, store := newNode(t, 0), remotewritetest.NewStore()
		_, stop := n.start(t.TempDir(), store, io.Discard, func(s *setup) {
			s.agent.KubePrometheus = true
			s.cfg.Labels.Values = map[string]string{"cluster": "test", "job": "other", "zone": ""}
		})
		defer stop()
		n.live(time.Minute)
		const want = `__name__="node_memory_working_set_bytes",cluster="test",instance="node-1",job="kubelet",metrics_path="/metrics/resource",node="node-1"`
		if store.Got[want] == nil {
			t.Errorf("no series %s among %q", want, slices.Sorted(maps.Keys(store.Got)))
		}
	})
}
