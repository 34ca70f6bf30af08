package virtual

import (
	"fmt"
	"iter"
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/chunk"
	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// claim returns the name of the persistent volume claim of a place, or "". The claim outlives the pods there.
func (c *cast) claim(p *part) string {
	if int(mix(p.work.dice^uint64(p.replica))%100) >= c.cfg.VolumePercent {
		return ""
	}
	return fmt.Sprintf("data-%s-%d", p.work.name, p.replica)
}

// claims returns the sorted claims of a node that a query selects.
func (c *cast) claims(node int, q *model.Query) (all []model.PodRef) {
	for i := range c.parts[node] {
		p := &c.parts[node][i]
		ref := model.PodRef{Namespace: p.work.namespace, Name: c.claim(p)}
		if ref.Name != "" && wanted(q, ref) {
			all = append(all, ref)
		}
	}
	slices.SortFunc(all, model.PodRef.Compare)
	return all
}

// volumeChunks yields the chunks of the node's volumes. Their values are constant, and raise no alert.
func (r *ring) volumeChunks(q *model.Query) iter.Seq2[[]byte, error] {
	return func(yield func([]byte, error) bool) {
		claims := r.cast.claims(r.node, q)
		var b chunk.Builder
		for block, last := range r.blocks(q) {
			for _, claim := range claims {
				b.Reset(chunk.Header{Pod: claim, Block: block, Resolution: r.cast.cfg.Resolution})
				var err error
				for index := 0; index <= last && err == nil; index += fullEvery {
					slot := block + int64(index)*r.seconds()
					err = b.Append(slot, []model.Sample{volumeSample(claim, slot)})
				}
				if !yield(b.AppendChunk(nil), err) {
					return
				}
			}
		}
	}
}

// volumeSample returns the sample of a volume of 10 GiB that is 10 to 50 % full.
func volumeSample(claim model.PodRef, slot int64) (s model.Sample) {
	const capacity, inodes = 10 << 30, 655_360
	percent := 10 + hash(claim.Name)%41
	s.Set(model.Measured, uint64(slot))
	s.Set(model.FSCapacity, capacity)
	s.Set(model.FSUsed, capacity/100*percent)
	s.Set(model.FSAvailable, capacity/100*(100-percent))
	s.Set(model.FSInodes, inodes)
	s.Set(model.FSInodesUsed, inodes/100*percent)
	s.Set(model.FSInodesFree, inodes/100*(100-percent))
	return s
}
