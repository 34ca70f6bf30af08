package app

import (
	"context"
	"errors"
	"runtime/debug"
	"slices"
	"sync"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/changelog"
	"github.com/rollcall-metrics/rollcall/aggregator/copies/inventory"
	"github.com/rollcall-metrics/rollcall/aggregator/copies/placement"
	"github.com/rollcall-metrics/rollcall/aggregator/sink/export"
	"github.com/rollcall-metrics/rollcall/pkg/member/identity"
	"github.com/rollcall-metrics/rollcall/pkg/member/roster"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
)

// changes holds the components that move change logs out of and into the recorder.
type changes struct {
	handover *changelog.Handover
	archive  *changelog.Archive
	page     obs.Page
	work     []func(context.Context)
}

func (a *Aggregator) newRecorder(cfg *Config) *changelog.Recorder {
	c := changelog.Config{Off: cfg.StatesOff, Namespaces: cfg.Namespaces, Budget: cfg.StateBudget, Linger: alertLookback(cfg.Resolution), Log: a.log}
	if cfg.Export.Enabled {
		c.Linger = max(c.Linger, export.Lookback(cfg.Resolution))
	}
	if c.Budget == 0 {
		c.MaxBudget = changelog.MaxBudget(debug.SetMemoryLimit(-1))
	}
	return changelog.New(c)
}

func (a *Aggregator) wireChanges(recorder *changelog.Recorder, inv *inventory.Inventory, keeper *placement.Keeper, id *identity.Source, peers aggregatorClient) changes {
	retention := func() time.Duration { return knownRetention(inv.View()) }
	sender := changelog.NewSender(changelog.SenderConfig{
		Recorder: recorder, Agents: a.agents, Members: a.members.gossip.agents, Retention: retention,
	}, changelog.NewMetrics(recorder, a.registry), a.log)
	handover := changelog.NewHandover(changelog.HandoverConfig{Recorder: recorder, Peers: a.otherAggregators, Get: peers.get}, a.log)
	archive := changelog.NewArchive(changelog.ArchiveConfig{
		Recorder: recorder, Sender: sender, Agents: a.agents, Identity: id,
		Files: inv.ClusterFiles, Reported: inv.Changed, Holders: keeper.ClusterHolders,
	}, a.log)
	keeper.AwaitRestore(archive.Restoring)
	expire := func(ctx context.Context) { recorder.Run(ctx, retention) }
	deliver := func(ctx context.Context) {
		handover.Run(ctx) // first, because each log that it extends must be sent whole
		archiving, stop := context.WithCancel(context.WithoutCancel(ctx))
		var archived sync.WaitGroup
		archived.Go(func() { archive.Run(archiving) })
		sending, flush := context.WithCancel(context.WithoutCancel(ctx))
		context.AfterFunc(ctx, func() {
			recorder.EndWatches()
			flush()
		})
		sender.Run(sending)
		stop() // last, because the cluster log takes the logs whose updates have failed
		archived.Wait()
	}
	return changes{handover, archive, changelog.Page(recorder, sender, handover, archive), []func(context.Context){expire, deliver}}
}

// knownRetention returns the agents' retention, or 0 while it is unknown. A view becomes ready even if no agent has
// reported. Its retention is then the default, which may be shorter than the history that the aggregator has taken over.
func knownRetention(view *inventory.View) time.Duration {
	isAssumed := view.Awaiting && view.Register.LongestReported() == 0
	if !view.Ready || isAssumed {
		return 0
	}
	return time.Duration(view.Register.Retention()) * time.Second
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
