package requests

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/report/health"
	"github.com/rollcall-metrics/rollcall/pkg/report/problems"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

const (
	// maxSuspects limits the workloads of one namespace that are examined. It also limits a tenant's alerts.
	maxSuspects = 50
	// examineTimeout limits the time for one namespace, so that it cannot take the time of the others.
	examineTimeout = 10 * time.Second
)

// An examiner judges the suspects of one check.
type examiner struct {
	inputs Inputs
	// failing has the failures of the previous check.
	failing      map[state.Ref]problems.Failure
	isFirstCheck bool
	// lastRollout is [Rollouts.lastOf].
	lastRollout func(state.Ref) int64
}

// An examination is the result for the suspects of one namespace.
type examination struct {
	// began is zero if the check had no time left for them.
	began time.Time
	// judged has the failure of each workload that could be judged, or nil. lacks has a clause for some of the others.
	judged map[state.Ref]*problems.Failure
	lacks  map[state.Ref]problems.RequestLack
	// traffic has the figures of the workloads that report requests.
	traffic map[state.Ref]*apiv1.Traffic
}

// examine judges some workloads of one namespace. They share their first queries, unless these fail.
func (x examiner) examine(ctx context.Context, refs []state.Ref) examination {
	if ctx.Err() != nil {
		return examination{}
	}
	ctx, cancel := context.WithTimeout(ctx, examineTimeout)
	defer cancel()
	e := examination{began: time.Now(), judged: map[state.Ref]*problems.Failure{}, lacks: map[state.Ref]problems.RequestLack{}, traffic: map[state.Ref]*apiv1.Traffic{}}
	var all []*apiv1.Workload
	for i, ref := range refs {
		if i < maxSuspects {
			all = append(all, &apiv1.Workload{Namespace: ref.Namespace, Kind: string(ref.Kind), Name: ref.Name})
		} else {
			e.lacks[ref] = problems.RequestLack{Why: fmt.Sprintf("more than %d workloads of a namespace have errors", maxSuspects)}
		}
	}
	p := Span{From: e.began.Unix() - currentLength, To: e.began.Unix()}
	shared := &reader{Inputs: x.inputs}
	readings, outages := shared.detectCurrent(ctx, all, p)
	for i, w := range all {
		r := &reader{Inputs: x.inputs}
		own := readings[w]
		down := outages[w]
		if shared.err != nil {
			readings, outages := r.detectCurrent(ctx, all[i:i+1], p)
			own = readings[w]
			down = outages[w]
		}
		if len(own) > 0 && r.err == nil {
			e.traffic[refs[i]] = choose(slices.Clone(own)).traffic()
		}
		_, wasFailing := x.failing[refs[i]]
		found, isKnown := r.failureOf(ctx, w, own, p.To, wasFailing)
		// If nothing is missing, a workload without readings has stopped reporting requests.
		hasStopped := len(own) == 0 && len(shared.lacks)+len(r.lacks) == 0 && x.inputs.Objects.Unknown() == ""
		switch {
		case found != nil:
			e.judged[refs[i]] = x.describe(ctx, r, w, found)
		case ctx.Err() != nil:
			return e
		case r.err != nil:
			e.lacks[refs[i]] = problems.RequestLack{Why: "a query for the requests has failed"}
		case down.isTotal && r.threshold(w) < 1:
			e.lacks[refs[i]] = problems.RequestLack{Why: down.clause, NamesWorkload: true}
		case isKnown || hasStopped:
			e.judged[refs[i]] = nil
		default:
			e.lacks[refs[i]] = problems.RequestLack{Why: "some requests have failed, but the last minutes have too few samples"}
		}
	}
	return e
}

// describe returns the problem of a failure.
func (x examiner) describe(ctx context.Context, r *reader, w *apiv1.Workload, found *failure) *problems.Failure {
	ref := state.Ref{Kind: state.Kind(w.Kind), Namespace: w.Namespace, Name: w.Name}
	old, wasFailing := x.failing[ref]
	p := &problems.Failure{
		Namespace: w.Namespace, Workload: ownerOf(w), Since: old.Since,
		PerSecond: found.failed / float64(found.seconds), Detail: r.describeFailure(ctx, w, found),
	}
	if !wasFailing {
		began, isOlder := r.earlierOnset(ctx, w, found)
		switch {
		case isOlder:
			p.Since = began
		case !x.isFirstCheck: // At the first check, the errors may be of any age.
			p.Since = found.began
		}
	}
	switch rolledOut := x.lastRollout(ref); {
	case rolledOut == 0, cmp.Or(p.Since, found.began)-rolledOut > health.RolloutReach:
	case p.Since == 0:
		p.Detail += " It has had a recent rollout."
	case rolledOut <= p.Since:
		p.Detail += " The errors began after a rollout."
	default:
		p.Detail += " A rollout has not ended them."
	}
	return p
}
