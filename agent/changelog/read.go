package changelog

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/rollcall-metrics/rollcall/agent/filestore"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

const (
	// maxEntries limits the distinct versions and events that one query holds in memory.
	maxEntries = 25_000
	// maxOutlineEntries replaces it for [state.Filter.Outlines], whose versions are smaller. A pod usually has
	// three, so two weeks of a CronJob that runs every minute take 60,000, or 80,000 if every run fails.
	maxOutlineEntries = 100_000
)

var errTooMany = errors.New("the node's change log has too many changes in this period")

// A block is the address of a file.
type block struct {
	files *filestore.Store
	node  string
	id    filestore.ID
}

// blocks lists the blocks of a node that overlap a period, sorted by their start within each store.
func (s *Store) blocks(node string, p period.Period) (all []block) {
	for _, files := range []*filestore.Store{s.cfg.Copies, s.cfg.Own} {
		if files == s.cfg.Own && node != s.cfg.Node {
			continue // The disk came from another node.
		}
		for _, id := range files.Blocks(node, Kind) {
			if id.From < p.To && id.To > p.From {
				all = append(all, block{files, node, id})
			}
		}
	}
	return all
}

// Watched reports whether the log of a node has the second at. It decodes only the heads of blocks.
func (s *Store) Watched(node string, at int64) bool {
	second := period.Period{From: at, To: at + 1}
	return slices.ContainsFunc(s.blocks(node, second), func(b block) bool {
		entries, _ := b.files.Entries(node, b.id) // without them, the aggregator sends its whole log
		for _, entry := range slices.Backward(entries) {
			if h, in := openBlock(entry, new(roomFor(entry))); in.err == nil && len(h.Watched.Within(second)) > 0 {
				return true
			}
		}
		return false
	})
}

// Read applies tail to the log of a node without storing it, and returns the part that f selects. If
// tail is partial, [Store.Watched] must have reported its first second. Read calls progress after each
// block, and after each step that copies the log.
func (s *Store) Read(ctx context.Context, node string, f *state.Filter, tail state.Update, progress func()) (state.Log, error) {
	r, needed, joint := s.newReader(ctx, f), f.Period, tail.Watched.Bounds().From
	if tail.Partial { // It needs the state at its start, even if that is before the period.
		needed.From = min(needed.From, joint)
	}
	limit := maxEntries
	if f.Outlines {
		limit = maxOutlineEntries
	}
	for _, b := range s.blocks(node, needed) {
		if _, err := r.add(b); err != nil {
			return state.Log{}, fmt.Errorf("read the change log of %s: %w", node, err)
		}
		if r.merger.Len() > limit {
			return state.Log{}, fmt.Errorf("%w (over %d); select a shorter period, a namespace or fewer pods", errTooMany, limit)
		}
		progress()
	}
	stored := r.merger.Log()
	progress()
	if ctx.Err() != nil {
		return state.Log{}, context.Cause(ctx)
	}
	if tail.Partial && joint >= needed.To { // That block was not read.
		stored.Watched = stored.Watched.Union(period.Set{{From: joint, To: joint + 1}})
	}
	l, err := stored.Apply(tail)
	progress()
	if ctx.Err() != nil {
		return state.Log{}, context.Cause(ctx)
	}
	return l.Select(f), err // A filter by time drops deletions, so it must follow the merge.
}

// A reader merges the selected parts of blocks.
type reader struct {
	decoder
	ctx    context.Context
	store  *Store
	merger *state.Merger
}

func (s *Store) newReader(ctx context.Context, f *state.Filter) *reader {
	return &reader{decoder: newDecoder(f), ctx: ctx, store: s, merger: state.NewMerger(f.Outlines)}
}

// add reads a block, and returns its selected part. That is nil if the block is gone or damaged.
func (r *reader) add(b block) (*state.Log, error) {
	if r.ctx.Err() != nil {
		return nil, context.Cause(r.ctx)
	}
	entries, err := b.files.Entries(b.node, b.id)
	if len(entries) == 0 {
		return nil, err
	}
	l, err := r.decodeAll(b.id, entries)
	if err != nil {
		r.store.metrics.invalid.Inc()
		r.store.log.Debug("invalid block of a change log skipped", "node", b.node, "from", b.id.From, "err", err)
		return nil, nil
	}
	r.merger.Add(l)
	return &l, nil
}
