package app

import (
	"log/slog"
	"net/netip"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/rollcall-metrics/rollcall/aggregator/copies/inventory"
	"github.com/rollcall-metrics/rollcall/aggregator/copies/register"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet/expected"
	"github.com/rollcall-metrics/rollcall/pkg/member/identity"
	"github.com/rollcall-metrics/rollcall/pkg/member/roster"
	"github.com/rollcall-metrics/rollcall/pkg/period"
)

// A roster may count as settled before it lists the aggregator whose change logs are needed.
func TestHandoverWaitsForOtherAggregators(t *testing.T) {
	r, err := roster.Start(t.Context(), roster.Config{
		Name: "new", Role: identity.Aggregator, Bind: netip.MustParseAddr("127.98.39.1"), Port: 7946, Timing: roster.LocalTiming(),
	}, slog.New(slog.DiscardHandler), prometheus.NewRegistry())
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = r.Kill() }()
	gossip := new(liveRoster)
	a := &Aggregator{name: "new", members: &membership{gossip: gossip, expected: expected.FromRoster(gossip.snapshot)}}
	a.members.use(r)

	a.members.since.Store(time.Now().Add(time.Hour).UnixNano()) // so that settleTime cannot pass
	if err := a.members.settled(); err != nil {
		t.Fatal(err)
	}
	if _, err := a.otherAggregators(); err == nil {
		t.Error("the handover would end at once, without a peer")
	}
	a.members.since.Store(time.Now().Add(-2 * settleTime).UnixNano())
	if others, err := a.otherAggregators(); len(others) != 0 || err != nil {
		t.Errorf("after the wait: %v, %v; want no peers and no error", others, err)
	}
}

func TestRetentionIsUnknownUntilAnAgentReports(t *testing.T) {
	const week = 7 * 24 * time.Hour
	sampled := period.Set{{From: time.Now().Unix() - 60, To: register.Forever}}
	silent := register.Node{Name: "a", Periods: sampled, Unreported: true}
	reported := register.Node{Name: "a", Periods: sampled, Retention: int64(week.Seconds())}
	for name, tt := range map[string]struct {
		node            register.Node
		ready, awaiting bool
		want            time.Duration
	}{
		"the register is not read":   {node: reported, awaiting: true},
		"no agent has reported yet":  {node: silent, ready: true, awaiting: true},
		"one agent has reported":     {node: reported, ready: true, awaiting: true, want: week},
		"no agent is able to report": {node: silent, ready: true, want: 24 * time.Hour},
	} {
		view := inventory.NewView(register.NewView(0, []*register.Node{&tt.node}))
		view.Ready = tt.ready
		view.Awaiting = tt.awaiting
		if got := knownRetention(view); got != tt.want {
			t.Errorf("%s: got %v, want %v", name, got, tt.want)
		}
	}
}
