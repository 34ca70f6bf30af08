package workload

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/report/problems"
	"github.com/rollcall-metrics/rollcall/pkg/report/workload"
)

// Throttling finds throttled containers. throttling.Reader implements it.
type Throttling interface {
	Read(ctx context.Context, namespace string, p period.Period, timeout time.Duration) (all []problems.Throttling, lacks string, err error)
}

// A revisionOf identifies a revision of a workload.
type revisionOf struct {
	group *group
	name  string
}

// A containerKey identifies a container in all pods of a revision.
type containerKey struct{ revision, container string }

// noteLimited moves the pods with a CPU limit from a record to m, and returns the memory that this
// took, in bytes.
func (m *merger) noteLimited(g *group, r *workload.Record) (grown int) {
	for _, pod := range r.Limited {
		name := problems.Name{Namespace: r.Namespace, Name: pod}
		if of := (revisionOf{g, r.Revision}); !slices.Contains(m.limited[name], of) {
			m.limited[name] = append(m.limited[name], of)
			grown += limitedBytes + len(pod)
		}
	}
	r.Limited = nil
	return grown
}

// noteThrottling notes the capped containers of each revision. Pods of one name, as in a StatefulSet, count in each of
// their revisions.
func (m *merger) noteThrottling(all []problems.Throttling) {
	for _, t := range all {
		for _, r := range m.limited[t.Pod] {
			if key := (containerKey{r.name, t.Container}); t.Exceeds(cappedShare) {
				r.group.throttled[key] = max(r.group.throttled[key], t.Share())
			}
		}
	}
}

// throttled holds the throttled containers of a request.
type throttled struct {
	byNamespace map[string][]problems.Throttling
	// lacks describes what is unknown.
	lacks string
}

// readThrottling returns no containers if from is nil.
func readThrottling(ctx context.Context, from Throttling, namespace string, p period.Period, timeout time.Duration) *throttled {
	if from == nil {
		return new(throttled)
	}
	all, lacks, err := from.Read(ctx, namespace, p, timeout)
	if e, ok := errors.AsType[*query.Error](err); ok {
		lacks = e.Message
	} else if err != nil { // Only a query.Error may be shown to clients.
		lacks = "the query to the agents failed"
	}
	result := &throttled{byNamespace: map[string][]problems.Throttling{}, lacks: lacks}
	for _, t := range all {
		result.byNamespace[t.Pod.Namespace] = append(result.byNamespace[t.Pod.Namespace], t)
	}
	return result
}
