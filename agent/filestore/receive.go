package filestore

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/agent/ring"
)

// maxAhead limits how far in the future a block may end. A later one would not expire, and would
// displace the blocks of other copies.
const maxAhead = 24 * time.Hour

var errIncomplete = errors.New("the copy has blocks to fetch again")

// Receive adds the output of [Store.Send] to the copy of a node. It does not trust the input. Each
// block is usable as soon as it has arrived. caughtUp, if not nil, is called once, when the source
// has sent all of its past blocks. Receive returns nil if the stream ends after that.
//
// The error wraps [ErrNotHeld] if the copy is dropped, and [ErrNoRoom] if not even the open block
// fits. After any other error, the caller should retry with a new [Want]. That includes the case
// that the copy has lost a damaged file. The caller must make reads of r fail when ctx is done.
func (s *Store) Receive(ctx context.Context, node string, r io.Reader, caughtUp func()) error {
	s.mu.Lock()
	c := s.copies[node]
	if c == nil {
		s.mu.Unlock()
		return ErrNotHeld
	}
	in := &receiver{store: s, copy: c, r: r, losses: c.losses, logs: map[string]*file{}}
	c.receivers++
	s.mu.Unlock()
	defer func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		c.receivers--
		in.endLog()
		for _, log := range in.logs {
			s.endLog(log)
		}
	}()
	if err := in.run(ctx, caughtUp); err != nil {
		return fmt.Errorf("receive the history of %s: %w", node, err)
	}
	return nil
}

// A receiver is the state of one call of Receive.
type receiver struct {
	store  *Store
	copy   *nodeCopy
	r      io.Reader
	losses int // those of the copy at the start
	tail   ring.Tail
	log    *file            // of tail; nil before the first record
	logs   map[string]*file // the last log of each other kind
}

func (in *receiver) run(ctx context.Context, caughtUp func()) error {
	for current := false; ; {
		h, err := readHeader(in.r)
		switch {
		case errors.Is(err, io.EOF) && current:
			return nil
		case errors.Is(err, io.EOF):
			return io.ErrUnexpectedEOF
		case err != nil:
			return err
		}
		if err := in.check(); err != nil {
			return err
		}
		switch {
		case h.Kind == kindRecord:
			err = in.record(ctx, &h)
		case h.Kind == kindEntries:
			err = in.entries(ctx, &h)
		case h.isBlock():
			err = in.block(ctx, &h)
		case h.Kind != kindCurrent:
			err = fmt.Errorf("%w: a frame has an invalid kind or period", ring.ErrDamaged)
		default:
			if err = h.copyFrame(io.Discard, in.r); err == nil && !current && caughtUp != nil {
				caughtUp()
			}
			current = true
		}
		if err != nil {
			return err
		}
	}
}

// check returns the reason to end the transfer, or nil.
func (in *receiver) check() error {
	s := in.store
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case in.copy.dropped:
		return ErrNotHeld
	case in.copy.losses != in.losses:
		return errIncomplete
	}
	return s.err
}

// tooNew reports whether a block is further ahead than maxAhead, both by this node's clock and by
// that of the aggregators.
func (s *Store) tooNew(id ID) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return id.To > max(time.Now().Unix(), s.horizon+int64(s.cfg.Retention/time.Second))+int64(maxAhead/time.Second)
}

// wanted reports whether the copy lacks a block, and should have it.
func (in *receiver) wanted(id ID) bool {
	s, c := in.store, in.copy
	if s.isOwn() && id.Kind != s.cfg.Kind || s.tooNew(id) ||
		slices.ContainsFunc(append(s.ringIDs(c.node), s.ownIDs(c.node)...), func(own ID) bool { return own.covers(id) }) {
		return false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return id.To > max(s.horizon, c.EvictedBefore) && (!id.isSeries() || id.To > c.SeriesEvictedBefore) && c.find(id) == nil
}

// block stores a closed block, or skips it. It holds neither the block in memory, nor a lock while
// it waits for the source.
func (in *receiver) block(ctx context.Context, h *header) error {
	s, c := in.store, in.copy
	f := &file{ID: h.ID, size: headerSize + h.size}
	reserved, incoming := int64(0), &s.incoming
	if f.isSeries() {
		incoming = &s.incomingSeries
	}
	reserve := func(n int64) {
		s.mu.Lock()
		defer s.mu.Unlock()
		*incoming += n - reserved
		reserved = n
	}
	defer reserve(0)
	err := s.change(ctx, func() error {
		if in.wanted(f.ID) && s.makeRoom(c, f.ID, diskSpace(f.size)) {
			reserve(diskSpace(f.size))
			s.sweep()
		}
		return nil
	})
	if err != nil {
		return err
	}
	if reserved == 0 {
		return h.copyFrame(io.Discard, in.r)
	}
	temp, err := s.writeTemp(func(w io.Writer) error { return h.copyFrame(w, in.r) })
	if err != nil {
		return err
	}
	namespaces, err := s.checkFile(temp, f)
	if err == nil {
		err = s.change(ctx, func() (err error) {
			if !in.wanted(f.ID) { // another transfer or an eviction came first
				s.discard(temp)
				return nil
			}
			if f.path, err = s.install(temp, c, f.fileName()); err != nil {
				return err
			}
			reserve(0)
			s.mu.Lock()
			defer s.mu.Unlock()
			s.add(c, f, namespaces)
			return nil
		})
	}
	if err != nil {
		s.discard(temp)
	}
	return err
}

// checkFile validates the received file at path, and returns its namespaces.
func (s *Store) checkFile(path string, f *file) (namespaces []string, err error) {
	if f.Kind != kindSamples {
		return nil, nil
	}
	in, err := s.fs.Open(path)
	if err != nil {
		return nil, err
	}
	defer in.Close()
	table := tableIn(in, f.size)
	if err := table.Check(f.BlockID); err != nil {
		return nil, err
	}
	return table.Namespaces()
}

// record appends a record to the log, or begins a new log with it.
func (in *receiver) record(ctx context.Context, h *header) error {
	frame, err := h.readFrame(in.r)
	if err != nil {
		return err
	}
	if in.tail, err = in.tail.Add(frame[headerSize:]); err != nil {
		return err
	}
	switch id := (ID{kindSamples, in.tail.ID}); {
	case !id.isBlock():
		return fmt.Errorf("%w: a record has an invalid time", ring.ErrDamaged)
	case in.store.tooNew(id):
		return fmt.Errorf("the node's clock is more than %v ahead", maxAhead)
	default:
		return in.store.change(ctx, func() error { return in.writeRecord(id, frame) })
	}
}

// writeRecord writes the frame of a record, after which the block has that ID. It runs in change.
func (in *receiver) writeRecord(id ID, frame []byte) (err error) {
	s, c := in.store, in.copy
	if in.tail.Began {
		s.mu.Lock()
		in.endLog()
		s.mu.Unlock()
		in.log = &file{ID: id, receiving: true}
	}
	f := in.log // only this goroutine writes its size and path
	size := f.size + int64(len(frame))
	if size > maxPayload {
		return fmt.Errorf("the open block is larger than %d MiB", maxPayload>>20)
	}
	need := diskSpace(size) - diskSpace(f.size)
	if need > 0 && !s.makeRoom(c, id, need) {
		return ErrNoRoom
	}
	s.sweep()
	if in.tail.Began {
		f.path, err = s.writeFile(c, s.newLogName(), frame)
	} else {
		err = s.appendLog(f.path, f.size, frame, false)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case c.dropped:
		return ErrNotHeld
	case !f.receiving: // the log was deleted, and appendLog may have created it again
		s.garbage = append(s.garbage, f.path)
		if c.losses != in.losses {
			return errIncomplete
		}
		return ErrNoRoom
	case err != nil:
		return err
	}
	f.ID, f.size = id, size
	if in.tail.Began {
		s.add(c, f, in.tail.Namespaces)
	} else {
		c.bytes += need
		s.grown(c, f, in.tail.Namespaces)
	}
	return nil
}

// endLog ends the log of samples, if there is one. The caller holds Store.mu.
func (in *receiver) endLog() {
	if in.log != nil {
		in.store.endLog(in.log)
	}
}
