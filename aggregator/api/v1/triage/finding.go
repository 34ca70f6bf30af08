package triage

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/report/problems"
)

// maxSharedProblems limits a cached list. At 400 bytes per problem, a full cache has 10 MiB of them.
const maxSharedProblems = 200

// A finding is the result of the checks. It lacks the messages of events, which need a further right.
type finding struct {
	list    problems.List
	covered coverage.Coverage
}

// findShared is like [run.find], but equal requests in one slot share the work.
func (r *run) findShared(ctx context.Context) (finding, error) {
	var failed error
	halfway := r.deadline.Add(-r.request.Timeout / 2)
	found, err := r.findings.get(ctx, r.key(), r.Resolution, halfway, func() (f finding, keep bool) {
		f, failed = r.find(ctx)
		succeeded := failed == nil && !r.fetchFailed
		suitsOthers := f.covered.AllWatched() && r.request.Timeout >= r.Timeout
		return f, succeeded && suitsOthers && len(f.list.Problems) <= maxSharedProblems
	})
	if errors.Is(err, errLate) {
		return r.find(ctx)
	}
	// The caller adds messages to the problems, and sorts the nodes.
	found.list.Problems = slices.Clone(found.list.Problems)
	found.covered.Missing = slices.Clone(found.covered.Missing)
	found.covered.Behind = slices.Clone(found.covered.Behind)
	found.covered.Gaps = slices.Clone(found.covered.Gaps)
	return found, cmp.Or(failed, err)
}

// key identifies the input of the checks in the current slot. It is a hash, because alerts can be many.
func (r *run) key() string {
	key := fmt.Appendln(nil, model.NewestVisibleSlot(time.Now(), r.Resolution), r.request.Namespace, r.request.Limit)
	key = fmt.Appendf(key, "%q\n", r.request.Selection)
	key = fmt.Appendln(key, r.pods.Key(), r.pods.NamesNodes(), r.nodes.Empty(), r.facts.APIServer)
	key = fmt.Appendf(key, "%t %#v", r.alertsUnchecked, r.facts.Alerts)
	return fmt.Sprintf("%x", sha256.Sum256(key))
}

// find reads all facts but the alerts, and runs the checks.
func (r *run) find(ctx context.Context) (finding, error) {
	for _, read := range []func(context.Context) error{r.readStates, r.readWorkloads, r.readNodes, r.readPods, r.readAgents, r.readClaims, r.readLeaks, r.readRequests} {
		if err := read(ctx); err != nil {
			return finding{}, err
		}
	}
	r.readShortages()
	if r.alertsUnchecked {
		r.skip(problems.ErrAlertsNotRestored.Error(), problems.Alert)
	}
	list := problems.Find(&r.facts, r.request.Limit)
	list.Problems = slices.Clone(list.Problems) // frees those beyond the limit
	r.addOnsets(ctx, list.Problems)
	list.Unchecked = r.unchecked
	list.NoPods = r.request.Namespace != "" && len(r.facts.Pods) == 0 && r.covered.AllWatched()
	return finding{list, r.covered}, nil
}
