package health

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/report/health"
	"github.com/rollcall-metrics/rollcall/pkg/report/problems"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// These are in seconds.
const (
	// newRollout is how long a finished rollout is the likely cause of pods that fail.
	newRollout = 3600
	// controllerLag is how long after its first pod a rollout may be recorded.
	controllerLag = 30
)

// knownRollouts holds what the aggregator's memory has of the rollouts.
type knownRollouts struct {
	last map[state.Ref]health.Rollout
	// since is the time from which all watched kinds have a log, in Unix seconds, or 0.
	since int64
}

func (s *Source) readRollouts(ctx context.Context, namespace string) (knownRollouts, error) {
	known := knownRollouts{last: map[state.Ref]health.Rollout{}}
	for _, kind := range health.Kinds() {
		var log state.Log
		filter := state.Filter{Period: period.Period{To: time.Now().Unix() + 1}, Kinds: []state.Kind{kind}, Namespace: namespace}
		unwatched, err := s.Fleet.Current(ctx, filter, func(ofKind state.Log) { log = ofKind })
		if err != nil {
			return knownRollouts{}, err
		}
		if len(unwatched) == 0 { // Otherwise there may have been later rollouts. The checks of readiness report that.
			known.add(&log)
		}
	}
	return known, nil
}

func (known *knownRollouts) add(log *state.Log) {
	known.since = max(known.since, log.Watched.Bounds().From)
	for i := range log.Histories {
		h := &log.Histories[i]
		rollout := health.LastRollout(h)
		if rollout.At != 0 && h.Ended() == 0 {
			known.last[refOf(h.Namespace, state.Owner{Kind: h.Kind, Name: h.Name})] = rollout
		}
	}
}

// undo returns the command that reverts the last rollout of a workload, if that has probably caused one of its problems.
func (all *inventory) undo(w state.Ref) string {
	rollout := all.rollouts[w]
	if rollout.At == 0 || rollout.IsRollback || !all.isToBlame(w, rollout) {
		return ""
	}
	command := fmt.Sprintf("kubectl -n %s rollout undo %s/%s", w.Namespace, strings.ToLower(string(w.Kind)), w.Name)
	// Without a revision, a second run would restore the bad one. A Deployment's is an annotation, which may hold any text.
	number, err := strconv.ParseUint(rollout.Previous, 10, 63)
	if w.Kind == state.KindDeployment && err == nil {
		command += fmt.Sprint(" --to-revision=", number)
	}
	return command
}

// isToBlame reports whether a rollout has made the requests worse, has new pods that fail, or was soon followed by an outage.
func (all *inventory) isToBlame(w state.Ref, rollout health.Rollout) bool {
	own := all.workloads[w]
	if len(own.problems) == 0 {
		return false
	}
	hasRegressed := slices.ContainsFunc(all.facts.Regressions, func(r problems.Regression) bool {
		return refOf(r.Namespace, r.Workload) == w && r.At == rollout.At
	})
	if hasRegressed {
		return true
	}
	isOld := func(pod *state.Object) bool { return pod.Created < rollout.At-controllerLag }
	isUnfinished := slices.ContainsFunc(own.Pods, isOld)
	isNew := all.facts.Now-rollout.At <= newRollout
	return slices.ContainsFunc(own.problems, func(p problems.Problem) bool {
		switch p.Type {
		case problems.CrashLoop, problems.CannotStart:
			pod := all.facts.Pods[problems.Name{Namespace: p.Namespace, Name: p.Name}]
			return !isOld(pod) && (isNew || isUnfinished)
		case problems.NoReadyPod, problems.FailingRequests:
			return p.Since >= rollout.At-controllerLag && p.Since <= rollout.At+health.RolloutReach
		default:
			return false
		}
	})
}
