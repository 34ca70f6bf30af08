package columnar

import (
	"fmt"

	"github.com/rollcall-metrics/rollcall/pkg/chunk"
	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// Binned iterates over the steps of a downsampled chunk, as a [chunk.Decoder]
// iterates over slots. It does not panic on any input.
type Binned struct {
	values, weights chunk.Decoder
	weighted        bool
	none            model.Values
	err             error
}

// Reset positions d before the first step in values. weights is the encoded
// chunk of their weights, or empty.
func (d *Binned) Reset(values chunk.Chunk, weights []byte) {
	d.values.Reset(values)
	d.weighted, d.err = len(weights) > 0, nil
	if d.weighted {
		var w chunk.Chunk
		w, d.err = chunk.ParseLike(weights, values.Pod)
		d.weights.Reset(w)
	}
}

// Next advances to the next row. It returns false at the end or after an error.
func (d *Binned) Next() bool {
	if d.err != nil {
		return false
	}
	more := d.values.Next()
	d.err = d.values.Err()
	if d.err != nil || !d.weighted {
		return more && d.err == nil
	}
	moreWeights := d.weights.Next()
	d.err = d.weights.Err()
	if d.err == nil && moreWeights != more {
		d.err = fmt.Errorf("%w: steps and weights of different length", chunk.ErrCorrupt)
	}
	if d.err != nil || !more {
		return false
	}
	if v, w := d.values.Row(), d.weights.Row(); v.Slot != w.Slot || v.Name != w.Name || v.Start != w.Start {
		d.err = fmt.Errorf("%w: a weight of %q at %d for %q at %d", chunk.ErrCorrupt, w.Name, w.Slot, v.Name, v.Slot)
		return false
	}
	return true
}

// Row returns the current row and the weights of its values. The row's slot is
// the start of a step. Both are valid until the next call to Next or Reset.
func (d *Binned) Row() (*chunk.Row, *model.Values) {
	if !d.weighted {
		return d.values.Row(), &d.none
	}
	return d.values.Row(), &d.weights.Row().Values
}

// Err returns the error that stopped the iteration, if any. It wraps
// [chunk.ErrCorrupt].
func (d *Binned) Err() error { return d.err }
