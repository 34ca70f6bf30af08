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
	"reflect"
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/peer/states"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

const (
	// Kind is the kind of a block's file.
	Kind = "states"
	// format is the version of a block. A block is lines of JSON, compressed with gzip. The file's frame
	// has the checksum.
	//
	//	block   = head history… event…
	//	history = title version…
	//
	// A version is a [state.Version], and an event a [state.Event]. Decoding JSON is most of a query's
	// work, and lines can be skipped without it.
	format = 1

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

func encode(l state.Log) ([]byte, error) {
	var text, payload bytes.Buffer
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
	if err = cmp.Or(err, new(size).add(text.Bytes())); err != nil {
		return nil, err
	}
	z := gzip.NewWriter(&payload)
	_, err = z.Write(text.Bytes())
	err = errors.Join(err, z.Close())
	return payload.Bytes(), err
}

// lines reads a block, which it does not trust. After an error, its methods do nothing.
type lines struct {
	scanner *bufio.Scanner
	size    size
	err     error
}

// openBlock returns the head of a block, and the lines after it.
func openBlock(payload []byte) (h head, in *lines) {
	z, err := gzip.NewReader(bytes.NewReader(payload))
	if err != nil {
		return h, &lines{err: err}
	}
	in = &lines{scanner: bufio.NewScanner(io.LimitReader(z, maxText))}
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
	entries int // versions and events that were decoded
}

type lastVersion struct {
	state.Version
	line uint64 // a hash
}

func newDecoder(f *state.Filter) decoder {
	return decoder{filter: f, seed: maphash.MakeSeed(), last: map[state.Ref]lastVersion{}}
}

// decode returns the selected part of a block.
func (d *decoder) decode(payload []byte) (state.Log, error) {
	h, in := openBlock(payload)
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
