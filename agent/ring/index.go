package ring

import (
	"bytes"
	"slices"
	"unique"

	"github.com/rollcall-metrics/rollcall/pkg/chunk"
	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// A blockIndex lets queries skip entries of a block in the store. It exists only in memory, and takes about 250 bytes on a
// full node. It is derived from the entries when they are written or verified, and is immutable.
//
// A block with an invalid or lost entry has no index, so that queries read the block and report its damage.
type blockIndex struct {
	// slots is the node's chunk with only the times of measurement. It is nil if the block has no chunk of the node.
	slots []byte
	packs []indexedPack
	// hasNamesakes is set if the packs have several pods with the same namespace and name.
	hasNamesakes bool
}

// An indexedPack has the lowest and the highest namespace of a pack.
type indexedPack struct {
	number      uint16
	first, last unique.Handle[string]
}

// needsOnlySlots reports whether [blockIndex.slots] has all that a query selects, as for a timeline.
func needsOnlySlots(q *model.Query) bool {
	return !q.Pods && q.Metrics == model.MetricsOf(model.Measured)
}

// mayHave reports whether the pack may have a pod of some namespaces, which must be sorted.
func (p *indexedPack) mayHave(namespaces []string) bool {
	i, _ := slices.BinarySearch(namespaces, p.first.Value())
	return i < len(namespaces) && namespaces[i] <= p.last.Value()
}

// An indexer builds the indexes of blocks, and reuses its memory. The zero value is ready to use.
type indexer struct {
	// indexes is keyed by sequence number. The index of a block with an invalid entry is nil.
	indexes map[uint64]*blockIndex

	converter chunk.Converter
	reader    chunk.PackReader
	// lastPod has the namespace and the name of the previous pod in the current block.
	lastPod chunk.Names
}

// add adds an entry to the index of its block. It does not retain the entry. The entries of a block must be added in order.
func (x *indexer) add(seq uint64, e entry) {
	index, isKnown := x.indexes[seq]
	if !isKnown {
		index = new(blockIndex)
		if x.indexes == nil {
			x.indexes = map[uint64]*blockIndex{}
		}
		x.indexes[seq] = index
		x.setLastPod(chunk.Names{})
	}
	if index == nil {
		return
	}
	isValid := true
	switch {
	case bytes.HasPrefix(e.name(), []byte(nodePrefix)):
		isValid = x.addNode(index, e)
	case bytes.HasPrefix(e.name(), []byte(directoryPrefix)):
		isValid = x.addDirectory(index, e)
	}
	if !isValid {
		x.indexes[seq] = nil
	}
}

// addNode sets the slots of an index, and reports whether the entry is the only chunk of the node, and valid.
func (x *indexer) addNode(index *blockIndex, e entry) bool {
	c, err := chunk.Parse(e.value)
	if err != nil || index.slots != nil {
		return false
	}
	index.slots, err = x.converter.Column(c, model.Measured)
	return err == nil
}

// addDirectory adds a pack to an index, and reports whether its directory is valid.
func (x *indexer) addDirectory(index *blockIndex, e entry) bool {
	var namespaces [][]byte
	_, err := x.reader.Open(e.value, func(n chunk.Names) bool {
		namespaces = append(namespaces, n.Namespace)
		if bytes.Equal(n.Namespace, x.lastPod.Namespace) && bytes.Equal(n.Name, x.lastPod.Name) {
			index.hasNamesakes = true
		}
		x.setLastPod(n)
		return false
	})
	number, _, isPack := parsePackName(e.name())
	if err != nil || !isPack {
		return false
	}
	index.packs = append(index.packs, indexedPack{
		number: number,
		first:  unique.Make(string(slices.MinFunc(namespaces, bytes.Compare))),
		last:   unique.Make(string(slices.MaxFunc(namespaces, bytes.Compare))),
	})
	return true
}

// setLastPod copies the names of a pod.
func (x *indexer) setLastPod(n chunk.Names) {
	x.lastPod.Namespace = append(x.lastPod.Namespace[:0], n.Namespace...)
	x.lastPod.Name = append(x.lastPod.Name[:0], n.Name...)
}

// attach sets the index of a block whose entries have all been added.
func (x *indexer) attach(info *BlockInfo) {
	if info.Lost == 0 {
		info.index = x.indexes[info.Seq]
	}
}
