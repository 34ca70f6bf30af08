package api

import (
	"bytes"
	"context"
	"errors"
	"iter"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/chunk"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/peer"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

// local serves /api/v1 from the node's own ring.
type local struct {
	node           string
	resolution     time.Duration // sampling interval
	ring           peer.Ring
	kubeletFailure peer.KubeletFailure
}

// Local returns a source for /api/v1 that covers only this node. It needs neither the
// roster nor the API server, so it works during their outages. It holds all selected
// chunks of the node in memory, but only one chunk of a pod at a time. s reports kubelet
// failures and may be nil.
func Local(node string, resolution time.Duration, r peer.Ring, s peer.KubeletFailure) query.Source {
	return local{node, resolution, r, s}
}

// Select implements [query.Source].
func (l local) Select(ctx context.Context, q query.Request) (*query.Result, error) {
	if q.Node != "" && q.Node != l.node {
		return nil, query.Errorf(query.NotFound, "this is node %q; query an aggregator for %q", l.node, q.Node)
	}
	if q.Latest {
		return l.latest(ctx, q), nil
	}
	began := time.Now()
	r := &reading{ctx: ctx, ring: l.ring, query: q.Query, left: q.Timeout}
	covered := coverage.Coverage{Expected: 1, Asked: 1, Answered: 1}
	var a *query.Result
	var failed error
	if q.Pods {
		var pods []model.PodRef
		pods, failed = r.pods()
		a = &query.Result{Parts: r.parts(l.node, pods), Coverage: covered}
		if len(pods) == 0 && q.Namespace != "" && failed == nil {
			a.Known, failed = l.ring.HasSamples(q.Namespace, q.Pod)
		}
	} else {
		var own [][]byte
		own, failed = r.own()
		a = query.Collect(&q, []query.Reply{{Node: l.node, Chunks: own}}, covered)
	}
	if failed != nil {
		a.Coverage.MarkMissing(coverage.Missing{Node: l.node, Outcome: coverage.Truncated, Elapsed: time.Since(began), Err: failed.Error()})
	} else if newest, why := l.kubeletFailure.Until(q.To); why != nil {
		s := query.SampleGaps{Why: why.Error(), Newest: newest, Resolution: l.resolution}
		s.Record(&a.Coverage, l.node, &q)
	}
	return a, nil
}

// latest returns the newest scrape, unless it is too old to be visible.
func (l local) latest(ctx context.Context, q query.Request) *query.Result {
	l.ring.Await(ctx, q.To)
	slot, groups, failed := peer.Newest(ctx, l.ring, q.From, q.To)
	cov := coverage.Coverage{Expected: 1, Asked: 1, Answered: 1}
	if failed != nil {
		cov.MarkMissing(coverage.Missing{Node: l.node, Outcome: coverage.Truncated, Err: failed.Error()})
	}
	if slot < q.To {
		cov.MarkMissing(l.late(slot, &q))
	}
	if slot < q.From {
		groups = nil
	}
	if q.Namespace != "" && q.Pod != "" {
		groups = peer.Named(groups, q.Namespace, q.Pod)
	}
	reply := query.Reply{Node: l.node}
	b := chunk.Builder{Without: model.Extended} // same metrics as in the aggregators' snapshot
	for i := range groups {
		g := &groups[i]
		if q.Pods == (g.Pod == model.PodRef{}) || (q.Namespace != "" && q.Namespace != g.Pod.Namespace) {
			continue
		}
		// A resolution of one second fits every slot.
		if peer.Build(&b, slot, time.Second, g) {
			reply.Chunks = append(reply.Chunks, b.AppendChunk(nil))
		}
	}
	if len(reply.Chunks) == 0 && q.Namespace != "" {
		known, err := l.ring.HasSamples(q.Namespace, q.Pod)
		reply.Known = known
		if err != nil {
			cov.MarkMissing(coverage.Missing{Node: l.node, Outcome: coverage.Truncated, Err: err.Error()})
		}
	}
	return query.Collect(&q, []query.Reply{reply}, cov)
}

// late explains why the newest scrape is older than requested. slot is the scrape's slot,
// or 0 if there is no scrape.
func (l local) late(slot int64, q *query.Request) coverage.Missing {
	m := coverage.Missing{Node: l.node, Outcome: coverage.Stale, Age: time.Duration(q.To-slot) * time.Second}
	_, why := l.kubeletFailure.Until(q.To)
	switch {
	case slot == 0:
		m.Outcome, m.Age, m.Err = coverage.NoSamples, 0, "it has no sample"
	case slot < q.From:
		m.Err = "its newest sample is too old to be shown"
	default:
		m.Err = "it has no newer sample"
	}
	if why != nil {
		m.Err = why.Error()
	}
	return m
}

// A reading reads the ring for one request, in steps that share one timeout.
type reading struct {
	ctx   context.Context // of the request
	ring  peer.Ring
	query model.Query
	left  time.Duration // remaining timeout; time spent writing to the client does not count
}

// begin starts a step. Calling done ends it.
func (r *reading) begin() (ctx context.Context, done func()) {
	began := time.Now()
	ctx, cancel := context.WithTimeout(r.ctx, r.left)
	return ctx, func() {
		cancel()
		r.left -= time.Since(began)
	}
}

// own reads the node's own chunks.
func (r *reading) own() (chunks [][]byte, failed error) {
	for c, err := range r.chunks(r.query) {
		failed = err
		if err == nil {
			chunks = append(chunks, bytes.Clone(c))
		}
	}
	return chunks, failed
}

// pods lists the selected pods, each name once.
func (r *reading) pods() ([]model.PodRef, error) {
	ctx, done := r.begin()
	defer done()
	refs, err := r.ring.Pods(ctx, r.query)
	return peer.PodNames(refs), err
}

// parts reads one pod at a time. It yields an empty part before each pod, so that the
// previous pod is written to the client before the ring is read again.
func (r *reading) parts(node string, pods []model.PodRef) iter.Seq2[*query.Part, error] {
	return func(yield func(*query.Part, error) bool) {
		for _, ref := range pods {
			p := query.Part{Node: node, Chunk: chunk.Chunk{Header: chunk.Header{Pod: ref}}}
			if !yield(&p, nil) {
				return
			}
			q := r.query
			q.Namespace, q.Pod = ref.Namespace, ref.Name
			for b, err := range r.chunks(q) {
				if err == nil {
					p.Chunk, err = query.Parse(b, true)
				}
				if err == nil && (p.Chunk.Pod.Namespace != ref.Namespace || p.Chunk.Pod.Name != ref.Name) {
					err = errors.New("chunk of another pod than was to be read")
				}
				if err != nil {
					p.Chunk = chunk.Chunk{Header: chunk.Header{Pod: ref}}
				}
				if !yield(&p, err) {
					return
				}
			}
		}
	}
}

// chunks returns an iterator over the matching chunks. Each iteration reads the ring
// again.
func (r *reading) chunks(q model.Query) iter.Seq2[[]byte, error] {
	return func(yield func([]byte, error) bool) {
		ctx, done := r.begin()
		defer done()
		if err := ctx.Err(); err != nil {
			yield(nil, err)
			return
		}
		r.ring.Chunks(ctx, q)(yield)
	}
}
