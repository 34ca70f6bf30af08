package virtual

import (
	"context"
	"iter"
	"slices"
	"sync/atomic"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/chunk"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/sampler"
)

// A ring is one node's history. It implements [peer.Ring], and is safe for
// concurrent use.
type ring struct {
	cast  *cast
	node  int
	phase time.Duration
	// stage is who is there in the newest block, and what they are called.
	stage atomic.Pointer[stage]
	// added and removed limit the history, in Unix seconds. added is the start of a block. Either may be 0.
	added, removed atomic.Int64
}

// A stage is all who are there in one block: the node, then the pods.
type stage struct {
	block  int64
	host   []actor
	actors []actor
}

func newRing(c *cast, node int) *ring {
	return &ring{cast: c, node: node, phase: sampler.Phase(nodeName(node), c.cfg.Resolution)}
}

func (r *ring) seconds() int64 { return int64(r.cast.cfg.Resolution / time.Second) }

// now returns the present, or the time at which the node was removed.
func (r *ring) now() time.Time {
	if removed := r.removed.Load(); removed != 0 {
		return time.Unix(removed, 0)
	}
	return time.Now()
}

// newest is the newest slot that has been sampled, as an agent does.
func (r *ring) newest() int64 { return model.SlotOf(r.now().Add(-r.phase), r.cast.cfg.Resolution) }

// oldest is the first block that is kept: at least History, in whole blocks.
func (r *ring) oldest(newest int64) int64 {
	return max(r.added.Load(), model.BlockOf(newest-int64(r.cast.cfg.History/time.Second)))
}

// Periods implements [peer.Copy].
func (r *ring) Periods() period.Set {
	newest := r.newest()
	return period.Of(period.Period{From: r.oldest(newest), To: newest + r.seconds()})
}

// Resolution implements [peer.Copy].
func (r *ring) Resolution(context.Context) time.Duration { return r.cast.cfg.Resolution }

// namespaces returns the sorted namespaces of the pods.
func (r *ring) namespaces() (names []string) {
	for _, a := range r.present(model.BlockOf(r.newest())).actors {
		names = append(names, a.ref.Namespace)
	}
	return slices.Compact(names)
}

// index is a slot's in its block.
func (r *ring) index(slot int64) int { return int((slot - model.BlockOf(slot)) / r.seconds()) }

// present is who is there in the newest block.
func (r *ring) present(block int64) *stage {
	if s := r.stage.Load(); s != nil && s.block == block {
		return s
	}
	s := &stage{block: block, host: r.cast.host(r.node, block), actors: r.cast.scene(r.node, block, &model.Query{})}
	r.stage.Store(s)
	return s
}

// blocks yields the blocks that a query touches, and the last slot of each as
// an index.
func (r *ring) blocks(q *model.Query) iter.Seq2[int64, int] {
	return func(yield func(int64, int) bool) {
		newest := r.newest()
		from, to := max(q.From, r.oldest(newest)), min(q.To, newest)
		for block := model.BlockOf(from); from <= to && block <= to; block += model.BlockSeconds {
			last := min(newest, block+model.BlockSeconds-r.seconds())
			if !yield(block, r.index(last)) {
				return
			}
		}
	}
}

// Chunks implements [peer.Ring]: block by block, by namespace, name and UID.
func (r *ring) Chunks(ctx context.Context, q model.Query) iter.Seq2[[]byte, error] {
	if q.Volumes {
		return r.volumeChunks(&q)
	}
	return func(yield func([]byte, error) bool) {
		var buf []byte
		for block, index := range r.blocks(&q) {
			for _, a := range r.actors(block, &q) {
				if ctx.Err() != nil {
					yield(nil, ctx.Err())
					return
				}
				body := a.life.body(a.age, index)
				if len(body) == 0 || !wanted(&q, a.ref) {
					continue
				}
				buf = appendHeader(buf[:0], chunk.Header{Pod: a.ref, Block: block, Resolution: r.cast.cfg.Resolution})
				buf = append(buf, body...)
				if !yield(buf, nil) {
					return
				}
			}
		}
	}
}

// actors are those whom the query asks for in a block, and perhaps more.
func (r *ring) actors(block int64, q *model.Query) []actor {
	newest := block == model.BlockOf(r.newest())
	switch {
	case newest && q.Pods:
		return r.present(block).actors
	case newest:
		return r.present(block).host
	case q.Pods:
		return r.cast.scene(r.node, block, q)
	}
	return r.cast.host(r.node, block)
}

// Pods implements [peer.Ring].
func (r *ring) Pods(_ context.Context, q model.Query) ([]model.PodRef, error) {
	newest := r.newest()
	from, to := max(q.From, r.oldest(newest)), min(q.To, newest)
	if from > to {
		return nil, nil
	}
	return r.cast.pods(r.node, model.BlockOf(from), to, &q), nil
}

// Scrape implements [peer.Ring].
func (r *ring) Scrape(to int64) (slot int64, scrape model.Scrape, ok bool) {
	slot = min(r.newest(), to)
	block, index := model.BlockOf(slot), r.index(slot)
	s := r.present(block)
	scrape.Groups = make([]model.PodSamples, 0, len(s.host)+len(s.actors))
	for _, actors := range [][]actor{s.host, s.actors} {
		for _, a := range actors {
			samples, err := a.life.newest(a.age, index, block)
			if err != nil {
				return 0, model.Scrape{}, false
			}
			if samples != nil {
				scrape.Groups = append(scrape.Groups, model.PodSamples{Pod: a.ref, Samples: samples})
			}
		}
	}
	return slot, scrape, true
}

// Await implements [peer.Ring], as Late does: kubelets answer at once here.
func (*ring) Await(context.Context, int64) {}

// Late implements [peer.Ring].
func (*ring) Late(int64) bool { return false }

// HasSamples implements [peer.Ring].
func (r *ring) HasSamples(namespace, pod string) (bool, error) {
	newest := r.newest()
	q := model.Query{Pods: true, Namespace: namespace, Pod: pod}
	return len(r.cast.pods(r.node, r.oldest(newest), newest, &q)) > 0, nil
}
