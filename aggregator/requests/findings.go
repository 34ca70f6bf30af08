package requests

import (
	"context"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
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
	p := Span{From: of.at - warmUp - sampleLength, To: now.Unix()}
	w := &apiv1.Workload{Namespace: of.workload.Namespace, Kind: string(of.workload.Kind), Name: of.workload.Name}
	r := &reader{Inputs: s.cfg.Inputs}
	readings := r.detect(ctx, []*apiv1.Workload{w}, p.last(currentLength))[w]
	hasPresent := r.err == nil && len(r.lacks) == 0
	if len(readings) == 0 { // A bad revision may have stopped serving its metrics.
		found := finding{verdict: last.verdict, isKnown: hasPresent, expires: now.Add(shortUse)}
		if hasPresent {
			found.expires = now.Add(longUse)
		}
		return found
	}
	var hasRevisions bool
	w.Revisions, hasRevisions = r.revisionsIn(ctx, s.cfg.Revisions, w, p)
	j := r.compareRevisions(ctx, choose(readings).judged(), w, 2)
	isComplete := hasRevisions && len(r.lacks) == 0
	switch {
	case r.err != nil:
		return finding{verdict: last.verdict, expires: now}
	case j.outcome == worse:
		return finding{verdict: j.text, isKnown: true, expires: now.Add(shortUse)}
	case !hasPresent, j.outcome < notWorse && !isComplete:
		return finding{verdict: last.verdict, expires: now.Add(shortUse)}
	case of.age() < sampleLength*time.Second:
		return finding{isKnown: true, expires: now.Add(shortUse)}
	case j.outcome == notWorse && isComplete: // A later rise is not due to the rollout.
		return finding{isKnown: true, expires: now.Add(recentRollout)}
	}
	return finding{isKnown: true, expires: now.Add(longUse)}
}

func (s *Rollouts) recall(of rollout) finding {
	f, _ := s.cache.Get(of)
	return f
}

// remember caches a finding. If there is no room, it drops the outdated findings. For a problem, it then drops all findings
// that are no problems, because a problem must remain when its next examination fails.
func (s *Rollouts) remember(of rollout, f finding) {
	cache := s.cache
	if cache.Put(of, f, 1) {
		return
	}
	cache.DeleteFunc(func(r rollout, old finding) bool {
		hasExpired := old.verdict == "" && time.Now().After(old.expires)
		return hasExpired || r.age() > recentRollout
	})
	if cache.Put(of, f, 1) || f.verdict == "" {
		return
	}
	cache.DeleteFunc(func(_ rollout, old finding) bool { return old.verdict == "" })
	cache.Put(of, f, 1)
}
