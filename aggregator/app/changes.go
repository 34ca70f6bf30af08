package app

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/changelog"
	"github.com/rollcall-metrics/rollcall/aggregator/copies/inventory"
	"github.com/rollcall-metrics/rollcall/pkg/member/identity"
	"github.com/rollcall-metrics/rollcall/pkg/member/roster"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
)

// changes holds the components that move change logs out of and into the recorder.
type changes struct {
	handover *changelog.Handover
	page     obs.Page
	work     []func(context.Context)
}

func (a *Aggregator) wireChanges(recorder *changelog.Recorder, inv *inventory.Inventory, peers aggregatorClient) changes {
	retention := func() time.Duration { return time.Duration(inv.View().Register.Retention()) * time.Second }
	sender := changelog.NewSender(changelog.SenderConfig{
		Recorder: recorder, Agents: a.agents, Members: a.members.gossip.agents, Retention: retention,
	}, changelog.NewMetrics(recorder, a.registry), a.log)
	handover := changelog.NewHandover(changelog.HandoverConfig{Recorder: recorder, Peers: a.otherAggregators, Get: peers.get}, a.log)
	expire := func(ctx context.Context) { recorder.Run(ctx, retention) }
	deliver := func(ctx context.Context) {
		handover.Run(ctx) // first, because each log that it extends must be sent whole
		sender.Run(ctx)
	}
	return changes{handover, changelog.Page(recorder, sender, handover), []func(context.Context){expire, deliver}}
}

// otherAggregators returns an error until the roster has settled, and for up to settleTime while it
// lists none. The first snapshot after a join may have only some of the members.
func (a *Aggregator) otherAggregators() ([]roster.Member, error) {
	if err := a.members.settled(); err != nil {
		return nil, err
	}
	all := a.members.gossip.snapshot().ByRole(identity.Aggregator)
	others := slices.DeleteFunc(all, func(m roster.Member) bool { return m.Name == a.name })
	if len(others) == 0 && !a.members.waited() {
		return nil, errors.New("no other aggregator is in the roster yet")
	}
	return others, nil
}
