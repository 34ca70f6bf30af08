package wire

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
)

// writeAt is the number of buffered bytes that triggers a write. Buffering saves the
// aggregator a wakeup for each piece. Most responses are smaller; 15 minutes of all pods
// of a node take 64 KiB.
const writeAt = 32 << 10

// maxRecord limits the bytes of one write, and so the size of a TLS record. Each of an
// aggregator's thousands of connections keeps a buffer as large as its largest record.
const maxRecord = 8 << 10

const (
	// ProgressHeader is the request header with which an aggregator accepts progress frames.
	// Older agents ignore it.
	ProgressHeader = "Rollcall-Progress"
	// ProgressBytes is the least number of bytes that counts as progress. A response that
	// arrives byte by byte would otherwise delay every query until its timeout.
	ProgressBytes = 512
	// progressEvery is the interval between progress frames, a sixth of the default node timeout.
	progressEvery = 250 * time.Millisecond
)

// The field numbers of Frame and Binned.
const (
	fieldHeader   protowire.Number = 1
	fieldChunk    protowire.Number = 2
	fieldEnd      protowire.Number = 3
	fieldBinned   protowire.Number = 4
	fieldPod      protowire.Number = 5
	fieldGroup    protowire.Number = 6
	fieldProgress protowire.Number = 7

	fieldValues  protowire.Number = 1
	fieldWeights protowire.Number = 2
)

// ErrBroken means that a response could not be written, because its reader has disconnected.
var ErrBroken = errors.New("the response cannot be written")

// A Writer writes one response. Its write errors wrap [ErrBroken]. It is not safe for concurrent use.
type Writer struct {
	w          io.Writer
	buf        []byte
	chunks     uint64
	flushed    bool
	failed     error
	progressAt time.Time // when the next progress frame is due; zero: never
	binned     []byte    // the buffer of Binned

	unlisted error
	silent   error
	newest   int64
	gaps     []*Gap
}

// NewWriter starts a response with its header frame. If w is an http.ResponseWriter, a
// response smaller than 32 KiB gets a Content-Length.
func NewWriter(w io.Writer, h *Header) (*Writer, error) {
	fw := &Writer{w: w, buf: make([]byte, 0, 1<<10)}
	return fw, fw.message(fieldHeader, h)
}

// Chunk writes one chunk. It does not retain b.
func (w *Writer) Chunk(b []byte) error { return w.bytes(fieldChunk, b) }

// Group writes one encoded group of an aggregation or a usage summary. It does not retain
// b.
func (w *Writer) Group(b []byte) error { return w.bytes(fieldGroup, b) }

func (w *Writer) bytes(field protowire.Number, b []byte) error {
	w.chunks++
	w.head(field, protowire.SizeBytes(len(b)))
	w.buf = protowire.AppendBytes(w.buf, b)
	return w.flush(false)
}

// Binned writes a downsampled chunk, as described at type [Binned]. It does not retain
// the bytes.
func (w *Writer) Binned(values, weights []byte) error {
	var err error
	w.binned, err = proto.MarshalOptions{}.MarshalAppend(w.binned[:0], &Binned{Values: values, Weights: weights})
	if err != nil {
		return err
	}
	return w.bytes(fieldBinned, w.binned)
}

// Pod writes the name of a pod that has samples, but none in this response.
func (w *Writer) Pod(namespace, name string) error {
	return w.message(fieldPod, &Pod{Namespace: namespace, Name: name})
}

// MaxListedPods limits the pods in one node's list. It allows a new pod every 5 s for a day.
const MaxListedPods = 20_000

// Unlisted records why the list of pods may be incomplete. A nil error means that it is
// complete.
func (w *Writer) Unlisted(err error) { w.unlisted = err }

// Silent records why samples are missing at the end of the requested range, unless err is
// nil. newest is the slot of the newest stored sample in Unix seconds, or 0 if there is
// none.
func (w *Writer) Silent(newest int64, err error) {
	if err != nil {
		w.newest, w.silent = newest, err
	}
}

// Gap records the first and the last slot of a gap in the requested range, in Unix seconds.
func (w *Writer) Gap(from, to int64) {
	w.gaps = append(w.gaps, &Gap{From: uint64(from), To: uint64(to)})
}

// EnableProgress allows progress frames. The request must have had the [ProgressHeader].
func (w *Writer) EnableProgress() { w.progressAt = time.Now().Add(progressEvery) }

// Progress sends a progress frame, if they are enabled and one is due. Call it after each step
// of a long computation. The next write reports any error.
func (w *Writer) Progress() {
	if w.progressAt.IsZero() || time.Now().Before(w.progressAt) {
		return
	}
	w.head(fieldProgress, protowire.SizeBytes(ProgressBytes))
	w.buf = protowire.AppendBytes(w.buf, make([]byte, ProgressBytes))
	if f, ok := w.w.(http.Flusher); w.flush(true) == nil && ok {
		f.Flush()
	}
	w.EnableProgress()
}

// End writes the end frame and flushes the response. known reports whether the agent has
// samples of the requested object. why is the reason that the response is incomplete, or
// nil.
func (w *Writer) End(known bool, why error) error {
	end := &End{Chunks: w.chunks, Known: known, Gaps: w.gaps}
	if why != nil {
		end.Error = why.Error()
	}
	if w.unlisted != nil {
		end.Unlisted = w.unlisted.Error()
	}
	if w.silent != nil { // it may quote arbitrary bytes from a kubelet's certificate
		end.Silent, end.Newest = strings.ToValidUTF8(w.silent.Error(), "\uFFFD"), uint64(w.newest)
	}
	if err := w.message(fieldEnd, end); err != nil {
		return err
	}
	if r, ok := w.w.(http.ResponseWriter); ok && !w.flushed {
		r.Header().Set("Content-Length", strconv.Itoa(len(w.buf)))
	}
	return w.flush(true)
}

// message writes a frame that holds a protobuf message.
func (w *Writer) message(field protowire.Number, m proto.Message) error {
	size := proto.Size(m)
	w.head(field, protowire.SizeBytes(size))
	w.buf = binary.AppendUvarint(w.buf, uint64(size))
	var err error
	if w.buf, err = (proto.MarshalOptions{UseCachedSize: true}).MarshalAppend(w.buf, m); err != nil {
		return err
	}
	return w.flush(false)
}

// head writes the length of a frame and the tag of its only field. size is the length of
// the field's value, including its length prefix.
func (w *Writer) head(field protowire.Number, size int) {
	if len(w.buf)+size > cap(w.buf) {
		w.buf = slices.Grow(w.buf, cap(w.buf)+size) // append grows by a quarter only
	}
	w.buf = binary.AppendUvarint(w.buf, uint64(protowire.SizeTag(field)+size))
	w.buf = protowire.AppendTag(w.buf, field, protowire.BytesType)
}

// flush writes the buffer if it holds writeAt bytes or if force is set.
func (w *Writer) flush(force bool) error {
	if w.failed != nil || (!force && len(w.buf) < writeAt) {
		return w.failed
	}
	for part := range slices.Chunk(w.buf, maxRecord) {
		if _, err := w.w.Write(part); err != nil {
			w.failed = fmt.Errorf("%w: %w", ErrBroken, err)
			break
		}
	}
	w.buf, w.flushed = w.buf[:0], true
	return w.failed
}
