package crowd

import (
	"log/slog"
	"net/netip"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/rollcall-metrics/rollcall/pkg/member/identity"
	"github.com/rollcall-metrics/rollcall/pkg/member/roster"
)

// The crowd encodes the metadata itself, so a real roster must be able to decode it.
func TestAnnouncesCapabilities(t *testing.T) {
	who := strangers(1, 0)
	who[0].Capabilities = roster.CanAggregate | roster.CanFilter | roster.CanServeSeries | roster.CanAbridge
	c, err := Start(t.Context(), Config{Who: who, Label: "test", Timing: roster.LocalTiming()})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = c.Close() }()
	r, err := roster.Start(t.Context(), roster.Config{
		Name: "aggregator", Role: identity.Aggregator, Bind: netip.MustParseAddr("127.97.35.1"), Port: 7935,
		Join: []string{c.Addr(0).String()}, Label: "test", Timing: roster.LocalTiming(),
	}, slog.New(slog.DiscardHandler), prometheus.NewRegistry())
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = r.Kill() }()
	for {
		changed := r.Changed()
		if m, state := r.Snapshot().Lookup(identity.Agent, who[0].Peer.Name); state != roster.Unknown {
			if m.Capabilities != who[0].Capabilities {
				t.Errorf("got %b, want %b", m.Capabilities, who[0].Capabilities)
			}
			return
		}
		<-changed
	}
}
