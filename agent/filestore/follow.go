package filestore

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
)

const (
	// offsetSize is the length of the offset in a frame of kindEntries, in bytes.
	offsetSize = 8
	// maxFollowedLog limits a log of entries on a holder, which parses it in memory, in bytes. A larger
	// block is sent whole.
	maxFollowedLog = 12 << 20
)

// A position is the part of a log that a holder has received.
type position struct {
	log  *file
	size int64 // in bytes
}

// newEntries returns a frame with the entries of an open block that the holder lacks, which the caller must
// send. It returns nil if the block is to be sent whole.
func (o *sender) newEntries(own *Store, c *nodeCopy, id ID) []byte {
	own.mu.Lock()
	log := own.openLog(c, id)
	var now file
	if log != nil {
		now = *log
	}
	own.mu.Unlock()
	if log == nil || o.logs == nil || now.size > maxFollowedLog {
		return nil
	}
	var offset int64
	if sent := o.logs[own]; sent.log == log {
		offset = sent.size
	}
	in, err := own.fs.Open(now.path)
	if err != nil {
		return nil
	}
	defer in.Close()
	payload := make([]byte, offsetSize+now.size-offset)
	binary.BigEndian.PutUint64(payload, uint64(offset))
	_, _ = in.ReadAt(payload[offsetSize:], offset) // The checksums show a failure.
	frames, err := parseLog(payload[offsetSize:])
	if err != nil || len(frames) == 0 || frames[len(frames)-1].ID != now.ID {
		return nil
	}
	o.logs[own] = position{log, now.size}
	o.sent(now.ID)
	return newFrame(ID{kindEntries, now.BlockID}, payload)
}

// entries stores a frame of kindEntries.
func (in *receiver) entries(ctx context.Context, h *header) error {
	if h.size < offsetSize || h.size > offsetSize+maxFollowedLog {
		return errEntries
	}
	frame, err := h.readFrame(in.r)
	if err != nil {
		return err
	}
	offset := int64(binary.BigEndian.Uint64(frame[headerSize:]))
	raw := frame[headerSize+offsetSize:]
	frames, err := parseLog(raw)
	if err != nil || offset > maxFollowedLog-int64(len(raw)) || !in.store.areEntries(frames) {
		return errEntries
	}
	id := frames[len(frames)-1].ID
	if in.store.tooNew(id) {
		return fmt.Errorf("the node's clock is more than %v ahead", maxAhead)
	}
	return in.store.change(ctx, func() error { return in.writeEntries(id, offset, raw) })
}

// writeEntries writes frames at an offset of the log of a block. It runs in change.
func (in *receiver) writeEntries(id ID, offset int64, frames []byte) error {
	s, c, log := in.store, in.copy, in.logs[id.Kind]
	var err error
	switch {
	case offset == 0:
		if log != nil {
			s.mu.Lock()
			s.endLog(log)
			s.mu.Unlock()
			delete(in.logs, id.Kind)
		}
		log, err = s.beginLog(c, id, frames)
		if err == nil {
			in.logs[id.Kind] = log
		}
	case log == nil || log.size != offset:
		err = ErrNoLog
	default:
		err = s.extendLog(c, log, id, frames)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	// A block without room must not stop the samples. The next transfer brings an evicted change log again.
	switch evicted := id.From < max(c.EvictedBefore, c.SeriesEvictedBefore); {
	case errors.Is(err, ErrNoRoom):
		return nil
	case errors.Is(err, ErrNoLog) && evicted && id.isSeries():
		s.evict(c, id)
		return nil
	}
	return err
}
