package agents

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/rollcall-metrics/rollcall/pkg/peer/states"
	"github.com/rollcall-metrics/rollcall/pkg/state"
	"github.com/rollcall-metrics/rollcall/pkg/testing/released"
)

// Today's client encodes updates and queries of change logs as released agents expect them.
func TestReleasedBodies(t *testing.T) {
	released.Since(t, released.FirstWithCopies, func(t *testing.T, v released.Version) {
		traffic := v.Traffic(t)
		expectSameBodies[state.Update](t, traffic.Updates, states.UpdatePath)
		expectSameBodies[states.Request](t, traffic.Queries, states.QueryPath)
	})
}

// expectSameBodies decodes the recorded requests to a path, and checks that encoding them again loses nothing.
func expectSameBodies[T state.Update | states.Request](t *testing.T, calls []released.Call, path string) {
	t.Helper()
	compared := 0
	for _, c := range calls {
		if !strings.HasPrefix(c.URL, path) {
			continue
		}
		var request T
		if err := json.Unmarshal(c.Body, &request); err != nil {
			t.Fatalf("%s: %v", c.URL, err)
		}
		body, err := encodeBody(c.Agent, request)
		if err != nil {
			t.Fatal(err)
		}
		if missing := released.Missing(t, c.Body, body); missing != "" {
			t.Errorf("%s: %s", c.URL, missing)
		}
		compared++
	}
	if compared == 0 {
		t.Errorf("no recorded request goes to %s", path)
	}
}
