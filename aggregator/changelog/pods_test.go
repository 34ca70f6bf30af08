package changelog

import (
	"slices"
	"testing"

	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// checkIndexes compares the indexes of pods with the logs.
func checkIndexes(t *testing.T, r *Recorder) {
	t.Helper()
	indexed := map[*entry]bool{}
	for _, first := range r.pods {
		for e := first; e != nil; e = e.namesake {
			indexed[e] = true
		}
	}
	for node, l := range r.nodes {
		var unhealthy []*entry
		for _, e := range l.candidates(&state.Filter{Kinds: []state.Kind{state.KindPod}}) {
			if !indexed[e] {
				t.Errorf("the index lacks %v", e.Ref)
			}
			delete(indexed, e)
			if len(e.Versions) > 1 || !e.Last().IsHealthyPod() {
				unhealthy = append(unhealthy, e)
			}
		}
		if !slices.Equal(l.unhealthy, unhealthy) {
			t.Errorf("%s lists %d unhealthy pods, want %d", node, len(l.unhealthy), len(unhealthy))
		}
	}
	if len(indexed) > 0 {
		t.Errorf("the index has %d pods that are in no log", len(indexed))
	}
}
