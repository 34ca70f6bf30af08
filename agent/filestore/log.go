package filestore

import (
	"bytes"
	"errors"
	"fmt"
	"io"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/rollcall-metrics/rollcall/agent/ring"
)

// A logFrame is a frame of a log. Its ID is that of the block up to and including the frame.
type logFrame struct {
	ID
	payload []byte
}

// newLogName returns a name that no log has had, so that a reader never opens another log than it has selected.
func (s *Store) newLogName() string { return fmt.Sprint(s.serial.Add(1), logSuffix) }

// readLog returns the frames among the first size bytes of a log. On damage, it also returns the
// frames before the damage.
func readLog(in io.ReaderAt, size int64) ([]logFrame, error) {
	b := make([]byte, size)
	n, err := in.ReadAt(b, 0)
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}
	frames, err := parseLog(b[:n])
	if err == nil && n < len(b) {
		err = errCutShort
	}
	return frames, err
}

// parseLog is like readLog for frames in memory. The payloads are parts of b.
func parseLog(b []byte) (frames []logFrame, _ error) {
	for len(b) > 0 {
		r := bytes.NewReader(b)
		h, err := readHeader(r)
		if err == nil {
			err = h.copyFrame(io.Discard, r)
		}
		if err != nil {
			return frames, err
		}
		frames = append(frames, logFrame{h.ID, b[headerSize : headerSize+h.size]})
		b = b[headerSize+h.size:]
	}
	return frames, nil
}

func payloads(frames []logFrame) [][]byte {
	all := make([][]byte, len(frames))
	for i, f := range frames {
		all[i] = f.payload
	}
	return all
}

// seal returns the contents of a log as those of a closed block.
func (s *Store) seal(in io.ReaderAt, log *file) ([]byte, error) {
	frames, err := readLog(in, log.size)
	if err != nil {
		return nil, err
	}
	if log.Kind == kindSamples {
		return ring.TableOf(payloads(frames))
	}
	payload, err := s.cfg.Sealers[log.Kind](log.ID, payloads(frames))
	switch {
	case err != nil:
		return nil, fmt.Errorf("%w: %w", ring.ErrDamaged, err)
	case len(payload) > maxPayload:
		return nil, fmt.Errorf("%w: the block of a log is too large", ring.ErrDamaged)
	}
	return payload, nil
}

// inspectLog sets the ID and size of a log from its valid frames, and returns its namespaces.
func (s *Store) inspectLog(f *file) (namespaces []string, err error) {
	in, err := s.fs.Open(f.path)
	if err != nil {
		return nil, err
	}
	defer in.Close()
	info, err := in.Stat()
	if err != nil {
		return nil, err
	}
	var frames []logFrame
	if info.Mode().IsRegular() {
		frames, err = readLog(in, min(info.Size(), maxPayload))
		if err != nil && !isDamage(err) {
			return nil, err
		}
	}
	if len(frames) > 0 && frames[0].Kind != kindRecord {
		if !s.areEntries(frames) {
			return nil, errEntries
		}
		for _, frame := range frames {
			f.ID = frame.ID
			f.size += headerSize + int64(len(frame.payload))
		}
		return nil, nil
	}
	var tail ring.Tail
	for i, record := range payloads(frames) {
		if tail, err = tail.Add(record); err != nil || tail.Began && i > 0 {
			break
		}
		f.ID, f.size = ID{kindSamples, tail.ID}, f.size+headerSize+int64(len(record))
		namespaces = append(namespaces, tail.Namespaces...)
	}
	if !f.isBlock() {
		return nil, fmt.Errorf("%w: the log has no valid record", ring.ErrDamaged)
	}
	return namespaces, nil
}

// appendLog writes a frame at an offset, and so over any torn frame. If durable is set, it syncs the file.
func (s *Store) appendLog(path string, at int64, frame []byte, durable bool) error {
	f, err := s.fs.OpenReadWrite(path, vfs.WriteCategoryUnspecified)
	if err != nil {
		return err
	}
	_, err = f.WriteAt(frame, at)
	if err == nil && durable {
		err = f.Sync()
	}
	return errors.Join(err, f.Close())
}

// closeLogs converts the logs that nothing extends to closed blocks, which are cheaper to
// query. A log stays readable if that fails. The caller runs in change.
func (s *Store) closeLogs(c *nodeCopy) (failed error) {
	var logs []file
	s.mu.Lock()
	for _, f := range c.files {
		if f.isLog() && !f.receiving {
			logs = append(logs, *f)
		}
	}
	s.mu.Unlock()
	for _, log := range logs {
		failed = errors.Join(failed, s.closeLog(c, log))
	}
	return failed
}

func (s *Store) closeLog(c *nodeCopy, log file) error {
	s.mu.Lock()
	closed := c.hasClosed(log.ID)
	if closed {
		s.remove(c, func(f *file) bool { return f.path == log.path })
	}
	s.mu.Unlock()
	if closed {
		return nil
	}
	var table []byte
	in, err := s.fs.Open(log.path)
	if err == nil {
		table, err = s.seal(in, &log)
		_ = in.Close() // it was only read
	}
	s.noteRead(c, log.path, err)
	if err != nil {
		return err
	}
	frame := newFrame(log.ID, s.packed(log.Kind, table))
	// Even a copy is synced, because it replaces a log of which most has reached the disk.
	path, err := s.writeDurably(c, log.fileName(), frame)
	if err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if c.find(log.ID) == nil { // it was dropped or has expired meanwhile
		s.garbage = append(s.garbage, path)
		return nil
	}
	s.add(c, &file{ID: log.ID, path: path, size: int64(len(frame))}, nil)
	return nil
}
