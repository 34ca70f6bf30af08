package block

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
)

var (
	// ErrFormat means that a block has a format that this version does not read.
	ErrFormat = errors.New("the block has an unknown format")
	// ErrInvalid means that a block is damaged.
	ErrInvalid = errors.New("invalid block of series")
)

func invalid(why string) error { return fmt.Errorf("%w: %s", ErrInvalid, why) }

// A Block reads an encoded block, which it does not trust. It verifies each part that it reads. Errors other
// than those of its input wrap [ErrFormat] or [ErrInvalid].
type Block struct {
	// Meta is complete after the first call of Select.
	Meta
	in io.ReaderAt
}

// Open reads the head of a block of that size, in bytes.
func Open(in io.ReaderAt, size int64) (*Block, error) {
	b := &Block{in: in, Meta: Meta{size: size}}
	parts := partReader{in: in, size: size}
	first, err := parts.read(0, 1)
	if err != nil {
		return nil, err
	}
	if first[0] != format {
		return nil, fmt.Errorf("%w: %d, and this program reads %d", ErrFormat, first[0], format)
	}
	head, end, err := parts.part(1, maxHead)
	if err != nil {
		return nil, err
	}
	b.index = end
	if json.Unmarshal(head, &b.records) != nil || len(b.records) > maxSources {
		return nil, invalid("the head is not a short list of records")
	}
	for i := range b.records {
		r := &b.records[i]
		if !r.normalize() || slices.ContainsFunc(b.records[:i], func(o Record) bool { return o.Source == r.Source }) {
			return nil, invalid("a record is incomplete or repeated")
		}
	}
	return b, nil
}
