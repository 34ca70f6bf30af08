package columnar

import (
	"errors"
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/chunk"
	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// A filter removes unselected rows and metrics from chunks.
type filter struct {
	selection *selection
	decoder   chunk.Decoder
	builder   chunk.Builder
	samples   []model.Sample
	coded     []byte
}

// narrow returns the selected part of a chunk, or nil if it is empty. After a
// decoding error it also returns the rows before the error. The bytes are valid
// until the next call.
func (f *filter) narrow(c chunk.Chunk) ([]byte, error) {
	rows, own, err := f.copy(c, f.selection.NoOwn)
	if rows == 0 && own {
		rows, _, err = f.copy(c, false)
	}
	if rows == 0 {
		return nil, err
	}
	f.coded = f.builder.AppendChunk(f.coded[:0])
	return f.coded, err
}

// copy adds the selected rows of a chunk to the builder. It returns their
// number, and whether it omitted rows of the pod itself.
func (f *filter) copy(c chunk.Chunk, noOwn bool) (rows int, own bool, err error) {
	f.builder.Reset(c.Header)
	f.samples = f.samples[:0]
	slot := int64(0)
	for f.decoder.Reset(c); f.decoder.Next(); {
		row := f.decoder.Row()
		if !f.selection.matches(&c, row) {
			continue
		}
		if noOwn && row.Name == "" {
			own = true
			continue
		}
		if row.Slot != slot {
			if err := f.append(slot); err != nil {
				return rows, own, err
			}
			slot = row.Slot
		}
		f.samples = append(f.samples, row.Sample)
		f.samples[len(f.samples)-1].Keep(f.selection.Metrics)
		rows++
	}
	return rows, own, errors.Join(f.decoder.Err(), f.append(slot))
}

// append adds the gathered samples of one slot.
func (f *filter) append(slot int64) error {
	if len(f.samples) == 0 {
		return nil
	}
	if f.selection.Sum {
		f.omitOwn()
	}
	err := f.builder.Append(slot, f.samples)
	f.samples = f.samples[:0]
	return err
}

// omitOwn removes the pod's own sample from the gathered ones, unless the sum
// needs one of its values.
func (f *filter) omitOwn() {
	var ofContainers uint32
	for i := range f.samples {
		if f.samples[i].Name != "" {
			ofContainers |= f.samples[i].Present()
		}
	}
	f.samples = slices.DeleteFunc(f.samples, func(s model.Sample) bool { return s.Name == "" && s.Present()&^ofContainers == 0 })
}
