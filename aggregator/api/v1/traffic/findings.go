package traffic

import (
	"context"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/bounded"
	"github.com/rollcall-metrics/rollcall/pkg/period"
)

// A finding is the result of examining a rollout.
type finding struct {
	// verdict is empty unless the rollout is a problem.
	verdict string
	// isKnown is false if the examination failed, or lacked the data for a judgement.
	isKnown bool
	expires time.Time
}

// find returns a recent finding. Without the time or the data for a new one, a problem remains.
func (s *Rollouts) find(ctx context.Context, of rollout) finding {
	last := s.recall(of)
	if time.Now().Before(last.expires) {
		return last
	}
	if ctx.Err() != nil {
		last.isKnown = last.isKnown && time.Since(last.expires) < longUse
		return last
	}
	found := s.examine(ctx, of, last)
	s.remember(of, found)
	return found
}

func (s *Rollouts) examine(ctx context.Context, of rollout, last finding) finding {
	now := time.Now()
	p := period.Period{From: of.at - warmUp - sampleLength, To: now.Unix()}
	w := &apiv1.Workload{Namespace: of.namespace, Kind: string(of.workload.Kind), Name: of.workload.Name}
	r := &reader{store: s.Store, trusted: s.Trusted}
	readings := r.detect(ctx, []*apiv1.Workload{w}, lastOf(p, currentLength))[w]
	hasPresent := r.err == nil && len(r.lacks) == 0
	if len(readings) == 0 { // A bad revision may have stopped serving its metrics.
		found := finding{verdict: last.verdict, isKnown: hasPresent, expires: now.Add(shortUse)}
		if hasPresent {
			found.expires = now.Add(longUse)
		}
		return found
	}
	var hasRevisions bool
	w.Revisions, hasRevisions = r.revisionsIn(ctx, s.Revisions, w, p)
	cohorts := r.readRevisions(ctx, readings[0].feed, w, 2)
	j := judgement{outcome: tooFew}
	if len(cohorts) == 2 {
		j = r.compare(ctx, cohorts[1], cohorts[0])
	}
	isComplete := hasRevisions && len(r.lacks) == 0
	switch {
	case r.err != nil:
		return finding{verdict: last.verdict, expires: now}
	case j.outcome == worse:
		return finding{verdict: j.verdict(cohorts[1].revision.Traffic, cohorts[0].revision.Traffic), isKnown: true, expires: now.Add(shortUse)}
	case !hasPresent, j.outcome < notWorse && !isComplete:
		return finding{verdict: last.verdict, expires: now.Add(shortUse)}
	case of.age() < sampleLength*time.Second:
		return finding{isKnown: true, expires: now.Add(shortUse)}
	case j.outcome == notWorse && isComplete: // A later rise is not due to the rollout.
		return finding{isKnown: true, expires: now.Add(recentRollout)}
	}
	return finding{isKnown: true, expires: now.Add(longUse)}
}

// findings returns the cache of findings.
func (s *Rollouts) findings() *bounded.Map[rollout, finding] {
	s.once.Do(func() { s.cache = bounded.NewMap[rollout, finding](maxFindings, recentRollout) })
	return s.cache
}

func (s *Rollouts) recall(of rollout) finding {
	f, _ := s.findings().Get(of)
	return f
}

func (s *Rollouts) remember(of rollout, f finding) {
	if s.findings().Put(of, f, 1) {
		return
	}
	s.findings().DeleteFunc(func(r rollout, f finding) bool {
		isNeeded := f.verdict != "" || time.Now().Before(f.expires) // A problem remains until it is disproved.
		return !isNeeded || r.age() > recentRollout
	})
	s.findings().Put(of, f, 1)
}
