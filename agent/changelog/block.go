package changelog

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query/states"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

const (
	// Kind is the kind of a block's file.
	Kind = "states"
	// format is the version of a block. A block is two lines of JSON, compressed with gzip: a head, and
	// a [state.Log] without its watched periods. The file's frame has the checksum.
	format = 1

	// maxText limits a block before compression, in bytes. It has room for the largest update on top of
	// an open block.
	maxText = states.MaxBody + states.MaxBody/4
	// maxValues limits the JSON objects in a block, because three bytes of JSON can become a struct.
	// Those of a real log take over 40 bytes each.
	maxValues = maxText / 40
)

var errTooLarge = fmt.Errorf("a block of the change log exceeds %d MiB or %d values", maxText>>20, maxValues)

// A head is the first line of a block.
type head struct {
	Format  int        `json:"format"`
	Watched period.Set `json:"watched"`
}

func checkSize(text []byte) error {
	if len(text) > maxText || bytes.Count(text, []byte("{")) > maxValues {
		return errTooLarge
	}
	return nil
}

func encode(l state.Log) ([]byte, error) {
	var text, payload bytes.Buffer
	h, lines := head{Format: format, Watched: l.Watched}, json.NewEncoder(&text)
	l.Watched = nil
	if err := errors.Join(lines.Encode(h), lines.Encode(l), checkSize(text.Bytes())); err != nil {
		return nil, err
	}
	z := gzip.NewWriter(&payload)
	_, err := z.Write(text.Bytes())
	err = errors.Join(err, z.Close())
	return payload.Bytes(), err
}

// decodeHead returns the head of a block, and a reader of its second line. It does not trust the input.
func decodeHead(payload []byte) (h head, rest io.Reader, err error) {
	z, err := gzip.NewReader(bytes.NewReader(payload))
	if err != nil {
		return h, nil, err
	}
	lines := bufio.NewReader(io.LimitReader(z, maxText+1))
	line, err := lines.ReadBytes('\n')
	if err = errors.Join(err, checkSize(line)); err == nil {
		err = json.Unmarshal(line, &h)
	}
	if err == nil && h.Format != format {
		err = fmt.Errorf("the block has format %d, and this program reads %d", h.Format, format)
	}
	return h, lines, err
}

// decode returns the log in a block. It does not trust the input.
func decode(payload []byte) (l state.Log, err error) {
	h, rest, err := decodeHead(payload)
	if err != nil {
		return l, err
	}
	text, err := io.ReadAll(rest)
	if err = errors.Join(err, checkSize(text)); err == nil {
		err = json.Unmarshal(text, &l)
	}
	if l.Watched = h.Watched; err == nil {
		err = l.Validate()
	}
	return l, err
}
