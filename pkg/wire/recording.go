package wire

import "slices"

// A Recording holds the chunks and groups of one response, so that they can be sent in others. It is immutable.
type Recording struct {
	frames []byte
	chunks uint64
	limit  int // of frames, in bytes
}

// Size returns the memory of the recording, in bytes.
func (r *Recording) Size() int { return cap(r.frames) }

// Record calls write, and returns the chunks and groups that w wrote meanwhile. It returns nil if they
// exceed limit bytes.
func (w *Writer) Record(limit int, write func()) *Recording {
	w.recording = &Recording{limit: limit}
	write()
	r := w.recording
	w.recording = nil
	return r
}

// record adds a frame to the recording, if there is one.
func (w *Writer) record(frame []byte) {
	switch r := w.recording; {
	case r == nil:
	case len(r.frames)+len(frame) > r.limit:
		w.recording = nil
	default:
		r.frames = append(r.frames, frame...)
		r.chunks++
	}
}

// Replay writes the chunks and groups of a recording.
func (w *Writer) Replay(r *Recording) error {
	w.chunks += r.chunks
	for part := range slices.Chunk(r.frames, writeAt) {
		w.buf = append(w.buf, part...)
		if err := w.flush(false); err != nil {
			return err
		}
	}
	return nil
}
