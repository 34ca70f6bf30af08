package scraper

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

// reconcile starts, updates and stops loops, so that they match the list.
func (s *Scraper) reconcile(ctx context.Context) {
	u, _ := s.current()
	if u.List == nil {
		return
	}
	wanted := map[string]*targets.Target{}
	for _, t := range u.List.Targets {
		wanted[t.ID()] = t
	}
	compiled := s.unchangedRules(u.List)
	ended := map[*targets.Target][]labelled.Sample{}
	for id, l := range s.loops {
		// Its budget depends on whether a target is confined.
		if t := wanted[id]; t == nil || t.Confined != l.settings.Load().target.Confined {
			l.stop()
			<-l.done // A new target may have the same series.
			ended[l.settings.Load().target] = l.end()
			l.cache.account.close()
			s.mu.Lock()
			delete(s.loops, id)
			s.mu.Unlock()
		}
	}
	var started []*loop
	for id, t := range wanted {
		l := s.loops[id]
		switch {
		case l == nil:
			started = append(started, s.start(ctx, id, s.settingsOf(t, &u, compiled)))
		case !l.settings.Load().match(t, &u):
			l.change(s.settingsOf(t, &u, compiled))
		}
	}
	for t, markers := range ended {
		s.endSeries(t, markers, started)
	}
	s.adoptInherited(started)
	for _, l := range s.loops {
		l.open.expire(time.Now())
	}
}

// unchangedRules returns the compiled rules of the running pools that are the same in a list, by pool.
func (s *Scraper) unchangedRules(in *targets.List) map[string]targets.Relabeler {
	compiled := map[string]targets.Relabeler{}
	for _, l := range s.loops {
		of := l.settings.Load()
		if of.skipped == nil && reflect.DeepEqual(of.pool, in.Pools[of.target.Pool]) {
			compiled[of.target.Pool] = of.relabeler
		}
	}
	return compiled
}

// start starts the loop of a target.
func (s *Scraper) start(ctx context.Context, id string, of *settings) *loop {
	var confinedTo string
	if of.target.Confined {
		confinedTo = of.target.Pod.Namespace
	}
	l := &loop{scraper: s, id: id, reschedule: make(chan struct{}, 1), done: make(chan struct{}), cache: newCache(s.budget.open(confinedTo))}
	l.settings.Store(of)
	status := &targets.Status{ID: id, Health: targets.HealthUnknown}
	if of.skipped != nil {
		status.Error = of.skipped.Error()
	}
	l.status.Store(status)
	ctx, l.stop = context.WithCancel(ctx)
	s.mu.Lock()
	s.loops[id] = l
	s.mu.Unlock()
	go l.run(ctx)
	return l
}

// match reports whether the settings are those of a target in an update.
func (of *settings) match(t *targets.Target, u *targets.Update) bool {
	return *of.target == *t && reflect.DeepEqual(of.pool, u.List.Pools[t.Pool]) &&
		of.credentials == u.Credentials[t.Pool] && slices.Equal(of.reserved, u.List.Reserved)
}

// settingsOf returns the settings of a target in an update.
func (s *Scraper) settingsOf(t *targets.Target, u *targets.Update, compiled map[string]targets.Relabeler) *settings {
	pool := u.List.Pools[t.Pool]
	of := &settings{labeler: labeler{target: t, pool: pool, reserved: u.List.Reserved}, credentials: u.Credentials[t.Pool]}
	of.skipped = cmp.Or(t.Validate(), s.unserved(t))
	if of.skipped != nil {
		return of
	}
	if _, ok := compiled[t.Pool]; !ok {
		relabeler, err := targets.NewRelabeler(pool.MetricRelabelings, pool.Untrusted)
		if err != nil {
			of.skipped = fmt.Errorf("metricRelabelings: %w", err)
			return of
		}
		compiled[t.Pool] = relabeler
	}
	of.relabeler = compiled[t.Pool]
	return of
}

// unserved returns an error if a target's pod is outside the agent's namespaces.
func (s *Scraper) unserved(t *targets.Target) error {
	if len(s.env.Namespaces) > 0 && !slices.Contains(s.env.Namespaces, t.Pod.Namespace) {
		return errors.New("the pod's namespace is not among the agent's --namespaces")
	}
	return nil
}
