package peer

import (
	"context"
	"errors"
	"net/http"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/wire"
)

const (
	// These limit the operations that run at once. The agent uses one processor, so more would take more
	// memory and finish no sooner. Each length has a queue, so that long operations do not delay shorter ones.
	shortTurns, mediumTurns, longTurns = 3, 2, 1
	// An operation is stopped when the live heap exceeds this share of GOMEMLIMIT. The rest is for
	// sampling, and for garbage.
	shortHeapShare, mediumHeapShare, longHeapShare = 0.75, 0.68, 0.6
	// allocatedShare is the share of GOMEMLIMIT at which an operation waits for a garbage collection.
	allocatedShare = 0.85
	// heapCheckEvery is the number of steps between two checks of the heap.
	heapCheckEvery = 16
	// queuePoll is the interval at which a waiting operation checks whether a progress frame is due.
	queuePoll = 100 * time.Millisecond
	// writeTimeout limits each write of an operation that takes turns, so that an aggregator that has
	// stopped reading does not keep the others waiting.
	writeTimeout = 5 * time.Second
)

var errMemory = errors.New("the query needs more memory than the agent has; select fewer pods, steps or days, or raise the agent's memory limit")

// A queue lets the operations on history take turns. Requests for the newest values never wait in one.
type queue struct {
	turns     chan struct{} // has an element for each running operation
	steps     atomic.Uint64 // counts the progress of running operations
	heapShare float64       // 0 if the heap is not checked
}

// queueFor returns the queue for an operation on a period of a source.
func (p *server) queueFor(s *source, needed period.Period) *queue {
	stored := period.Period{To: time.Now().Unix()}
	if s.hasPeriods {
		stored = s.periods.Bounds()
	}
	read := period.Period{From: max(needed.From, stored.From), To: min(needed.To, stored.To)}
	switch wire.LengthOf(read) {
	case wire.Long:
		return &p.long
	case wire.Medium:
		return &p.medium
	default:
		return &p.short
	}
}

func periodOfQuery(q model.Query) period.Period { return period.Period{From: q.From, To: q.To} }

// enter waits until an operation may run. Meanwhile it reports progress, but only while the running
// operations make some, so that the aggregator still notices a hanging disk.
//
// The turn ends with ctx, or when leave is called. An operation that hangs on the disk thus does not keep
// others from reading the blocks in memory.
func (q *queue) enter(ctx context.Context, out *wire.Writer) (leave func(), _ error) {
	select {
	case q.turns <- struct{}{}:
	default:
		if err := q.wait(ctx, out); err != nil {
			return nil, err
		}
	}
	end := sync.OnceFunc(func() {
		q.steps.Add(1)
		<-q.turns
	})
	stop := context.AfterFunc(ctx, end)
	return func() {
		stop()
		end()
	}, nil
}

// wait takes a turn, in the order of arrival. All agents then run the queries to the fleet in the same order.
func (q *queue) wait(ctx context.Context, out *wire.Writer) error {
	entered := make(chan error, 1)
	go func() { // A select that is repeated would lose its place.
		select {
		case q.turns <- struct{}{}:
			entered <- nil
		case <-ctx.Done():
			entered <- ctx.Err()
		}
	}()
	poll := time.NewTicker(queuePoll)
	defer poll.Stop()
	for seen := q.steps.Load(); ; {
		select {
		case err := <-entered:
			return err
		case <-poll.C:
			if steps := q.steps.Load(); steps != seen {
				seen = steps
				out.Progress()
			}
		}
	}
}

// step records the progress of a running operation. It returns errMemory if the operation must stop.
func (q *queue) step() error {
	if q.steps.Add(1)%heapCheckEvery != 0 {
		return nil
	}
	return q.checkHeap()
}

// checkHeap returns errMemory if a running operation must stop.
func (q *queue) checkHeap() error {
	if q.heapShare == 0 {
		return nil
	}
	limit := float64(debug.SetMemoryLimit(-1))
	// The live heap is that of the last collection. It lags while a collection is slow, and may include
	// operations that have ended.
	if heapMetric(liveHeap) <= q.heapShare*limit && heapMetric(allocatedHeap) <= allocatedShare*limit {
		return nil
	}
	runtime.GC()
	if heapMetric(liveHeap) <= q.heapShare*limit {
		return nil
	}
	return errMemory
}

// The runtime's metrics for the heap, in bytes. The allocated heap includes garbage.
const liveHeap, allocatedHeap = "/gc/heap/live:bytes", "/memory/classes/heap/objects:bytes"

func heapMetric(name string) float64 {
	sample := []metrics.Sample{{Name: name}}
	metrics.Read(sample)
	return float64(sample[0].Value.Uint64())
}

// An impatient response fails if a write takes longer than writeTimeout.
type impatient struct{ http.ResponseWriter }

func (w impatient) Write(b []byte) (int, error) {
	// Without support for deadlines, the server's own timeout applies.
	_ = http.NewResponseController(w.ResponseWriter).SetWriteDeadline(time.Now().Add(writeTimeout))
	return w.ResponseWriter.Write(b)
}

// Flush implements [http.Flusher]. The next write reports any error.
func (w impatient) Flush() { _ = http.NewResponseController(w.ResponseWriter).Flush() }
