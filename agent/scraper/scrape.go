package scraper

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

// A timeout counts as the pacer's refusal if its waits took more than the timeout ÷ pacedDivisor.
const pacedDivisor = 10

var (
	// Such a pod is not scraped, because another pod may have its address.
	errPodGone   = errors.New("the kubelet reports no running container of the pod; it has crashed, is restarting or has ended")
	errPodUnseen = errors.New("neither the kubelet nor an aggregator has recently confirmed that the pod exists")
)

// scrape scrapes the target once, and stores the result with the time at. ctx is that of [account.watch].
func (l *loop) scrape(ctx context.Context, at time.Time) {
	if l.isTooSoon(at) || l.hasRetired(at) {
		return
	}
	s := l.settings.Load()
	authorization, err := l.prepare(s)
	l.overdue = err != nil
	if err != nil {
		l.omit(s, at, err)
		return
	}
	began := time.Now()
	r := &reading{cache: l.cache, labeler: &s.labeler, pacer: &l.pacer, at: at}
	err = obs.Guard(l.scraper.log, func() error { return l.read(ctx, s, authorization, r) })
	r.close()
	if cause := context.Cause(ctx); cause != nil {
		_, r.displaced = errors.AsType[*limitError](cause)
		if !r.displaced { // The loop has been stopped.
			return
		}
		err = cause
	}
	l.store(s, r, time.Since(began), err)
}

// prepare returns the value of the header Authorization, or the reason why the target cannot be scraped now.
func (l *loop) prepare(s *settings) (authorization string, _ error) {
	authorization, err := l.scraper.authorization(s)
	if err := cmp.Or(s.skipped, err, l.scraper.awaitSummary()); err != nil {
		return "", err
	}
	if l.podIsGone(s.target) && !l.podSeen { // It may be running, so it is not down.
		return "", errPodUnseen
	}
	return authorization, nil
}

// podIsGone reports whether the pod has left the kubelet's summary. While aggregators confirm the list, that takes two
// summaries, because the first after the kubelet's start may lack pods. Some runtimes never report a pod there.
func (l *loop) podIsGone(t *targets.Target) bool {
	if t.Remote { // Only aggregators can confirm that the pod still has its address.
		return t.HasPod() && !l.scraper.isConfirmed()
	}
	slot, summary, ok := l.scraper.env.Latest()
	switch {
	case !ok:
		return false
	case slices.ContainsFunc(summary.Groups, func(g model.PodSamples) bool { return g.Pod.UID == t.Pod.UID }):
		l.podSeen, l.podMissed = true, 0
		return false
	}
	l.podMissed = cmp.Or(l.podMissed, slot)
	return !l.scraper.isConfirmed() || l.podSeen && slot > l.podMissed
}

// read reads the target's series into the cache. If the target wins room that the cache lacked, it is requested again.
func (l *loop) read(ctx context.Context, s *settings, authorization string, r *reading) error {
	if l.podIsGone(s.target) {
		return errPodGone
	}
	if err := l.configure(s); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, s.target.Timeout)
	defer cancel()
	if err := l.pacer.begin(ctx); err != nil {
		return err
	}
	if err := l.request(ctx, s, authorization, r); err != nil || r.overflow == nil {
		return err
	}

	l.cache.removeUnstored()
	err := l.request(ctx, s, authorization, r)
	if _, refused := errors.AsType[*limitError](err); refused {
		return err
	}
	if err != nil || r.overflow != nil { // The target keeps its new share for the next scrape.
		return overLimit(whyMakingRoom, "the agent has made room for the target's series, and stores them from the next scrape on")
	}
	return nil
}

// request requests the target, passes the response to r, and claims a share for it.
func (l *loop) request(ctx context.Context, s *settings, authorization string, r *reading) error {
	r.begin(ctx)
	err := fetch(ctx, l.client, s, authorization, func(from response) error { return r.read(from, &l.scraper.buffers) })
	if err == nil {
		return r.finish()
	}
	l.client.CloseIdleConnections() // It also ends a connection that is still being set up.
	_, byMonitor := errors.AsType[monitorLimitError](err)
	switch {
	case byMonitor:
		return err
	case r.overflow != nil && r.overflow.isHopeless():
		return r.claim()
	case ctx.Err() == nil:
		return err
	case l.pacer.waited > s.target.Timeout/pacedDivisor:
		return l.pacer.refusal()
	}
	return fmt.Errorf("no complete response within the scrapeTimeout of %v", s.target.Timeout)
}

// configure adapts the client and the cache to new settings.
func (l *loop) configure(s *settings) error {
	if s == l.current {
		return nil
	}
	client, err := newClient(s, l.scraper.dialerOf(s))
	if err != nil {
		return err
	}
	if l.client != nil {
		l.client.CloseIdleConnections()
	}
	l.current, l.client = s, client
	l.cache.forgetLines()
	return nil
}
