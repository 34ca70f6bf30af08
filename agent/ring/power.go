package ring

import (
	"encoding/json"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/copies"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/period"
)

// A bootRecord shows whether the kernel has stopped while the directory had unsynced writes. The stored data
// cannot show that: it only ends earlier.
type bootRecord struct {
	// Boot is [Config.Boot] while a process leaves writes unsynced, and Since its first slot, in Unix seconds.
	Boot  string `json:"boot,omitempty"`
	Since int64  `json:"since,omitempty"`
	// Losses is the value of [Ring.PowerLosses]. An agent may restart before an aggregator has read them.
	Losses period.Set `json:"losses,omitempty"`
}

// PowerLosses returns the time for which the latest power losses may have taken samples. Each period begins at
// the end of the samples that have survived.
func (r *Ring) PowerLosses() period.Set {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.powerLosses
}

// beginUse returns the power losses of a store with some contents. Unless the store is read-only, it records that this
// process writes to it. Only the writer calls it.
func (r *Ring) beginUse(loaded contents, readOnly bool) period.Set {
	if r.cfg.Boot == "" {
		return nil
	}
	var last bootRecord
	_ = json.Unmarshal([]byte(r.dir.read(bootName)), &last) // Earlier agents wrote none, and synced all writes.
	next := bootRecord{Losses: period.Of(last.Losses...)}
	if last.Boot != "" && last.Boot != r.cfg.Boot {
		// If the kubelet hung before the power failed, this is too early. Lost scrapes of a node that was not ready, and
		// that has no surviving holder, then count as its downtime.
		from := max(loaded.end(), last.Since)
		slots := (copies.Writeback + r.cfg.Resolution - 1).Truncate(r.cfg.Resolution)
		next.Losses = next.Losses.Union(period.Set{{From: from, To: from + int64(slots/time.Second)}})
		next.Losses = next.Losses[max(0, len(next.Losses)-copies.MaxPowerLosses):]
		if !slices.Equal(next.Losses, r.PowerLosses()) {
			r.log.Warn("the node lost power, or restarted before its agent had stopped, so the disk may lack its last writes", "after", time.Unix(from, 0).UTC())
		}
	}
	if readOnly {
		return next.Losses
	}
	if !r.cfg.SyncWrites {
		next.Boot = r.cfg.Boot
		next.Since = model.SlotOf(time.Now(), r.cfg.Resolution)
	}
	if err := r.dir.writeBoot(next); err != nil {
		r.log.Warn("a power loss may be reported only as a gap", "dir", r.cfg.Dir, "err", err)
	}
	return next.Losses
}

// endUse records that the node's own data is synced. Only the writer calls it.
func (r *Ring) endUse() error {
	if r.cfg.Boot == "" {
		return nil
	}
	return r.dir.writeBoot(bootRecord{Losses: r.PowerLosses()})
}

// end returns the end of the block that was written last, in Unix seconds, or 0.
func (l *contents) end() int64 {
	switch {
	case l.open != nil:
		return l.open.id().To
	case len(l.blocks) > 0:
		return l.blocks[len(l.blocks)-1].id().To
	}
	return 0
}

// writeBoot replaces the record atomically, and syncs it.
func (d *directory) writeBoot(record bootRecord) error {
	const temp = bootName + ".new"
	text, _ := json.Marshal(record) // cannot fail for strings and numbers
	if err := d.write(temp, string(text)); err != nil {
		return err
	}
	if err := d.fs.Rename(d.join(temp), d.join(bootName)); err != nil {
		return err
	}
	return d.sync(d.path)
}
