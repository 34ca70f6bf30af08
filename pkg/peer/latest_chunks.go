package peer

import (
	"bytes"
	"iter"
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/chunk"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/wire"
)

// writeScrape writes the sorted groups of a slot: as patches if the ring has the requested base, and otherwise as chunks. It
// reports whether there were any. requested may be nil.
func (p *server) writeScrape(out *wire.Writer, slot int64, groups []model.PodSamples, requested *wire.Base) (known bool, _ error) {
	base, pods := p.findBase(requested)
	if base == nil {
		for _, coded := range p.chunksOf(slot, groups) {
			if err := out.Chunk(coded); err != nil {
				return known, err
			}
			known = true
		}
		return known, nil
	}
	patches := []byte{wire.PatchesGroup}
	for pod, coded := range p.chunksOf(slot, groups) {
		index, found := slices.BinarySearchFunc(pods, pod, model.PodRef.Compare)
		if !found {
			index = -1
		}
		patches = base.AppendPatch(patches, index, coded)
		known = true
	}
	return known, out.Group(patches)
}

// findBase returns a requested base with its chunks, and the pod of each. It returns nil unless the ring has the same scrape in memory.
func (p *server) findBase(requested *wire.Base) (_ *wire.Base, pods []model.PodRef) {
	if requested == nil {
		return nil, nil
	}
	slot, scrape, ok := p.ring.Scrape(requested.Slot)
	if !ok || slot != requested.Slot {
		return nil, nil
	}
	var chunks [][]byte
	for pod, coded := range p.chunksOf(slot, sorted(scrape.Groups)) {
		pods = append(pods, pod)
		chunks = append(chunks, bytes.Clone(coded))
	}
	base := wire.NewBase(slot, chunks)
	if base.Checksum != requested.Checksum {
		return nil, nil
	}
	return base, pods
}

// chunksOf yields the chunk of each valid group. The bytes are valid until the next iteration.
func (p *server) chunksOf(slot int64, groups []model.PodSamples) iter.Seq2[model.PodRef, []byte] {
	return func(yield func(model.PodRef, []byte) bool) {
		b := chunk.Builder{Without: model.Extended}
		var coded []byte
		for i := range groups {
			if !Build(&b, slot, p.cfg.Resolution, &groups[i]) {
				continue
			}
			coded = b.AppendChunk(coded[:0])
			if !yield(groups[i].Pod, coded) {
				return
			}
		}
	}
}

// sorted returns the groups in the order of their pods. It does not modify the slice.
func sorted(groups []model.PodSamples) []model.PodSamples {
	if slices.IsSortedFunc(groups, compareGroups) {
		return groups
	}
	return slices.SortedFunc(slices.Values(groups), compareGroups)
}
