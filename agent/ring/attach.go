package ring

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"syscall"
	"time"
)

// maxIOFailures is the number of consecutive attempts that must fail with EIO before a store counts as
// damaged. With reopenEvery, that takes three minutes.
const maxIOFailures = 3

// attach opens the store and merges its contents with the blocks in memory. It opens the store
// read-only if readOnly is set or if it is not writable, and r.err then holds the reason. Only the
// writer calls it.
func (r *Ring) attach(readOnly bool) {
	st, loaded, err := r.openDir(readOnly)
	aside, size := r.dir.aside(), int64(0)
	if st != nil {
		size = st.diskBytes()
	}
	losses := r.PowerLosses()
	if st != nil {
		losses = r.beginUse(loaded, st.readOnly)
	}
	r.mu.Lock() // no disk I/O happens under the lock
	defer r.mu.Unlock()
	r.powerLosses = losses
	r.sinceAttach, r.retryIn = 0, reopenEvery
	r.aside, r.disk = aside, size
	if errors.Is(err, ErrInUse) { // during an update, until the previous agent exits
		r.retryIn = 1
	}
	if err != nil {
		r.metrics.errors.Inc()
		r.setErr(err)
	}
	if st == nil {
		return
	}
	r.merge(loaded)
	r.store = st
	if err == nil {
		r.log.Info("ring opened", "dir", r.cfg.Dir, "blocks", len(loaded.blocks), "openSlots", r.openSlots(), "tookMs", r.busyFor().Milliseconds())
	}
}

// openDir opens the directory's store, read-only if necessary. It reads the whole store before
// changing it, so that a damaged store or one of another version stays as it was found.
func (r *Ring) openDir(readOnly bool) (*store, contents, error) {
	unwritable, err := r.dir.acquire()
	if err != nil {
		err = fmt.Errorf("open the ring in %s: %w", r.cfg.Dir, err)
		if !unwritable {
			return nil, contents{}, err
		}
	} else if err = r.dir.finishSwitch(); err != nil {
		err = fmt.Errorf("open the ring in %s: %w", r.cfg.Dir, err)
	} else if reason := r.dir.read(fatalName); reason != "" && r.dir.exists(storeName) {
		return r.replace("fatal", errors.New(reason))
	}
	found, ferr := r.dir.find()
	switch {
	case ferr != nil:
		return nil, contents{}, errors.Join(err, fmt.Errorf("open the ring in %s: %w", r.cfg.Dir, ferr))
	case found == noStore && err == nil:
		return r.create()
	case found == noStore:
		return nil, contents{}, err
	case found == noMarker && err == nil:
		return r.replace("no-marker", errors.New("the marker of the manifest is missing, but not the data"))
	}

	st, loaded, rerr := r.load(true)
	if rerr != nil {
		rerr = fmt.Errorf("read the ring in %s: %w", r.cfg.Dir, rerr)
		switch {
		case err != nil: // the directory is not writable
		case errors.Is(rerr, errForeign):
			return r.replace(foreignSlug, rerr)
		case r.isDamage(rerr):
			return r.replace("unreadable", rerr)
		}
		return nil, contents{}, errors.Join(err, rerr)
	}
	r.ioFailures = 0
	if err == nil {
		err = r.writable()
	}
	if err != nil || readOnly {
		return st, loaded, err
	}
	_ = r.dir.dropRewritten() // A crash may have left it. On failure, it only takes space.
	rewritten := r.prepareRewrite(st, loaded)
	if err := st.close(); err != nil {
		return nil, contents{}, fmt.Errorf("open the ring in %s: %w", r.cfg.Dir, err)
	}
	if rewritten {
		return r.finishRewrite()
	}
	if err = r.dir.syncLogs(); err == nil {
		st, err = openStore(r.cfg, r.dir.join(storeName), false, false, r.listener())
	}
	if err == nil {
		return st, loaded, nil
	}
	err = fmt.Errorf("open the ring in %s for writing: %w", r.cfg.Dir, err)
	st, loaded, rerr = r.load(true)
	return st, loaded, errors.Join(err, rerr)
}

// load opens and reads the store.
func (r *Ring) load(readOnly bool) (*store, contents, error) {
	st, err := openStore(r.cfg, r.dir.join(storeName), readOnly, false, r.listener())
	if err != nil && strings.Contains(err.Error(), "unknown format major version") {
		// Pebble has no error value for it.
		err = fmt.Errorf("%w: a newer program wrote it, use that one, or another --data-dir: %w", errSchema, err)
	}
	if err != nil {
		return nil, contents{}, err
	}
	loaded, err := st.load()
	if err != nil {
		return nil, contents{}, errors.Join(err, st.close())
	}
	return st, loaded, nil
}

// create makes a new store.
func (r *Ring) create() (*store, contents, error) {
	st, err := r.newStore(storeName)
	if err != nil {
		return nil, contents{}, fmt.Errorf("create the ring in %s: %w", r.cfg.Dir, err)
	}
	return st, contents{}, nil
}

// newStore creates an empty store of that name, in place of any that an interrupted creation left.
func (r *Ring) newStore(name string) (*store, error) {
	if err := r.writable(); err != nil {
		return nil, err
	}
	if err := r.dir.fs.RemoveAll(r.dir.join(name)); err != nil {
		return nil, err
	}
	return openStore(r.cfg, r.dir.join(name), false, true, r.listener())
}

// checkSpace records the free space for [Ring.Status], and returns an error if it is too small.
func (r *Ring) checkSpace() error {
	free, err := r.dir.freeSpace()
	r.mu.Lock()
	defer r.mu.Unlock()
	r.free = free
	return err
}

// writable returns nil if the directory has free space and accepts writes.
func (r *Ring) writable() error {
	err := r.checkSpace()
	if err == nil {
		err = r.dir.probe()
	}
	if err != nil {
		return fmt.Errorf("write to %s: %w", r.cfg.Dir, err)
	}
	return nil
}

// isDamage reports whether err means damage rather than a condition that may pass. Another schema
// version, missing permissions and exhausted resources are not damage. I/O errors are damage only
// if they persist.
func (r *Ring) isDamage(err error) bool {
	switch {
	case errors.Is(err, errSchema), cannotWrite(err),
		errors.Is(err, syscall.EMFILE), errors.Is(err, syscall.ENFILE), errors.Is(err, syscall.ENOMEM):
		return false
	case errors.Is(err, syscall.EIO):
		r.ioFailures++
		return r.ioFailures >= maxIOFailures
	}
	return true
}

// replace creates a new store and sets the old one aside, because it is damaged or belongs to
// another node. The readable data of a damaged store is copied into the new one.
func (r *Ring) replace(slug string, reason error) (*store, contents, error) {
	fail := func(err error) (*store, contents, error) {
		return nil, contents{}, fmt.Errorf("the store cannot be replaced yet: %w; reason for replacing it: %w", err, reason)
	}
	st, err := r.newStore(newName)
	if err != nil {
		return fail(err)
	}
	var unread []string
	if !errors.Is(reason, errForeign) {
		unread, err = salvageStore(r.cfg.FS, r.dir.join(storeName), st)
	}
	err = errors.Join(err, st.close())
	if errors.Is(err, errForeign) { // the damage hid the node's name until now
		return r.replace(foreignSlug, err)
	}
	if err != nil {
		return fail(err)
	}
	firstLine, _, _ := strings.Cut(reason.Error(), "\n") // the further lines of Pebble's errors do not help an operator
	name, err := r.dir.switchStores(slug, firstLine, time.Now())
	if err != nil {
		return fail(err)
	}
	_ = r.dir.fs.Remove(r.dir.join(fatalName)) // usually absent
	r.ioFailures = 0
	st, loaded, err := r.load(false)
	if err != nil {
		return nil, contents{}, fmt.Errorf("open the new ring in %s: %w", r.cfg.Dir, err)
	}
	if slug == foreignSlug {
		r.log.Warn("the store had another node's history: it is set aside, and a new one is used", "dir", r.cfg.Dir, "setAside", name, "err", firstLine)
		return st, loaded, nil
	}
	r.metrics.setAside.Inc()
	r.log.Error("the store was damaged: it is set aside, and its readable data is copied to a new one", "dir", r.cfg.Dir,
		"setAside", name, "blocks", len(loaded.blocks), "chunksLost", lostChunks(loaded.blocks), "unreadFiles", unread, "err", firstLine)
	return st, loaded, nil
}

func lostChunks(blocks []BlockInfo) int {
	n := 0
	for i := range blocks {
		n += blocks[i].Lost
	}
	return n
}

// detach closes the store and records the reason. Only the writer calls it.
func (r *Ring) detach(st *store, reason error) {
	r.mu.Lock()
	r.store = nil
	r.setErr(reason)
	r.mu.Unlock()
	st.abandon()
	if err := st.close(); err != nil {
		r.log.Debug("close the broken store", "err", err)
	}
}

// merge merges the store's contents with the blocks in memory. The caller holds r.mu.
func (r *Ring) merge(loaded contents) {
	r.merges++
	open := loaded.open
	if loaded.lost != nil {
		r.metrics.errors.Inc()
		r.log.Warn("part of the newest block is lost", "dir", r.cfg.Dir, "err", loaded.lost)
	}
	if r.seqKnown {
		// The ring has reopened its own store. Memory holds complete copies of the blocks in both
		// places. Closed blocks that were written just before the failure need no second write.
		r.waiting = slices.DeleteFunc(r.waiting, func(b *block) bool {
			return slices.ContainsFunc(loaded.blocks, func(info BlockInfo) bool { return b.had(info.Seq) })
		})
		for _, b := range r.inMemory() {
			if open != nil && b.had(open.seq) {
				open = nil
			}
		}
	}
	r.seqKnown = true
	r.stored = loaded.blocks
	r.nextSeq = max(r.nextSeq, loaded.nextSeq)
	if open != nil && loaded.lost != nil {
		// The records after the damage would remain among future ones. Under a new sequence number,
		// the next record holds the whole block.
		open.seq = r.allocSeq()
		open.stored = extent{}
	}
	r.renumber()
	if open != nil {
		if r.open == nil && len(r.waiting) == 0 {
			r.open, open.resumed = open, true
		} else {
			r.waiting = append([]*block{open}, r.waiting...)
		}
	}
}

// had reports whether seq is or was the block's sequence number.
func (b *block) had(seq uint64) bool { return seq == b.seq || slices.Contains(b.earlier, seq) }

// renumber gives the blocks in memory sequence numbers above all stored ones, because it is unknown
// which of their parts are on disk.
func (r *Ring) renumber() {
	for _, b := range r.inMemory() {
		b.earlier = append(b.earlier, b.seq)
		b.seq = r.allocSeq()
		b.stored = extent{}
	}
}

func (r *Ring) allocSeq() uint64 {
	r.nextSeq++
	return r.nextSeq - 1
}

func (r *Ring) openSlots() int {
	if r.open == nil {
		return 0
	}
	return r.open.info(r.open.last).Slots
}
