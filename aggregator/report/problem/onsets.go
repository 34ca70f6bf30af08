package problem

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/report/problems"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

const (
	// onsetMaxAge is how long the start of a problem is cached. Its query reads a day of one object.
	onsetMaxAge = 5 * time.Minute
	// maxOnsets limits these queries to the problems on the first screen.
	maxOnsets = 10
	// onsetPatience is the time after which a request starts no further one. A later request continues.
	onsetPatience = 500 * time.Millisecond
	// onsetTimeout limits each query, because the list waits for it.
	onsetTimeout = 2 * time.Second
)

// ofHistory lists the types whose start only the history shows.
var ofHistory = []problems.Type{problems.CrashLoop, problems.VolumeFull, problems.Throttled}

// Onsets finds when a problem began, in Unix seconds, or returns 0. *onset.Source implements it.
type Onsets interface {
	Onset(ctx context.Context, p *problems.Problem, created int64, timeout time.Duration) (int64, error)
}

// addOnsets sets the start of the first problems of the types in ofHistory.
func (r *run) addOnsets(ctx context.Context, listed []problems.Problem) {
	// A query with little time would fail, and that would be cached.
	if r.Onsets == nil || time.Until(r.deadline) < r.Timeout/2 {
		return
	}
	began := time.Now()
	count := 0
	for i := range listed {
		if count == maxOnsets || time.Since(began) > onsetPatience {
			return
		}
		if p := &listed[i]; slices.Contains(ofHistory, p.Type) {
			p.Since = r.onset(ctx, p)
			count++
		}
	}
}

// onset returns 0 after a failure, because the list is complete without a start. It also caches that result, so
// that a slow node does not delay every request.
func (r *run) onset(ctx context.Context, p *problems.Problem) int64 {
	var created int64
	if p.Kind == state.KindPod {
		created = r.facts.Pods[problems.Name{Namespace: p.Namespace, Name: p.Name}].Created
	}
	// All callers who see a problem may read its namespace, so they share the result.
	key := fmt.Sprintln(p.Type, p.Namespace, p.Name, p.Container, created)
	timeout := min(onsetTimeout, time.Until(r.deadline))
	since, _ := r.onsets.get(ctx, key, onsetMaxAge, time.Now().Add(timeout), func() (int64, bool) {
		found, _ := r.Onsets.Onset(ctx, p, created, timeout)
		return found, true
	})
	return since
}
