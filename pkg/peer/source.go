package peer

import (
	"cmp"
	"context"
	"errors"
	"iter"
	"sync"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/query/series"
	"github.com/rollcall-metrics/rollcall/pkg/query/sum"
	"github.com/rollcall-metrics/rollcall/pkg/query/usage"
	"github.com/rollcall-metrics/rollcall/pkg/wire"
)

// A source runs the operations of one request on the history of one node.
type source struct {
	node       string
	history    History // nil if the agent has no copy of the node
	resolution time.Duration
	periods    period.Set
	hasPeriods bool
	silence    Silence
	gaps       *gaps        // nil if gaps are not reported
	expired    int64        // gaps that ended before this time are dropped; Unix seconds
	readers    *copyReaders // nil if the operation need not wait for its turn
}

// listed returns the periods for the response's header.
func (s *source) listed() *wire.Periods {
	if !s.hasPeriods {
		return nil
	}
	return wire.NewPeriods(s.periods)
}

// run calls operation. An operation on a copy or a change log waits for its turn.
func (s *source) run(ctx context.Context, out *wire.Writer, operation func() (bool, error)) (known bool, failed error) {
	if s.history == nil {
		return false, errNoCopy
	}
	if s.readers != nil {
		if err := s.readers.enter(ctx, out); err != nil {
			return false, err
		}
		defer s.readers.leave()
	}
	return operation()
}

// read yields the chunks that match q, and reports progress meanwhile.
func (s *source) read(ctx context.Context, out *wire.Writer, q model.Query) iter.Seq2[[]byte, error] {
	return withProgress(s, out, s.history.Chunks(ctx, q))
}

// withProgress reports progress before each element. A timer would also report it while the disk
// hangs.
func withProgress[T any](s *source, out *wire.Writer, all iter.Seq2[T, error]) iter.Seq2[T, error] {
	return func(yield func(T, error) bool) {
		for v, err := range all {
			if s.progress(out); !yield(v, err) {
				return
			}
		}
	}
}

// progress reports one step of an operation.
func (s *source) progress(out *wire.Writer) {
	if s.readers != nil {
		s.readers.steps.Add(1)
	}
	out.Progress()
}

// reportSilence records which slots of q have no samples.
func (s *source) reportSilence(ctx context.Context, out *wire.Writer, q model.Query) {
	out.Silent(s.silence.Until(q.To))
	if s.gaps != nil {
		read := func(own model.Query) iter.Seq2[[]byte, error] { return s.read(ctx, out, own) }
		s.gaps.update(read, s.periods, s.expired, q.To)
		for _, gap := range s.gaps.within(q.From, q.To) {
			out.Gap(gap.From, gap.To)
		}
	}
}

// chunks writes exactly the data that a query selects. A damaged chunk does not prevent
// the others from being written.
func (s *source) chunks(ctx context.Context, out *wire.Writer, q model.Query) (known bool, failed error) {
	n := series.NewPushdown(q, out)
	for c, err := range s.read(ctx, out, q) {
		if err == nil {
			// The object is known even if the query selects nothing from this chunk.
			known = true
			err = n.Add(c)
		}
		if errors.Is(err, wire.ErrBroken) {
			return known, err
		}
		failed = cmp.Or(failed, err)
	}
	if err := n.End(); failed == nil || errors.Is(err, wire.ErrBroken) {
		failed = err
	}
	s.reportSilence(ctx, out, q)
	if !known && q.Namespace != "" && failed == nil {
		return s.history.HasSamples(q.Namespace, q.Pod)
	}
	return known, failed
}

// An aggregateBuffer holds the memory for one aggregation. It is pooled because
// dashboards send many at a time.
type aggregateBuffer struct {
	chunks [][]byte
	reader query.Reader
}

// copy returns copies of the chunks, which are valid until the next call, and the final error.
func (m *aggregateBuffer) copy(chunks iter.Seq2[[]byte, error]) (_ [][]byte, failed error) {
	n := 0
	for c, err := range chunks {
		if failed = err; err != nil {
			continue
		}
		if n == len(m.chunks) {
			m.chunks = append(m.chunks, nil)
		}
		m.chunks[n] = append(m.chunks[n][:0], c...)
		n++
	}
	return m.chunks[:n], failed
}

var aggregateBuffers = sync.Pool{New: func() any { return new(aggregateBuffer) }}

// aggregateAll writes the groups of each request; see [wire.Separator]. It stops at the first
// failure, because the aggregator discards an incomplete response.
func (s *source) aggregateAll(ctx context.Context, out *wire.Writer, all []aggregate.Request) (known bool, failed error) {
	for i, q := range all {
		if i > 0 {
			failed = cmp.Or(failed, out.Group(nil))
		}
		if failed == nil {
			var found bool
			found, failed = s.aggregate(ctx, out, q)
			known = known || found
		}
	}
	return known, failed
}

// aggregate writes the aggregated groups of the node's series. It holds the selected
// chunks in encoded form, and decodes one series at a time.
func (s *source) aggregate(ctx context.Context, out *wire.Writer, q aggregate.Request) (known bool, failed error) {
	m := aggregateBuffers.Get().(*aggregateBuffer)
	defer aggregateBuffers.Put(m)
	req := q.Select(s.resolution)
	reply, failed := req.Fetch(req.Query, nil, func(q model.Query, _ func(int) bool) (query.Reply, error) {
		chunks, err := m.copy(s.read(ctx, out, q))
		return query.Reply{Node: s.node, Chunks: chunks}, err
	})
	result := query.Collect(&req, []query.Reply{reply}, coverage.Coverage{})
	result.Parts = withProgress(s, out, result.Parts)
	m.reader.Reset(req, result, aggregate.Columns(q.Metric))
	if err := aggregate.Node(&q, &m.reader, s.resolution, out.Group); err != nil {
		return true, err
	}
	if missing := result.Coverage.Missing; failed == nil && len(missing) > 0 {
		failed = errors.New(missing[0].Err)
	}
	s.reportSilence(ctx, out, req.Query)
	return len(reply.Chunks) > 0, failed
}

// sums writes the sum of each namespace.
func (s *source) sums(ctx context.Context, out *wire.Writer, q model.Query) (known bool, failed error) {
	var gone error
	known, failed = sum.Node(q, s.read(ctx, out, q), func(b []byte) { gone = cmp.Or(gone, out.Group(b)) })
	s.reportSilence(ctx, out, q)
	return known, cmp.Or(gone, failed)
}

// usage writes a usage summary for each container.
func (s *source) usage(ctx context.Context, out *wire.Writer, q model.Query) (known bool, failed error) {
	var gone error
	known, failed = usage.Node(q, s.read(ctx, out, q), func(b []byte) bool {
		gone = out.Group(b)
		return gone == nil
	})
	s.reportSilence(ctx, out, q)
	return known, cmp.Or(gone, failed)
}
