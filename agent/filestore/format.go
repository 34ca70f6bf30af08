package filestore

import (
	"io"

	"github.com/rollcall-metrics/rollcall/agent/ring"
	"github.com/rollcall-metrics/rollcall/pkg/chunk"
)

// needsRows reports whether all blocks of samples must have format 1; see [ring.Config.Format].
func (s *Store) needsRows() bool { return s.cfg.Ring.Format() == chunk.Rows }

// packed returns the payload of a closed block in the format in which it is best stored.
func (s *Store) packed(kind string, payload []byte) []byte {
	if kind != kindSamples {
		return payload
	}
	converted, err := ring.ConvertTable(payload, s.cfg.Ring.Format())
	if err != nil || len(converted) > maxPayload {
		return payload
	}
	return converted
}

// sendAsRows is like [Store.sendFile] for a block of samples, which it sends in format 1.
func (s *Store) sendAsRows(w io.Writer, c *nodeCopy, id ID) error {
	in, f, err := s.open(c, id)
	if in == nil {
		return err
	}
	defer in.Close()
	var table []byte
	if !f.isLog() {
		table, err = tableIn(in, f.size).Convert(chunk.Rows)
	}
	switch {
	case err != nil:
		s.noteRead(c, f.path, err)
	case table == nil:
		err = s.sendOpened(w, c, in, f)
	default:
		_, err = w.Write(newFrame(f.ID, table))
	}
	return err
}

// rewriteAsRows converts the file of a block of samples to format 1, and updates its size. Nothing else may use the file.
func (s *Store) rewriteAsRows(c *nodeCopy, f *file) error {
	in, err := s.fs.Open(f.path)
	if err != nil {
		return err
	}
	table, err := tableIn(in, f.size).Convert(chunk.Rows)
	_ = in.Close() // it was only read
	if table == nil {
		return err
	}
	frame := newFrame(f.ID, table)
	if _, err := s.writeDurably(c, f.fileName(), frame); err != nil {
		s.log.Error("cannot rewrite a copy in format 1; a rollback deletes the block", "file", f.path, "err", err)
		return nil // The other copies must stay usable.
	}
	f.size = int64(len(frame))
	return nil
}
