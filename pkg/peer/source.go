package peer

import (
	"cmp"
	"context"
	"errors"
	"iter"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query/columnar"
	"github.com/rollcall-metrics/rollcall/pkg/report/sum"
	"github.com/rollcall-metrics/rollcall/pkg/wire"
)

// A source runs the operations of one request on the history of one node.
type source struct {
	node           string
	history        History // nil if the agent has no copy of the node
	resolution     time.Duration
	periods        period.Set
	hasPeriods     bool
	kubeletFailure KubeletFailure
	gaps           *gaps                   // nil if gaps are not reported
	expired        int64                   // gaps that ended before this time are dropped; Unix seconds
	now            int64                   // the node's time in Unix seconds, or a later one if that is unknown
	queue          *queue                  // nil if the operation need not wait for its turn
	stop           context.CancelCauseFunc // ends the context of the running operation
}

// listed returns the periods for the response's header.
func (s *source) listed() *wire.Periods {
	if !s.hasPeriods {
		return nil
	}
	return wire.NewPeriods(s.periods)
}

// run calls operation when it has its turn. It ends the operation's context if memory runs short.
func (s *source) run(ctx context.Context, out *wire.Writer, operation func(context.Context) (bool, error)) (known bool, failed error) {
	if s.history == nil {
		return false, errNoCopy
	}
	if s.queue == nil {
		return operation(ctx)
	}
	leave, err := s.queue.enter(ctx, out)
	if err != nil {
		return false, err
	}
	defer leave()
	ctx, s.stop = context.WithCancelCause(ctx)
	defer s.stop(nil)
	known, failed = operation(ctx)
	return known, cmp.Or(context.Cause(ctx), failed)
}

// read yields the chunks that match q. It reports progress before each one, because a timer would also
// report it while the disk hangs.
func (s *source) read(ctx context.Context, out *wire.Writer, q model.Query) iter.Seq2[[]byte, error] {
	return func(yield func([]byte, error) bool) {
		for c, err := range s.history.Chunks(ctx, q) {
			if stopped := s.progress(ctx, out); stopped != nil {
				yield(nil, stopped)
				return
			}
			if !yield(c, err) {
				return
			}
		}
	}
}

// progress reports one step of an operation. It returns an error if the operation must stop.
func (s *source) progress(ctx context.Context, out *wire.Writer) error {
	out.Progress()
	if err := s.queue.step(); err != nil {
		s.stop(err)
	}
	return context.Cause(ctx)
}

// reportSampleGaps records which slots of q have no samples.
func (s *source) reportSampleGaps(ctx context.Context, out *wire.Writer, q model.Query) {
	out.Silent(s.kubeletFailure.Until(q.To))
	if s.gaps != nil {
		read := func(own model.Query) iter.Seq2[[]byte, error] { return s.read(ctx, out, own) }
		s.gaps.update(read, s.periods, s.expired, q.To, s.now)
		for _, gap := range s.gaps.within(q.From, q.To) {
			out.Gap(gap.From, gap.To)
		}
	}
}

// chunks serves [wire.ChunksPath].
func (s *source) chunks(ctx context.Context, out *wire.Writer, q model.Query) (known bool, failed error) {
	known, failed = s.writeChunks(ctx, out, q)
	if errors.Is(failed, wire.ErrBroken) {
		return known, failed
	}
	s.reportSampleGaps(ctx, out, q)
	if !known && q.Namespace != "" && failed == nil {
		return s.history.HasSamples(q.Namespace, q.Pod)
	}
	return known, failed
}

// writeChunks writes exactly the data that a query selects. A damaged chunk does not prevent
// the others from being written.
func (s *source) writeChunks(ctx context.Context, out *wire.Writer, q model.Query) (known bool, failed error) {
	n := columnar.NewPushdown(q, out)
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
	return known, failed
}

// sums writes the sum of each namespace.
func (s *source) sums(ctx context.Context, out *wire.Writer, q model.Query) (known bool, failed error) {
	var gone error
	known, failed = sum.Node(q, s.read(ctx, out, q), func(b []byte) { gone = cmp.Or(gone, out.Group(b)) })
	s.reportSampleGaps(ctx, out, q)
	return known, cmp.Or(gone, failed)
}
