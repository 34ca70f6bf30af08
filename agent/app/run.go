package app

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/member"
	"github.com/rollcall-metrics/rollcall/pkg/sampler"
)

// Run samples and serves until ctx is done. If aggregators place copies, it then continues until
// its history is stored elsewhere; see package holder. Finally it flushes remote write, leaves the roster, completes the
// responses in flight and closes the ring. It returns the error that stopped it early, and any
// error of the shutdown.
//
// The agent joins the roster once it has a certificate and a gossip key. Until then, it samples and
// serves local clients.
//
// If the cause of ctx is [member.ErrCrash], Run simulates a crash and writes nothing more to the
// ring. The scraper still adds its final batch. If the cause is [member.ErrStopAll], Run does not
// wait for copies.
func (a *Agent) Run(ctx context.Context) error {
	a.log.Info("agent started", "node", a.cfg.Node, "resolution", a.cfg.Resolution, "phase", sampler.Phase(a.cfg.Node, a.cfg.Resolution))
	working, stop := context.WithCancelCause(context.WithoutCancel(ctx))
	defer stop(nil)
	sampling, stopSampling := context.WithCancel(working)
	defer stopSampling()
	var done, sampled sync.WaitGroup
	sampled.Go(func() { a.sampler.Run(sampling) })
	sampled.Go(func() { a.collector.Run(sampling) })
	if a.scraper != nil {
		sampled.Go(func() { a.scraper.Run(sampling) })
	}
	done.Go(func() { a.holder.Run(working) })
	if a.enrol != nil {
		done.Go(func() { a.enrol.Run(working) })
	}
	stages, reach := newShutdown(ctx)
	defer reach.overdue()
	if a.remote != nil {
		done.Go(func() { a.runRemoteWrite(stages, func() bool { return member.Crashed(ctx) }) })
	}
	var err error
	done.Go(func() {
		err = member.Run(working, a.joinRoster, a.log, a.servers()...)
		stop(nil)
	})
	select {
	case <-ctx.Done():
	case <-working.Done(): // a server has failed
	}
	reach.begun()
	if !member.Crashed(ctx) && !errors.Is(context.Cause(ctx), member.ErrStopAll) {
		a.awaitRelease(working)
	}
	stopSampling()
	sampled.Wait()
	reach.collected()
	defer time.AfterFunc(flushTimeout, reach.overdue).Stop()
	a.holder.Finish(working) // also after a crash, because the server waits for open streams
	stop(context.Cause(ctx))
	done.Wait()
	a.kubelet.Close()
	err = errors.Join(err, a.holder.Close())
	if member.Crashed(ctx) {
		return errors.Join(err, a.ring.Abandon())
	}
	err = errors.Join(err, a.ring.Close())
	a.log.Info("agent stopped", "node", a.cfg.Node)
	return err
}
