package sampler

import (
	"context"
	"iter"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/chunk"
	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// A History returns the chunks of past slots. *ring.Ring implements it.
type History interface {
	Chunks(ctx context.Context, q model.Query) iter.Seq2[[]byte, error]
}

// Recall returns the newest slot between from and to (Unix seconds), or 0 if there is none, and its
// samples sorted by PodRef. It restores the values that are not stored because they derive from
// earlier samples.
//
// If chunks are unreadable, it returns the remaining samples and the first error.
func Recall(ctx context.Context, h History, from, to int64) (slot int64, groups []model.PodSamples, failed error) {
	r := recaller{from: from, to: to, last: RateWindow{}}
	for _, pods := range []bool{false, true} {
		for b, err := range h.Chunks(ctx, model.Query{Pods: pods, From: from - int64(staleAfter/time.Second), To: to}) {
			if err == nil {
				err = r.read(b)
			}
			if err != nil && failed == nil {
				failed = err
			}
		}
	}
	return r.slot, r.sorted(), failed
}

// A recaller collects the samples of the newest slot.
type recaller struct {
	from, to int64
	slot     int64 // 0 until one is found
	groups   []model.PodSamples
	last     RateWindow
	decoder  chunk.Decoder
}

// read reads one chunk.
func (r *recaller) read(b []byte) error {
	c, err := chunk.Parse(b)
	if err != nil {
		return err
	}
	g := model.PodSamples{Pod: c.Pod}
	for r.decoder.Reset(c); r.decoder.Next(); {
		row := r.decoder.Row()
		if row.Slot > r.to {
			continue
		}
		s := row.Sample
		r.last.See(c.Pod, &s)
		if row.Slot < max(r.slot, r.from) {
			continue
		}
		if row.Slot > r.slot {
			r.slot, r.groups, g.Samples = row.Slot, nil, nil
		}
		g.Samples = append(g.Samples, s)
	}
	if len(g.Samples) > 0 {
		r.groups = append(r.groups, g)
	}
	return r.decoder.Err()
}

// sorted returns the groups sorted by PodRef. After the clock was set back, two chunks can cover
// the same time. The pod's later group then wins.
func (r *recaller) sorted() []model.PodSamples {
	slices.Reverse(r.groups)
	slices.SortStableFunc(r.groups, func(a, b model.PodSamples) int { return a.Pod.Compare(b.Pod) })
	return slices.CompactFunc(r.groups, func(a, b model.PodSamples) bool { return a.Pod == b.Pod })
}
