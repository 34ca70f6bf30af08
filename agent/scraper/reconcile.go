package scraper

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

var errUnserved = errors.New("the target's namespace is not among the agent's --namespaces")

// reconcile starts, updates and stops loops, so that they match the list.
func (s *Scraper) reconcile(ctx context.Context) {
	u, arrivals := s.takeUpdate()
	if u.List == nil {
		return
	}
	wanted := map[string]*targets.Target{}
	for _, t := range u.List.Targets {
		wanted[t.ID()] = t
	}
	compiled := s.unchangedRules(u.List)
	ended := s.removeUnwanted(wanted)
	var started []*loop
	for id, t := range wanted {
		l := s.loops[id]
		if l == nil {
			started = append(started, newLoop(s, id, s.settingsOf(t, &u, compiled)))
			continue
		}
		if !l.settings.Load().match(t, &u) {
			l.settings.Store(s.settingsOf(t, &u, compiled))
		}
		l.scrapesUntil.Store(nil)
		signal(l.wake)
	}
	s.start(ctx, started, arrivals)
	for t, markers := range ended {
		s.endSeries(t, markers, started, u.Replaced[t.ID()])
	}
	s.settlePredecessors()
	s.adoptInherited(started)
	for _, l := range s.loops {
		l.open.expire(time.Now())
	}
}

// removeUnwanted removes the loops that a list lacks, and returns the stale markers of their targets.
func (s *Scraper) removeUnwanted(wanted map[string]*targets.Target) map[*targets.Target][]labelled.Sample {
	ended := map[*targets.Target][]labelled.Sample{}
	replaced := map[labels.Labels]bool{} // Their series stay on this node.
	var added []*targets.Target
	for id, t := range wanted {
		replaced[t.Labels] = true
		if s.loops[id] == nil {
			added = append(added, t)
		}
	}
	for id, l := range s.loops {
		current := l.settings.Load().target
		next := wanted[id]
		if next != nil && next.Confined == current.Confined { // Its budget depends on whether it is confined.
			continue
		}
		end := time.Now()
		isEdited := slices.ContainsFunc(added, func(t *targets.Target) bool { return hasSameHost(t, current) })
		staysOnNode := replaced[current.Labels] || isEdited
		if current.Remote && !staysOnNode {
			var over bool
			end, over = l.retire(end)
			if !over {
				continue
			}
		}
		ended[current] = l.remove(end)
		s.mu.Lock()
		delete(s.loops, id)
		s.mu.Unlock()
	}
	return ended
}

// takeUpdate returns the last update, and the arrivals since the last call.
func (s *Scraper) takeUpdate() (targets.Update, map[string]time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	arrivals := s.arrivals
	s.arrivals = map[string]time.Time{}
	return s.update, arrivals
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

// start runs new loops, and makes those catch up that have missed a scrape.
func (s *Scraper) start(ctx context.Context, loops []*loop, arrivals map[string]time.Time) {
	s.mu.Lock()
	for _, l := range loops {
		s.loops[l.id] = l
	}
	isFirst := !s.hasReconciled
	followsPause := isFirst && !s.handedOver
	fromDisk := s.fromDisk
	s.mu.Unlock()
	s.hasReconciled = true
	if len(loops) == 0 {
		return
	}

	now := time.Now()
	pods := s.runningPods()
	for _, l := range loops {
		uid := l.settings.Load().target.Pod.UID
		previousUpdate, hasArrived := arrivals[uid]
		if pod, isRunning := pods[uid]; isRunning && hasArrived {
			l.markIfLate(pod, previousUpdate, now)
		}
		if !isFirst && !fromDisk {
			l.markIfAssignedLate(s.lastAssigned(), now)
		}
		var running context.Context
		running, l.stop = context.WithCancel(ctx)
		go l.run(running, now)
	}
	if followsPause {
		s.recalling.Go(func() { s.findMissed(ctx, loops, now, fromDisk) })
	}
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
	of.skipped = cmp.Or(s.unserved(t), t.Validate())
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
	if !s.serves(t.Pod.Namespace) {
		return errUnserved
	}
	return nil
}
