package silence

import (
	"encoding/json"
	"testing"

	"github.com/rollcall-metrics/rollcall/pkg/testing/released"
)

// The annotations that a release wrote have the same silences, and are written again without a change.
func TestReleasedAnnotations(t *testing.T) {
	released.Since(t, released.FirstWithScraping, func(t *testing.T, v released.Version) {
		recorded := v.ConfigMaps(t)
		var all []Silence
		for _, a := range recorded.Annotated {
			for _, s := range Parse(a.Object, a.Annotations, home.Name) {
				all = append(all, s)
				// A release rejects an annotation with a new field.
				if key, text := s.Annotation(); text != a.Annotations[key] {
					t.Errorf("%s is written as %s, want %s", key, text, a.Annotations[key])
				}
			}
		}
		got, err := json.Marshal(all)
		if err != nil {
			t.Fatal(err)
		}
		if m := released.Missing(t, recorded.Silences, got); m != "" {
			t.Errorf("the silences differ: %s", m)
		}
	})
}
