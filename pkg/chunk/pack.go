package chunk

import "iter"

// PackSize limits the chunks of a [Pack]. A query of one pod reads the columns of all, and each further pack costs a
// query of the node some seeks.
const PackSize = 32

// A Pack holds several chunks by column. Its parts are stored separately, and read by a [PackReader].
type Pack struct {
	Directory []byte
	// Columns is nil for those that no chunk has.
	Columns [NumColumns][]byte
}

// A PackReader assembles chunks from the directory and some columns of a [Pack]. It copies its input, does not trust it, and
// reuses its memory. Errors wrap [ErrCorrupt].
type PackReader struct {
	n int
	// chunks is empty for those that are not selected.
	chunks [PackSize][]byte
	// entities is a buffer for one chunk.
	entities []packedEntity
}

// Open begins the chunks for which selects returns true. It returns the columns of the pack, or none if it has
// selected no chunk.
func (r *PackReader) Open(directory []byte, selects func(Names) bool) (columns ColumnSet, _ error) {
	in := input{all: directory}
	has := ColumnSet(in.uvarint())
	for r.n = 0; in.more(); r.n++ {
		head := in.string()
		names, err := NamesOf(head)
		if err != nil || !IsByColumn(head) || r.n == PackSize {
			return 0, corrupt("directory of a pack")
		}
		r.chunks[r.n] = r.chunks[r.n][:0]
		if selects(names) {
			r.chunks[r.n] = append(r.chunks[r.n], head...)
			columns = has
		}
	}
	if r.n == 0 {
		return 0, corrupt("pack without chunks")
	}
	return columns, nil
}

// Add adds a column of the pack to the chunks. The IDs must ascend.
func (r *PackReader) Add(id ColumnID, columns []byte) error {
	in := input{all: columns}
	for i, c := range r.chunks[:r.n] {
		if column := in.string(); len(c) > 0 && len(column) > 0 {
			r.chunks[i] = appendString(append(c, byte(id)), column)
		}
	}
	if in.failed || in.more() {
		return corrupt("column %d of a pack", id)
	}
	return nil
}

// Chunks yields the selected chunks, whose headers are valid. The next call of Open overwrites them.
func (r *PackReader) Chunks() iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		for _, c := range r.chunks[:r.n] {
			if len(c) > 0 && !yield(c) {
				return
			}
		}
	}
}
