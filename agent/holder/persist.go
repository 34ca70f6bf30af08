package holder

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"slices"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/rollcall-metrics/rollcall/pkg/copies"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
)

// ordersFile is the file in the data directory that holds the unfinished orders, as a JSON list of
// [copies.Hold]. It is not synced, because aggregators repeat an order that was lost.
const ordersFile = "orders.json"

// persist resumes the saved orders, and then saves the unfinished ones at each token in save. It has
// its own goroutine, so that a hanging disk delays no response.
func (h *Holder) persist(ctx context.Context, save <-chan struct{}) {
	path, saving := h.cfg.FS.PathJoin(h.cfg.Dir, ordersFile), obs.NewTransitionLog(h.log, "file of orders")
	saved := []byte("null")
	switch content, err := readFile(h.cfg.FS, path); {
	case err == nil:
		saved = content
		saving.Set(h.resume(content))
	case !errors.Is(err, fs.ErrNotExist):
		saving.Set(err)
	}
	for ctx.Err() == nil {
		select {
		case <-ctx.Done():
		case <-save:
		}
		content, err := json.Marshal(h.unfinished())
		if err == nil && !bytes.Equal(content, saved) {
			if err = writeFile(h.cfg.FS, path, content); err == nil {
				saved = content
			}
			saving.Set(err)
		}
	}
}

// resume schedules saved orders, except where a newer one has arrived. The store keeps the copies
// and their grants itself, so the task for a copy that was dropped ends at its first transfer.
func (h *Holder) resume(content []byte) error {
	var orders []copies.Hold
	if err := json.Unmarshal(content, &orders); err != nil {
		return err
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, order := range orders {
		if validate(order) == nil && h.tasks[order.Node] == nil && len(h.tasks) < maxTasks {
			h.managed.Store(true)
			h.schedule(order)
		}
	}
	return nil
}

// unfinished returns the orders that have sources left, sorted by node.
func (h *Holder) unfinished() []copies.Hold {
	h.mu.Lock()
	defer h.mu.Unlock()
	var orders []copies.Hold
	for _, t := range h.tasks {
		orders = append(orders, copies.Hold{Node: t.node, From: slices.Clone(t.from), Grant: t.grant})
	}
	slices.SortFunc(orders, func(a, b copies.Hold) int { return cmp.Compare(a.Node, b.Node) })
	return orders
}

func readFile(fs vfs.FS, path string) ([]byte, error) {
	f, err := fs.Open(path)
	if err != nil {
		return nil, err
	}
	content, err := io.ReadAll(io.LimitReader(f, maxOrdersBytes))
	return content, errors.Join(err, f.Close())
}

// writeFile replaces a file atomically.
func writeFile(fs vfs.FS, path string, content []byte) error {
	f, err := fs.Create(path+".new", vfs.WriteCategoryUnspecified)
	if err != nil {
		return err
	}
	_, err = f.Write(bytes.Clone(content)) // a vfs.File may modify its argument
	if err := errors.Join(err, f.Close()); err != nil {
		return err
	}
	return fs.Rename(path+".new", path)
}
