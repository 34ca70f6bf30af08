package requests

import (
	"cmp"
	"context"
	"time"

	engine "github.com/prometheus/prometheus/promql"

	"github.com/rollcall-metrics/rollcall/aggregator/serving"
	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

// A reader runs the queries of one request. After the first error, it returns no series.
type reader struct {
	Inputs
	lacks lackList
	err   error
	// described caches the objects of each workload.
	described map[*apiv1.Workload]serving.Workload
	// These are set only in a request for one workload. mixedPath is a path that serves both clients and many probes.
	// hasSharedJob is set if other pods send their series to a collector under the same job.
	mixedPath    string
	hasSharedJob bool
}

func (r *reader) describeObjects(w *apiv1.Workload) serving.Workload {
	if r.described == nil {
		r.described = map[*apiv1.Workload]serving.Workload{}
	}
	described, ok := r.described[w]
	if !ok {
		described = r.Objects.Workload(w.Namespace, ownerOf(w))
		r.described[w] = described
	}
	return described
}

func (r *reader) query(ctx context.Context, text string, p Span, parts int) engine.Matrix {
	if r.err != nil {
		return nil
	}
	matrix, lacks, err := r.Store.Range(ctx, text, p, parts)
	r.err = err
	r.lacks.add(lacks...)
	return matrix
}

// withoutLacks runs queries that yield no figures, and drops their warnings.
func (r *reader) withoutLacks(run func()) {
	noted := len(r.lacks)
	run()
	r.lacks = r.lacks[:noted]
}

// Revisions lists the revisions of a workload, without their usage. *workload.Source implements it.
type Revisions interface {
	Revisions(ctx context.Context, q apiv1.WorkloadRequest) ([]apiv1.Revision, coverage.Coverage, error)
}

// revisionsIn returns the revisions of a workload in a period, and reports whether none can be missing.
func (r *reader) revisionsIn(ctx context.Context, from Revisions, w *apiv1.Workload, p Span) (_ []apiv1.Revision, isWhole bool) {
	deadline, _ := ctx.Deadline()
	all, covered, err := from.Revisions(ctx, apiv1.WorkloadRequest{Namespace: w.Namespace, Workload: ownerOf(w), From: p.From, To: p.To, Timeout: time.Until(deadline)})
	r.err = cmp.Or(r.err, err)
	return all, covered.Whole()
}
