package health

import (
	"testing"

	"github.com/rollcall-metrics/rollcall/pkg/state"
)

func TestLastRollout(t *testing.T) {
	// Each version has a revision and an image, and begins 100 s after the previous one.
	tests := map[string]struct {
		versions [][2]string
		want     Rollout
	}{
		"creation":        {[][2]string{{"", "a"}, {"1", "a"}, {"1", "a"}}, Rollout{}},
		"new image":       {[][2]string{{"1", "a"}, {"1", "b"}, {"2", "b"}, {"2", "b"}}, Rollout{At: 300, Previous: "1"}},
		"rollback":        {[][2]string{{"1", "a"}, {"2", "b"}, {"3", "a"}}, Rollout{At: 300, Previous: "2", IsRollback: true}},
		"two new images":  {[][2]string{{"1", "a"}, {"2", "b"}, {"3", "c"}}, Rollout{At: 300, Previous: "2"}},
		"only a variable": {[][2]string{{"1", "a"}, {"2", "a"}, {"3", "a"}}, Rollout{At: 300, Previous: "2"}},
	}
	for name, test := range tests {
		var h state.History
		for i, v := range test.versions {
			h.Versions = append(h.Versions, state.Version{At: int64(100 * (i + 1)), Object: &state.Object{Resource: &state.Resource{Revision: v[0], Images: v[1:]}}})
		}
		if got := LastRollout(&h); got != test.want {
			t.Errorf("%s: got %+v, want %+v", name, got, test.want)
		}
	}
}
