package requests

import (
	"context"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/search"
	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
)

// A finding is the result of examining a rollout.
type finding struct {
	outcome search.Outcome
	// verdict is empty unless the rollout is a problem, or was one when its outcome was last known.
	verdict string
	expires time.Time
}

// find returns a recent finding. Without the time or the data for a new one, a problem remains.
func (s *Rollouts) find(ctx context.Context, of rollout) finding {
	last := s.recall(of)
	if time.Now().Before(last.expires) {
		return last
	}
	if ctx.Err() != nil {
		if time.Since(last.expires) >= longUse {
			last.outcome = search.Unknown
		}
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
	silent := r.silentSources(ctx, []*apiv1.Workload{w}, p)[w]
	hasPresent := r.err == nil && len(r.lacks) == 0 && !withoutSilent(w, readings, silent).outage.mayHideErrors(last.verdict != "")
	switch {
	case len(readings) > 0:
	case !hasPresent:
		return finding{verdict: last.verdict, expires: now.Add(shortUse)}
	case last.verdict != "": // A bad revision may have stopped serving its metrics.
		return finding{outcome: search.Found, verdict: last.verdict, expires: now.Add(longUse)}
	default:
		return finding{outcome: search.NotFound, expires: now.Add(longUse)}
	}
	var hasRevisions bool
	w.Revisions, hasRevisions = r.revisionsIn(ctx, s.cfg.Revisions, w, p)
	j := r.compareRevisions(ctx, choose(readings).judged(), w, 2)
	isComplete := hasRevisions && len(r.lacks) == 0
	switch {
	case r.err != nil:
		return finding{verdict: last.verdict, expires: now}
	case j.outcome == worse:
		return finding{outcome: search.Found, verdict: j.text, expires: now.Add(shortUse)}
	case !hasPresent, j.outcome < notWorse && !isComplete:
		return finding{verdict: last.verdict, expires: now.Add(shortUse)}
	case of.age() < sampleLength*time.Second:
		return finding{outcome: search.NotFound, expires: now.Add(shortUse)}
	case j.outcome == notWorse && isComplete: // A later rise is not due to the rollout.
		return finding{outcome: search.NotFound, expires: now.Add(recentRollout)}
	}
	return finding{outcome: search.NotFound, expires: now.Add(longUse)}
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
