package traffic

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/bounded"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/report/events"
	"github.com/rollcall-metrics/rollcall/pkg/report/problems"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

const (
	// recentRollout is how long a rollout may be a problem.
	recentRollout = 12 * time.Hour
	// A finding is used for shortUse if it is a problem or its rollout is new, and otherwise for longUse.
	shortUse, longUse = time.Minute, 5 * time.Minute
	// parallelRollouts limits those that one search examines at a time.
	parallelRollouts = 4
	// maxFindings limits the memory of all scopes to about 4 MiB.
	maxFindings = 8192
)

// Rollouts finds the recent ones that have raised errors or latency. It is safe for concurrent use, and must not be copied.
type Rollouts struct {
	// Policy is that of the next three fields.
	Policy    query.Policy
	Events    apiv1.Events
	Revisions Revisions
	// Store and Trusted are as in [Source], but Store is required.
	Store   Store
	Trusted []string
	// Log receives panics.
	Log *slog.Logger

	once  sync.Once
	cache *bounded.Map[rollout, finding]
}

// A rollout is one as the callers with some rights see it.
type rollout struct {
	scope, namespace string
	workload         state.Owner
	at               int64
}

func (r rollout) age() time.Duration { return time.Since(time.Unix(r.at, 0)) }

// Scope identifies the trusted namespaces that the caller may see. A finding may rest on their proxies.
func (s *Rollouts) Scope(ctx context.Context) (string, error) {
	var visible []string
	for _, namespace := range s.Trusted {
		grant, err := s.Policy.Scope(ctx).Objects(ctx, query.Subject{Pods: true, Namespace: namespace})
		if err != nil {
			return "", err
		}
		if grant.Has(namespace) {
			visible = append(visible, namespace)
		}
	}
	return strings.Join(visible, ","), nil
}

// Regressions returns those that a request selects. scope is from [Rollouts.Scope]. lacks describes what is
// unknown, or is empty. What the timeout leaves unexamined comes first in the next call.
func (s *Rollouts) Regressions(ctx context.Context, scope string, q apiv1.ProblemRequest) (all []problems.Regression, lacks string, _ error) {
	deadline := time.Now().Add(q.Timeout)
	recent, lacks, err := s.list(ctx, scope, q)
	if err != nil {
		return nil, "", err
	}
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	slices.SortStableFunc(recent, func(a, b rollout) int { return s.recall(a).expires.Compare(s.recall(b).expires) })
	found := make([]finding, len(recent))
	var workers errgroup.Group
	workers.SetLimit(parallelRollouts)
	for i, one := range recent {
		workers.Go(func() error {
			return obs.Guard(s.Log, func() error {
				found[i] = s.find(ctx, one)
				return nil
			})
		})
	}
	if err := workers.Wait(); err != nil {
		return nil, "", err
	}
	var unknown []string
	for i, one := range recent {
		if found[i].verdict != "" {
			all = append(all, problems.Regression{Namespace: one.namespace, Workload: one.workload, At: one.at, Verdict: found[i].verdict})
		} else if !found[i].isKnown {
			unknown = append(unknown, one.namespace+"/"+one.workload.Name)
		}
	}
	if len(unknown) > 0 {
		lacks = fmt.Sprintf("the requests around %s could not be read in time or in full, such as that of %s", obs.Count(len(unknown), "rollout"), slices.Min(unknown))
	}
	return all, lacks, nil
}

// list returns the last rollout of each workload, if it is recent but old enough to judge. The newest comes first.
func (s *Rollouts) list(ctx context.Context, scope string, q apiv1.ProblemRequest) (all []rollout, lacks string, _ error) {
	now := time.Now()
	during := period.Period{From: now.Add(-recentRollout).Unix(), To: now.Unix() + 1}
	request := events.Request{Period: during, Types: []events.Type{events.Rollout}, Limit: events.MaxLimit}
	// A rollout in unwatched time is listed at the end of that time, so the coverage does not matter.
	list, _, err := s.Events.Select(ctx, apiv1.EventRequest{Request: request, Namespace: q.Namespace, Name: q.Workload.Name, Timeout: q.Timeout})
	if err != nil {
		return nil, "", err
	}
	if list.Total > len(list.Events) {
		lacks = fmt.Sprintf("only the last %d of %d rollouts were read", len(list.Events), list.Total)
	}
	seen := map[rollout]bool{}
	for _, e := range list.Events {
		one := rollout{scope: scope, namespace: e.Namespace, workload: state.Owner{Kind: e.Kind, Name: e.Name}}
		if seen[one] {
			continue
		}
		seen[one] = true
		one.at = e.Time
		if one.age() >= (warmUp+minJudged)*time.Second {
			all = append(all, one)
		}
	}
	return all, lacks, nil
}
