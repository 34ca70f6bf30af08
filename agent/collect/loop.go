package collect

import (
	"context"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/process/sleep"
)

// gatherFor is how long the readings of a loop wait for a slower one.
const gatherFor = 100 * time.Millisecond

// A schedule is the part of a [Spec] that decides when a source is read.
type schedule struct{ interval, phase time.Duration }

// A loop reads the sources of one schedule. It stores their batches together, so that these share a write to the
// disk and to each holder.
type loop struct {
	readers []*reader
	store   Store
}

func (l loop) run(ctx context.Context) {
	for sleep.For(ctx, l.readers[0].untilDue(time.Now())) {
		l.collect(ctx, time.Now())
	}
}

func (l loop) collect(ctx context.Context, at time.Time) {
	results := make(chan *labelled.Batch, len(l.readers))
	for _, r := range l.readers {
		go func() { results <- r.collect(ctx, at) }()
	}
	prompt := gather(results, len(l.readers))
	for _, batch := range prompt {
		appendTo(l.store, batch)
	}
	for range len(l.readers) - len(prompt) {
		appendTo(l.store, <-results)
	}
}

// gather returns the next result, and those that follow within [gatherFor], up to n in all.
func gather(results <-chan *labelled.Batch, n int) []*labelled.Batch {
	all := []*labelled.Batch{<-results}
	timeout := time.After(gatherFor)
	for len(all) < n {
		select {
		case batch := <-results:
			all = append(all, batch)
		case <-timeout:
			return all
		}
	}
	return all
}

// appendTo stores a batch, unless it is nil.
func appendTo(store Store, batch *labelled.Batch) {
	if batch != nil {
		store.Append(*batch)
	}
}
