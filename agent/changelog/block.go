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
	// maxLogText limits the entries of a block in the same way. It is lower, because each holder decodes them to
	// close the block. A larger block is rewritten by each update.
	maxLogText = 4 << 20
	// bytesPerValue limits the JSON objects in a text, because three bytes of JSON can become a struct.
	bytesPerValue = 40
)

var (
	errTooLarge = errors.New("a block of the change log exceeds its limit of bytes or values")
	errNoEntry  = errors.New("the log does not begin with an entry")
)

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

// A room is the text that a block may still have.
type room struct{ bytes, values int }

func newRoom(bytes int) room { return room{bytes, bytes / bytesPerValue} }

// use subtracts a text.
func (r *room) use(text []byte) error {
	r.bytes -= len(text)
	r.values -= bytes.Count(text, []byte("{"))
	if r.bytes < 0 || r.values < 0 {
		return errTooLarge
	}
	return nil
}

// encodeText returns a block before compression, and subtracts it from left.
func encodeText(l state.Log, left *room) ([]byte, error) {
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
	return text.Bytes(), cmp.Or(err, left.use(text.Bytes()))
}

// encode returns a closed block.
func encode(l state.Log) ([]byte, error) {
	text, err := encodeText(l, new(newRoom(maxText)))
	if err != nil {
		return nil, err
	}
	var payload bytes.Buffer
	z := gzip.NewWriter(&payload)
	_, err = z.Write(text)
	err = errors.Join(err, z.Close())
	return payload.Bytes(), err
}

// encodeEntry returns an entry of an open block, and subtracts it from left.
func encodeEntry(l state.Log, left *room) ([]byte, error) {
	text, err := encodeText(l, left)
	if err != nil {
		return nil, err
	}
	return append([]byte{entryMark}, snappy.Encode(nil, text)...), nil
}

// Seal is the [filestore.Sealer] of change logs.
func Seal(id filestore.ID, entries [][]byte) ([]byte, error) {
	if len(entries) == 0 || !isEntry(entries[0]) {
		return nil, errNoEntry
	}
	d := newDecoder(&state.Filter{Kinds: kinds()})
	l, err := d.decodeAll(id, entries)
	if err != nil {
		return nil, err
	}
	return encode(l)
}

func isEntry(payload []byte) bool { return len(payload) > 0 && payload[0] == entryMark }

// roomFor returns the limits of the block that begins with a payload.
func roomFor(payload []byte) room {
	if isEntry(payload) {
		return newRoom(maxLogText)
	}
	return newRoom(maxText)
}

// decompress returns the text of a closed block or an entry.
func decompress(payload []byte) (io.Reader, error) {
	if !isEntry(payload) {
		return gzip.NewReader(bytes.NewReader(payload))
	}
	compressed := payload[1:]
	if n, err := snappy.DecodedLen(compressed); err != nil || n > maxLogText {
		return nil, cmp.Or(err, errTooLarge)
	}
	text, err := snappy.Decode(nil, compressed)
	return bytes.NewReader(text), err
}

// lines reads a block, which it does not trust. After an error, its methods do nothing.
type lines struct {
	scanner *bufio.Scanner
	left    *room
	err     error
}

// openBlock returns the head of a block or an entry, and the lines after it. It subtracts them from left.
func openBlock(payload []byte, left *room) (h head, in *lines) {
	z, err := decompress(payload)
	if err != nil {
		return h, &lines{err: err}
	}
	in = &lines{scanner: bufio.NewScanner(io.LimitReader(z, int64(left.bytes))), left: left}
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
	in.err = in.left.use(in.scanner.Bytes())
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
	filter *state.Filter
	seed   maphash.Seed
	last   map[state.Ref]lastVersion
	specs  map[state.Owner]*state.PodSpec // the last of each workload
}

type lastVersion struct {
	state.Version
	line uint64 // a hash
}

func newDecoder(f *state.Filter) decoder {
	return decoder{filter: f, seed: maphash.MakeSeed(), last: map[state.Ref]lastVersion{}, specs: map[state.Owner]*state.PodSpec{}}
}

// decodeAll returns the selected part of a block, given a non-empty result of [filestore.Store.Entries].
func (d *decoder) decodeAll(id filestore.ID, entries [][]byte) (state.Log, error) {
	left := roomFor(entries[0])
	parts := make([]state.Log, len(entries))
	for i, entry := range entries {
		var err error
		parts[i], err = d.decode(entry, &left)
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
func (d *decoder) decode(payload []byte, left *room) (state.Log, error) {
	h, in := openBlock(payload, left)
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
	if in.err != nil || v.Object == nil {
		delete(d.last, ref)
		return v
	}
	d.share(v.Object, last.Object)
	d.last[ref] = lastVersion{v, hash}
	return v
}

// share replaces parts of an object with equal ones of its previous state, which may be nil, or of its workload.
func (d *decoder) share(o, before *state.Object) {
	if before != nil && slices.Equal(o.Labels, before.Labels) {
		o.Labels = before.Labels
	}
	if before != nil && slices.Equal(o.Owners, before.Owners) {
		o.Owners = before.Owners
	}
	if o.Pod == nil {
		return
	}
	workload := o.Workload("")
	if reflect.DeepEqual(o.Pod.Spec, d.specs[workload]) {
		o.Pod.Spec = d.specs[workload]
	}
	d.specs[workload] = o.Pod.Spec
}
