package requests

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/search"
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
	failing      failures
	isFirstCheck bool
	// lastRollout is [Rollouts.lastOf].
	lastRollout func(state.Ref) int64
}

// An examination is the result for the suspects of one namespace.
type examination struct {
	// began is zero if the check had no time left for them.
	began time.Time
	// conclusions lacks the workloads for which no time was left. Their outcome is unknown too.
	conclusions map[state.Ref]conclusion
	// traffic has the figures of the workloads that report requests.
	traffic map[state.Ref]*apiv1.Traffic
}

// A conclusion is the outcome for one workload, with its failure or with the reason why that is unknown.
type conclusion struct {
	outcome search.Outcome
	failure problems.Failure
	// why and namesWorkload are as in [problems.RequestLack].
	why           string
	namesWorkload bool
}

// examine judges some workloads of one namespace. They share their first queries, unless these fail.
func (x examiner) examine(ctx context.Context, refs []state.Ref) examination {
	if ctx.Err() != nil {
		return examination{}
	}
	ctx, cancel := context.WithTimeout(ctx, examineTimeout)
	defer cancel()
	e := examination{began: time.Now(), conclusions: map[state.Ref]conclusion{}, traffic: map[state.Ref]*apiv1.Traffic{}}
	var all []*apiv1.Workload
	for i, ref := range refs {
		if i < maxSuspects {
			all = append(all, &apiv1.Workload{Namespace: ref.Namespace, Kind: string(ref.Kind), Name: ref.Name})
		} else {
			e.conclusions[ref] = conclusion{why: fmt.Sprintf("more than %d workloads of a namespace have errors or targets that are down", maxSuspects)}
		}
	}
	p := Span{From: e.began.Unix() - currentLength, To: e.began.Unix()}
	holds := slices.ContainsFunc(refs, func(ref state.Ref) bool { return x.failing[ref].Held })
	shared := &reader{Inputs: x.inputs, holdsFailure: holds}
	current := shared.detectCurrent(ctx, all, p)
	for i, w := range all {
		r := &reader{Inputs: x.inputs, holdsFailure: holds, lacks: slices.Clone(shared.lacks)}
		own := current[w]
		if shared.err != nil {
			own = r.detectCurrent(ctx, all[i:i+1], p)[w]
		}
		if traffic := own.traffic(); traffic != nil && r.err == nil {
			e.traffic[refs[i]] = traffic
		}
		c := x.conclude(ctx, r, w, own, p)
		if c.outcome != search.Found && ctx.Err() != nil {
			break
		}
		e.conclusions[refs[i]] = c
	}
	return e
}

// conclude judges the requests of a workload at the end of a span.
func (x examiner) conclude(ctx context.Context, r *reader, w *apiv1.Workload, own currentReadings, p Span) conclusion {
	earlier, wasFailing := x.failing[refOf(w)]
	found, isKnown := r.failureOf(ctx, w, own.readings, p.To, wasFailing)
	// If nothing is missing, a workload without readings has stopped reporting requests.
	hasStopped := len(own.readings) == 0 && len(r.lacks) == 0 && x.inputs.Objects.Unknown() == ""
	switch {
	case found != nil:
		return conclusion{outcome: search.Found, failure: x.describe(ctx, r, w, found)}
	case r.err != nil:
		return conclusion{why: "a query for the requests has failed"}
	case own.outage.mayHideErrors(wasFailing) && r.isChecked(w):
		return conclusion{why: own.outage.clause, namesWorkload: true}
	case earlier.Held && r.isChecked(w) && r.lacksReporter(ctx, w.Namespace, p):
		return conclusion{why: "a proxy or a collector has not been scraped since this aggregator started"}
	case earlier.Held && r.wasSilent(ctx, w, p.From):
		return conclusion{why: "a target has only just returned"}
	case isKnown || hasStopped:
		return conclusion{outcome: search.NotFound}
	}
	return conclusion{why: "some requests have failed, but the last minutes have too few samples"}
}

// describe returns the problem of a failure.
func (x examiner) describe(ctx context.Context, r *reader, w *apiv1.Workload, found *failure) problems.Failure {
	ref := refOf(w)
	old, wasFailing := x.failing[ref]
	p := problems.Failure{
		Namespace: w.Namespace, Workload: ownerOf(w), Since: old.Value.Since,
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
