package changelog

import (
	"bufio"
	"bytes"
	"cmp"
	"compress/gzip"
	"encoding/json"
	"errors"
	"fmt"
	"hash/maphash"
	"io"
	"math"
	"reflect"
	"slices"

	"github.com/klauspost/compress/snappy"

	"github.com/rollcall-metrics/rollcall/agent/filestore"
	"github.com/rollcall-metrics/rollcall/pkg/copies"
	"github.com/rollcall-metrics/rollcall/pkg/peer/states"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

const (
	// Kind is the kind of a block's file.
	Kind = string(copies.States)
	// format is the version of a block. A block is lines of JSON, compressed with gzip. The file's frame
	// has the checksum.
	//
	//	block   = head history… event…
	//	history = title version…
	//
	// A version is a [state.Version], and an event a [state.Event]. Decoding JSON is most of a query's
	// work, and lines can be skipped without it.
	format = 1
	// entryMark is the first byte of an entry of an open block. The rest is the text of a block, compressed
	// with Snappy, because a gzip writer takes a megabyte. The block is the union of its entries.
	entryMark = 1

	// maxText limits a block before compression, in bytes. It has room for the largest update on top of
	// an open block.
	maxText = states.MaxBody + states.MaxBody/4
	// maxValues limits the JSON objects in a block, because three bytes of JSON can become a struct.
	maxValues = maxText / 40
)

var errTooLarge = fmt.Errorf("a block of the change log exceeds %d MiB or %d values", maxText>>20, maxValues)

// A head is the first line of a block.
type head struct {
	Format    int        `json:"format"`
	Watched   period.Set `json:"watched"`
	Histories int        `json:"histories"`
	Events    int        `json:"events"`
}

// A title is the first line of a history.
type title struct {
	state.Ref
	Versions int `json:"versions"`
}

// A size counts the text of a block.
type size struct{ bytes, values int }

func (s *size) add(text []byte) error {
	s.bytes, s.values = s.bytes+len(text), s.values+bytes.Count(text, []byte("{"))
	if s.bytes > maxText || s.values > maxValues {
		return errTooLarge
	}
	return nil
}

// encodeText returns a block before compression.
func encodeText(l state.Log) ([]byte, error) {
	var text bytes.Buffer
	out := json.NewEncoder(&text)
	err := out.Encode(head{Format: format, Watched: l.Watched, Histories: len(l.Histories), Events: len(l.Events)})
	for _, h := range l.Histories {
		err = cmp.Or(err, out.Encode(title{h.Ref, len(h.Versions)}))
		for _, v := range h.Versions {
			err = cmp.Or(err, out.Encode(v))
		}
	}
	for _, e := range l.Events {
		err = cmp.Or(err, out.Encode(e))
	}
	return text.Bytes(), cmp.Or(err, new(size).add(text.Bytes()))
}

// encode returns a closed block.
func encode(l state.Log) ([]byte, error) {
	text, err := encodeText(l)
	if err != nil {
		return nil, err
	}
	var payload bytes.Buffer
	z := gzip.NewWriter(&payload)
	_, err = z.Write(text)
	err = errors.Join(err, z.Close())
	return payload.Bytes(), err
}

// encodeEntry returns an entry of an open block.
func encodeEntry(l state.Log) ([]byte, error) {
	text, err := encodeText(l)
	if err != nil {
		return nil, err
	}
	return append([]byte{entryMark}, snappy.Encode(nil, text)...), nil
}

// Seal is the [filestore.Sealer] of change logs.
func Seal(id filestore.ID, entries [][]byte) ([]byte, error) {
	d := newDecoder(&state.Filter{Kinds: kinds()})
	l, err := d.decodeAll(id, entries)
	if err != nil {
		return nil, err
	}
	return encode(l)
}

// decompress returns the text of a closed block or an entry.
func decompress(payload []byte) (io.Reader, error) {
	compressed, isEntry := bytes.CutPrefix(payload, []byte{entryMark})
	if !isEntry {
		return gzip.NewReader(bytes.NewReader(payload))
	}
	if n, err := snappy.DecodedLen(compressed); err != nil || n > maxText {
		return nil, cmp.Or(err, errTooLarge)
	}
	text, err := snappy.Decode(nil, compressed)
	return bytes.NewReader(text), err
}

// lines reads a block, which it does not trust. After an error, its methods do nothing.
type lines struct {
	scanner *bufio.Scanner
	size    size
	err     error
}

// openBlock returns the head of a block or an entry, and the lines after it. before counts the earlier entries.
func openBlock(payload []byte, before size) (h head, in *lines) {
	z, err := decompress(payload)
	if err != nil {
		return h, &lines{err: err}
	}
	in = &lines{scanner: bufio.NewScanner(io.LimitReader(z, maxText)), size: before}
	in.scanner.Buffer(nil, maxText)
	h = parse[head](in, in.next())
	if in.err == nil && h.Format != format {
		in.err = fmt.Errorf("the block has format %d, and this program reads %d", h.Format, format)
	}
	return h, in
}

// next returns the next line, which is valid until the next call.
func (in *lines) next() []byte {
	if in.err != nil {
		return nil
	}
	if !in.scanner.Scan() {
		in.err = cmp.Or(in.scanner.Err(), io.ErrUnexpectedEOF)
		return nil
	}
	in.err = in.size.add(in.scanner.Bytes())
	return in.scanner.Bytes()
}

func parse[T head | title | state.Version | state.Event](in *lines, line []byte) (value T) {
	if in.err == nil {
		in.err = json.Unmarshal(line, &value)
	}
	return value
}

// A decoder decodes the objects that a filter selects, at any time. Each block repeats the last versions
// of the previous one, and the decoder reuses those.
type decoder struct {
	filter  *state.Filter
	seed    maphash.Seed
	last    map[state.Ref]lastVersion
	entries int  // versions and events that were decoded
	size    size // of the current block
}

type lastVersion struct {
	state.Version
	line uint64 // a hash
}

func newDecoder(f *state.Filter) decoder {
	return decoder{filter: f, seed: maphash.MakeSeed(), last: map[state.Ref]lastVersion{}}
}

// decodeAll returns the selected part of a block, given the result of [filestore.Store.Entries].
func (d *decoder) decodeAll(id filestore.ID, entries [][]byte) (state.Log, error) {
	d.size = size{}
	parts := make([]state.Log, len(entries))
	for i, entry := range entries {
		var err error
		parts[i], err = d.decode(entry)
		if err != nil {
			return state.Log{}, err
		}
	}
	if len(parts) == 1 {
		return parts[0], nil
	}
	l := state.Union(parts...)
	return during(&l, period.Period{From: id.From, To: math.MaxInt64}), nil
}

// decode returns the selected part of a closed block or an entry.
func (d *decoder) decode(payload []byte) (state.Log, error) {
	h, in := openBlock(payload, d.size)
	l := state.Log{Watched: h.Watched}
	for i := 0; i < h.Histories && in.err == nil; i++ {
		t := parse[title](in, in.next())
		history, selected := state.History{Ref: t.Ref}, slices.Contains(d.filter.Kinds, t.Kind) && d.filter.Matches(t.Ref)
		for j := 0; j < t.Versions && in.err == nil; j++ {
			if line := in.next(); selected {
				history.Versions = append(history.Versions, d.version(in, t.Ref, line))
			}
		}
		if selected {
			l.Histories = append(l.Histories, history)
		}
	}
	for i := 0; i < h.Events && in.err == nil && slices.Contains(d.filter.Kinds, state.KindEvent); i++ {
		if e := parse[state.Event](in, in.next()); d.filter.Matches(e.Object) {
			l.Events = append(l.Events, e)
			d.entries++
		}
	}
	d.size = in.size
	return l, cmp.Or(in.err, l.Validate())
}

// version decodes a version, which shares its unchanged parts with the previous one.
func (d *decoder) version(in *lines, ref state.Ref, line []byte) state.Version {
	last, known := d.last[ref]
	hash := maphash.Bytes(d.seed, line)
	if known && last.line == hash {
		return last.Version
	}
	v := parse[state.Version](in, line)
	if o, before := v.Object, last.Object; o != nil && before != nil {
		if slices.Equal(o.Labels, before.Labels) {
			o.Labels = before.Labels
		}
		if o.Pod != nil && before.Pod != nil && reflect.DeepEqual(o.Pod.Spec, before.Pod.Spec) {
			o.Pod.Spec = before.Pod.Spec
		}
	}
	if in.err == nil {
		d.last[ref] = lastVersion{v, hash}
		d.entries++
	}
	return v
}
