package changelog

import (
	"context"
	"encoding/json"
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/rollcall-metrics/rollcall/pkg/member/roster"
	"github.com/rollcall-metrics/rollcall/pkg/state"
	"github.com/rollcall-metrics/rollcall/pkg/testing/released"
)

// After the handover from a released aggregator, the logs of the nodes are those that it had.
func TestReleasedHandover(t *testing.T) {
	released.Since(t, released.FirstWithCopies, testReleasedHandover)
}

func testReleasedHandover(t *testing.T, v released.Version) {
	var recorded struct {
		Time   int64 // Unix seconds
		Stream string
		// Logs has the part of each node's log that Filter selected in the released aggregator.
		Filter state.Filter
		Logs   map[string]json.RawMessage
	}
	v.Decode(t, "handover.json", &recorded)
	synctest.Test(t, func(t *testing.T) {
		released.SleepUntil(recorded.Time)
		r := watching(Config{})
		for _, kind := range []state.Kind{state.KindDeployment, state.KindReplicaSet, state.KindStatefulSet, state.KindDaemonSet} {
			r.Replace(kind, nil)
		}
		h := newHandover(r, nil)
		h.cfg.Get = func(context.Context, roster.Member, string) (*http.Response, error) {
			return &http.Response{StatusCode: http.StatusOK, Body: io.NopCloser(strings.NewReader(recorded.Stream))}, nil
		}
		h.Run(t.Context())
		if h.status.Err != "" || len(recorded.Logs) == 0 {
			t.Fatalf("the handover of %d logs failed: %s", len(recorded.Logs), h.status.Err)
		}
		for node, want := range recorded.Logs {
			got, err := json.Marshal(r.NodeLog(node, &recorded.Filter))
			if err != nil {
				t.Fatal(err)
			}
			if m := released.Missing(t, want, got); m != "" {
				t.Errorf("the log of %s differs: %s", node, m)
			}
		}
	})
}
