package export

import (
	"testing"

	"github.com/rollcall-metrics/rollcall/aggregator/sharedstate"
	"github.com/rollcall-metrics/rollcall/pkg/remotewrite"
	"github.com/rollcall-metrics/rollcall/pkg/testing/released"
)

// writeExample returns a document that sets each field, and its stored form. Releases have recorded it, so the
// example must not change.
func writeExample(t *testing.T) (document, []byte) {
	cfg := remotewrite.Config{URL: "https://store.example.com/api/v1/write"}
	progress := report{
		Mark:       remotewrite.Mark{Store: cfg.StoreID("example"), Sent: 946684920, To: 946684980},
		Earlier:    [3]remotewrite.Mark{{Store: "earlier", Sent: 946684860}},
		Incomplete: "node-3 is missing",
		Error:      "connection refused",
	}
	store := new(sharedstate.Memory)
	c := &claim{store: store, name: "aggregator-1", process: "first"}
	mustTake(t, c, true)
	if err := c.renew(t.Context(), progress); err != nil {
		t.Fatal(err)
	}
	content, _, err := store.Load(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return c.doc, content
}

// An aggregator reads the position of a release and respects its claim. It writes the position as the release reads it.
func TestReleasedPosition(t *testing.T) {
	const configMap = "rollcall-export"
	example, written := writeExample(t)
	if released.Recording() {
		released.Record(t, "export.json", map[string]any{"binaryData": map[string]any{configMap: map[string][]byte{"state": written}}})
		return
	}
	released.Since(t, released.FirstWithAnchors, func(t *testing.T, v released.Version) {
		var recorded released.ConfigMaps
		v.Decode(t, "export.json", &recorded)
		content := recorded.Content(t, configMap)
		c := claimOf(t, content)
		mustTake(t, c, false)
		if c.doc != example {
			t.Errorf("the position is %+v, want %+v", c.doc, example)
		}
		if m := released.MissingInGzip(t, content, written); m != "" {
			t.Errorf("the position is written differently: %s", m)
		}
	})
}
