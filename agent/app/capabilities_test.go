package app

import (
	"testing"

	"github.com/rollcall-metrics/rollcall/agent/holder"
)

// Without the announcement, queries would still succeed through the aggregator's
// fallback for released agents.
func TestAnnouncesCapabilities(t *testing.T) {
	var c Config
	c.complete("v1")
	if got := c.Roster.Capabilities; got != holder.Capabilities {
		t.Errorf("got %b, want %b", got, holder.Capabilities)
	}
}
