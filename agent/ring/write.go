package ring

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/chunk"
)

// ExitStore is the process's exit code when Pebble reports a fatal error. No disk failure should
// cause one; see guard.go.
const ExitStore = 74 // EX_IOERR of sysexits.h

// diskEvery is the number of slots between two checks of the store's size.
const diskEvery = 4

// write runs the writer, the only goroutine that opens, writes and closes the store. It blocks as
// long as the disk hangs, so all waits for it have a timeout.
func (r *Ring) write() {
	defer close(r.stopped)
	r.work(func() { r.attach(false) })
	close(r.ready)
	for {
		select {
		case <-r.wake:
			r.work(r.step)
		case task := <-r.tasks:
			r.work(task)
		case <-r.stop:
			r.work(r.finish)
			return
		}
	}
}

// work calls f and marks the writer as busy meanwhile.
func (r *Ring) work(f func()) {
	r.mu.Lock()
	r.busy = time.Now()
	r.mu.Unlock()
	f()
	r.mu.Lock()
	r.busy, r.slowLogged = time.Time{}, false
	r.mu.Unlock()
}

// step writes pending data and sends the result to the waiting appends.
func (r *Ring) step() {
	r.mu.Lock()
	if r.abandon { // Abandon broke the store on purpose
		r.mu.Unlock()
		return
	}
	waiters := r.waiters
	r.waiters = nil
	r.mu.Unlock()
	r.reopenIfNeeded()
	err := r.flush()
	for _, done := range waiters {
		done <- err
	}
	if st := r.current(); st != nil && st.broken() != nil {
		r.wakeWriter() // the next step reopens the store and repeats the write
	}
}

func (r *Ring) current() *store {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.store
}

// reopenIfNeeded reopens a store that is broken, closed or read-only. A store that broke soon after opening
// stays read-only for some slots, so that a persistent fault costs little.
func (r *Ring) reopenIfNeeded() {
	if st := r.current(); st != nil && st.broken() != nil {
		r.mu.Lock()
		brokeEarly := r.sinceAttach < reopenEvery
		r.mu.Unlock()
		r.detach(st, fmt.Errorf("the ring in %s was closed: %w", r.cfg.Dir, st.broken()))
		r.attach(brokeEarly)
		return
	}
	r.mu.Lock()
	st, retry := r.store, r.retryIn <= 0 && (r.store == nil || r.store.readOnly)
	r.mu.Unlock()
	if !retry {
		return
	}
	if st != nil {
		if err := r.writable(); err != nil {
			r.mu.Lock()
			r.setErr(err)
			r.retryIn = reopenEvery
			r.mu.Unlock()
			return // still read-only
		}
		r.mu.Lock()
		r.store = nil
		r.mu.Unlock()
		_ = st.close() // nothing was written
	}
	r.attach(false)
}

// flush writes all pending data: first the closed blocks, then the open block's record. The order
// matters, because the record overwrites one of the previous block.
func (r *Ring) flush() error {
	r.mu.Lock()
	st := r.store
	if st == nil || st.readOnly {
		defer r.mu.Unlock()
		return fmt.Errorf("%w: %w", ErrNotStored, r.err)
	}
	waiting := slices.Clone(r.waiting)
	r.mu.Unlock()

	if err := r.checkSpace(); err != nil {
		return r.failed(err)
	}
	if !r.dir.exists(storeName) { // Pebble would keep writing to deleted files
		st.fail(errGone)
		return r.failed(errGone)
	}
	for _, b := range waiting {
		closed := b.closed()
		if r.Format() == chunk.Columns {
			closed.pack()
		}
		if err := st.writeBlock(&closed); err != nil {
			return r.failed(fmt.Errorf("write the block of %d: %w", b.start, err))
		}
		closed.buildIndex()
		r.mu.Lock()
		r.stored = append(r.stored, closed.info)
		r.waiting = slices.DeleteFunc(r.waiting, func(w *block) bool { return w == b })
		r.mu.Unlock()
	}
	if err := r.flushRecord(st); err != nil {
		return r.failed(err)
	}
	if err := r.expire(st); err != nil {
		return r.failed(fmt.Errorf("delete old blocks: %w", err))
	}
	r.mu.Lock()
	measure := r.sinceAttach%diskEvery == 0
	aside, size := r.aside, r.disk
	r.mu.Unlock()
	if measure {
		size = st.diskBytes()
		if len(aside) > 0 {
			aside = r.dir.aside() // an operator may have deleted them
		}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.aside, r.disk = aside, size
	r.setErr(nil)
	return nil
}

// flushRecord writes the open block's new data as one record.
func (r *Ring) flushRecord(st *store) error {
	r.mu.Lock()
	b := r.open
	if b == nil || b.unstored() == 0 {
		r.mu.Unlock()
		return nil
	}
	record, index, written := b.record(b.stored), b.last, b.extent()
	r.mu.Unlock()
	if err := st.writeRecord(index, record, r.cfg.SyncWrites); err != nil {
		return fmt.Errorf("write slot %d: %w", b.slot(index), err)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	b.stored = written // the block may have grown since
	r.metrics.written.Add(float64(len(record)))
	return nil
}

// failed records a write failure and returns it as the error for Append.
func (r *Ring) failed(err error) error {
	r.metrics.errors.Inc()
	r.mu.Lock()
	defer r.mu.Unlock()
	r.setErr(err)
	return fmt.Errorf("%w: %w", ErrNotStored, err)
}

// finish shuts the writer down. It writes pending data, unless the ring is abandoned.
func (r *Ring) finish() {
	r.mu.Lock()
	st, abandon, waiters := r.store, r.abandon, r.waiters
	r.mu.Unlock()
	var err error
	writes := st != nil && !st.readOnly && !abandon
	if writes {
		err = r.flush()
	}
	for _, done := range waiters {
		done <- errClosed
	}
	r.mu.Lock()
	r.store = nil
	lost := 0
	for _, b := range r.inMemory() {
		lost += b.unstored()
	}
	r.mu.Unlock()
	if lost > 0 && !abandon {
		r.log.Error("slots that are in memory only are lost", "dir", r.cfg.Dir, "slots", lost)
	}
	if st != nil {
		err = errors.Join(err, st.close())
	}
	if writes && err == nil {
		err = r.endUse()
	}
	r.endErr = errors.Join(err, r.dir.release())
}

// listener returns the store's callbacks.
func (r *Ring) listener() listener {
	return listener{
		log: r.log,
		failed: func(error) {
			r.metrics.errors.Inc()
			r.wakeWriter()
		},
		fatal: r.fatal,
	}
}

// fatal exits the process. The next start sets this store aside, so that the same fault does not
// end every later process.
func (r *Ring) fatal(err error) {
	r.log.Error("fatal error in the ring's store, exiting", "dir", r.cfg.Dir, "exitCode", ExitStore, "err", err)
	_ = r.dir.write(fatalName, fmt.Sprintf("Pebble ended the process: %v", err))
	os.Exit(ExitStore)
}
