package filestore

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/rollcall-metrics/rollcall/agent/ring"
)

// readLog returns the records among the first size bytes of a log. On damage, it also returns the
// records before the damage.
func readLog(in io.ReaderAt, size int64) (records [][]byte, err error) {
	b := make([]byte, size)
	n, err := in.ReadAt(b, 0)
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}
	for r, at := bytes.NewReader(b[:n]), int64(0); at < size; {
		h, err := readHeader(r)
		if errors.Is(err, io.EOF) {
			err = errCutShort
		}
		if err == nil {
			err = h.copyFrame(io.Discard, r)
		}
		if err != nil {
			return records, err
		}
		records = append(records, b[at+headerSize:at+headerSize+h.size])
		at += headerSize + h.size
	}
	return records, nil
}

// logTable returns the block in a log as an encoded table.
func logTable(in io.ReaderAt, size int64) ([]byte, error) {
	records, err := readLog(in, size)
	if err != nil {
		return nil, err
	}
	return ring.TableOf(records)
}

// inspectLog sets the ID and size of a log from its valid records, and returns its namespaces.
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
	var records [][]byte
	if info.Mode().IsRegular() {
		if records, err = readLog(in, min(info.Size(), maxPayload)); err != nil && !isDamage(err) {
			return nil, err
		}
	}
	var tail ring.Tail
	for i, record := range records {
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

// appendLog writes a frame at an offset, and so over any torn frame.
func (s *Store) appendLog(path string, at int64, frame []byte) error {
	f, err := s.fs.OpenReadWrite(path, vfs.WriteCategoryUnspecified)
	if err != nil {
		return err
	}
	_, err = f.WriteAt(frame, at)
	return errors.Join(err, f.Close())
}

// closeLogs converts the logs that no transfer extends to closed blocks, which are cheaper to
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
	closed := slices.ContainsFunc(c.files, func(f *file) bool { return !f.isLog() && f.covers(log.ID) })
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
		table, err = logTable(in, log.size)
		_ = in.Close() // it was only read
	}
	s.noteRead(c, log.path, err)
	if err != nil {
		return err
	}
	frame := newFrame(log.ID, table)
	path, err := s.writeFile(c, log.fileName(), frame)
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
