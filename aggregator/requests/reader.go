package requests

import (
	"cmp"
	"context"
	"errors"
	"time"

	engine "github.com/prometheus/prometheus/promql"

	"github.com/rollcall-metrics/rollcall/aggregator/serving"
	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

// A reader runs the queries of one request. After the first error, it returns no series.
type reader struct {
	Inputs
	lacks lackList
	err   error
	// holdsFailure is set if a workload has a failure whose outcome has been unknown.
	holdsFailure bool
	// anyPod, if not empty, matches the pods of all workloads that a request for several reads. Their queries go only to their nodes.
	anyPod string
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

// queryFeed is like query for the series of a feed.
func (r *reader) queryFeed(ctx context.Context, f feed, text string, p Span, parts int) engine.Matrix {
	if f.isOfPods() {
		return r.query(ctx, text, p, parts)
	}
	return r.queryReported(ctx, text, p, parts)
}

// queryReported is like query for what proxies and collectors report on the workloads.
func (r *reader) queryReported(ctx context.Context, text string, p Span, parts int) (matrix engine.Matrix) {
	r.withAllRights(ctx, func(ctx context.Context) { matrix = r.query(ctx, text, p, parts) })
	return matrix
}

// withAllRights runs queries of proxies and collectors with the rights of the periodic checks, so that every caller gets the
// figures on which problems rest. Only what is attributed to the caller's workloads may be kept of their results. Their
// warnings and errors could name anything, so they are replaced.
func (r *reader) withAllRights(ctx context.Context, run func(context.Context)) {
	if query.CallerOf(ctx) == nil || r.err != nil {
		run(ctx)
		return
	}
	own := r.lacks
	r.lacks = nil
	run(query.Unrestricted(ctx))
	if len(r.lacks) > 0 {
		own.add("some samples of a proxy or a collector are missing")
	}
	r.lacks = own
	if r.err != nil {
		r.err = cmp.Or(ctx.Err(), errReported)
	}
}

var errReported = errors.New("a query for the requests at a proxy or a collector has failed")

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
