package remotewrite

import (
	"context"
	"errors"
	"iter"
	"testing"

	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// failedDisk is a history whose slots before readableFrom cannot be read.
type failedDisk struct {
	History
	readableFrom int64
}

func (h failedDisk) Chunks(ctx context.Context, q model.Query) iter.Seq2[[]byte, error] {
	if q.From < h.readableFrom {
		return func(yield func([]byte, error) bool) { yield(nil, errors.New("disk failed")) }
	}
	return h.History.Chunks(ctx, q)
}

func TestUnreadableHistoryDoesNotDelayNewSamples(t *testing.T) {
	n := newBenched(t, 2)
	n.sample(2)
	n.send()
	n.feed.history = failedDisk{n.ring, n.sender.progress().SentUntil.Unix() + 1}
	before := n.sender.progress().Written
	n.sample(1)
	n.send()
	if n.sender.progress().Written == before {
		t.Error("the new slot was not sent")
	}
}
