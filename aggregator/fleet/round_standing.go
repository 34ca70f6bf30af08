package fleet

import (
	"context"
	"sync"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet/batch"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
)

// sentOperations has the operations that rules have sent. It does not record their nodes: an agent that lacks one requests its
// text. The zero value is empty.
type sentOperations struct {
	once  sync.Once
	store *eval.Store
}

func (s *sentOperations) get() *eval.Store {
	s.once.Do(func() { s.store = eval.NewStore(eval.AggregatorsKeep) })
	return s.store
}

// encodeStanding lets the operations of a rule be sent by their IDs. The caller must call markSent after the run.
func (r *seriesRun) encodeStanding(ctx context.Context) (err error) {
	if !batch.Contains(ctx) || r.operations[0].sent.Join != nil {
		return nil
	}
	for _, o := range r.operations {
		o.standing, err = r.fleet.sentOperations.get().Encode(o.sent)
		if err != nil {
			return err
		}
	}
	return nil
}

func (r *seriesRun) markSent() {
	for _, o := range r.operations {
		if o.standing != nil {
			r.fleet.sentOperations.get().MarkSent(o.standing)
		}
	}
}
