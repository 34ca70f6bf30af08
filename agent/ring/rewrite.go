package ring

import (
	"errors"
	"fmt"
	"slices"

	"github.com/cockroachdb/pebble/v2"

	"github.com/rollcall-metrics/rollcall/pkg/chunk"
)

// rewrittenName is the name of a store that has been replaced by its rewritten version, until it is deleted.
const rewrittenName = "ring.rewritten"

// dropRewritten deletes that store, if it exists. The new one must be in place.
func (d *directory) dropRewritten() error {
	if !d.exists(rewrittenName) {
		return nil
	}
	if err := d.sync(d.path); err != nil {
		return err
	}
	return d.fs.RemoveAll(d.join(rewrittenName))
}

// prepareRewrite writes a new store with the blocks of a read-only one in format 1, if [Config.Format] needs that. It
// reports whether it has. After a failure, the ring goes on with the old store.
func (r *Ring) prepareRewrite(old *store, loaded contents) bool {
	if r.Format() != chunk.Rows || !slices.ContainsFunc(loaded.blocks, func(b BlockInfo) bool { return b.isPacked() }) {
		return false
	}
	if err := r.copyAsRows(old, loaded); err != nil {
		_ = r.dir.fs.RemoveAll(r.dir.join(newName)) // on failure, the next Open removes it
		r.metrics.errors.Inc()
		r.log.Error("cannot rewrite the ring in format 1; make room and restart the agent before a rollback", "dir", r.cfg.Dir, "err", err)
		return false
	}
	return true
}

// finishRewrite replaces the closed store with the new one, and opens that. After a crash, either store is whole.
func (r *Ring) finishRewrite() (*store, contents, error) {
	err := r.dir.fs.Rename(r.dir.join(storeName), r.dir.join(rewrittenName))
	if err == nil {
		err = r.dir.finishSwitch()
	}
	if err == nil {
		err = r.dir.dropRewritten()
	}
	if err != nil {
		return nil, contents{}, fmt.Errorf("rewrite the ring in %s: %w", r.cfg.Dir, err)
	}
	r.log.Info("the ring was rewritten in format 1", "dir", r.cfg.Dir)
	return r.load(false)
}

func (r *Ring) copyAsRows(old *store, loaded contents) error {
	st, err := r.newStore(newName)
	if err != nil {
		return err
	}
	err = old.eachBlock(loaded.blocks, chunk.Rows, func(b *closedBlock) error {
		if err := r.checkSpace(); err != nil {
			return err
		}
		return st.writeBlock(b)
	})
	if err == nil {
		err = copyRecords(st, old)
	}
	if err == nil {
		err = st.db.Flush()
	}
	return errors.Join(err, st.broken(), st.close())
}

// copyRecords copies those of the open block, without a sync.
func copyRecords(to, from *store) error {
	it, err := from.db.NewIter(&pebble.IterOptions{LowerBound: []byte{keyRecord}, UpperBound: []byte{keyRecord + 1}})
	if err != nil {
		return err
	}
	for it.First(); it.Valid() && err == nil; it.Next() {
		record, _ := it.ValueAndErr() // it.Close returns the error
		err = to.db.Set(it.Key(), record, pebble.NoSync)
	}
	return errors.Join(err, it.Close())
}
