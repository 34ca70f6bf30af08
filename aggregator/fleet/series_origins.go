package fleet

import (
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
)

// maxOrigins limits the origins of an operation to about 40 MiB. 150,000 pods that are replaced ten times a day stay below it.
const maxOrigins = 2 << 20

// origins finds those of [eval.Report.Origins] that several nodes have. The zero value has none.
type origins struct {
	// isShared has an element for each origin.
	isShared map[uint64]bool
	shared   []uint64
	tooMany  bool
}

// add adds the distinct origins of one node.
func (o *origins) add(hashes []uint64) {
	if len(hashes) >= eval.MaxOrigins || len(o.isShared)+len(hashes) > maxOrigins {
		o.tooMany = true
		return
	}
	if o.isShared == nil && len(hashes) > 0 {
		o.isShared = map[uint64]bool{}
	}
	for _, hash := range hashes {
		wasShared, isKnown := o.isShared[hash]
		o.isShared[hash] = isKnown
		if isKnown && !wasShared {
			o.shared = append(o.shared, hash)
		}
	}
}

// merge adds the origins of another operation with the same merger.
func (o *origins) merge(other *origins) {
	o.tooMany = o.tooMany || other.tooMany
	for hash, isShared := range other.isShared {
		o.add([]uint64{hash})
		if isShared {
			o.add([]uint64{hash})
		}
	}
}

func (o *origins) report(to *eval.Outcome) {
	to.Moved = o.tooMany || len(o.shared) > 0
	if !o.tooMany && len(o.shared) <= eval.MaxMoved {
		slices.Sort(o.shared)
		to.SharedOrigins = o.shared
	}
}
