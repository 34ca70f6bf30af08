package filestore

import (
	"bytes"
	"context"
	"errors"
	"io"
	"io/fs"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/rollcall-metrics/rollcall/agent/ring"
	"github.com/rollcall-metrics/rollcall/pkg/chunk"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/period"
)

// errDeleted is the error for a block that was deleted after a query or a transfer selected it.
var errDeleted = errors.New("the block has just been deleted")

// A History serves queries about one node, as a ring does. For the agent's own node, it joins the
// ring and the restored copy. It always reads the store's current contents.
type History struct {
	ring.Reader
	store *Store
	node  string
}

// History returns the history of a node. ok is false if that is another node and the store has no
// copy of it.
func (s *Store) History(node string) (h *History, ok bool) {
	h = &History{store: s, node: node}
	h.Copy = h.copied
	if node == s.cfg.Node {
		h.Ring = s.cfg.Ring
	} else if s.copyOf(node) == nil {
		return nil, false
	}
	return h, true
}

// copyOf returns the copy of a node, or nil.
func (s *Store) copyOf(node string) *nodeCopy {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.copies[node]
}

// Periods returns the periods of all intact blocks. It never waits for the disk.
func (h *History) Periods() period.Set {
	var periods period.Set
	h.store.mu.Lock()
	if c := h.store.copies[h.node]; c != nil {
		periods = c.periods(kindSamples)
	}
	h.store.mu.Unlock()
	if h.Ring != nil {
		return periods.Union(h.Ring.Periods())
	}
	return periods
}

// Resolution returns the sampling interval of the copy's newest block, or 0 if that is unknown. It
// reads each new block once.
func (h *History) Resolution(ctx context.Context) time.Duration {
	s := h.store
	s.mu.Lock()
	c := s.copies[h.node]
	if c == nil {
		s.mu.Unlock()
		return 0
	}
	var newest ring.BlockID
	for _, f := range c.files {
		if f.Kind == kindSamples && f.To > newest.To {
			newest = f.BlockID
		}
	}
	resolution, known := c.resolution, c.resolutionFrom == newest.From
	s.mu.Unlock()
	for _, pods := range []bool{false, true} { // a sample may lack the node's own metrics
		if known {
			break
		}
		for b, err := range h.Chunks(ctx, model.Query{Pods: pods, From: newest.From, To: newest.To}) {
			if first, damaged := chunk.Parse(b); err == nil && damaged == nil {
				resolution, known = first.Resolution, true
				s.mu.Lock()
				c.resolution, c.resolutionFrom = resolution, newest.From
				s.mu.Unlock()
				break
			}
		}
	}
	return resolution
}

// Scrape calls [ring.Ring.Scrape]. For a copy, ok is always false.
func (h *History) Scrape(to int64) (slot int64, scrape model.Scrape, ok bool) {
	if h.Ring == nil {
		return 0, model.Scrape{}, false
	}
	return h.Ring.Scrape(to)
}

// Await calls [ring.Ring.Await]. For a copy, it returns at once.
func (h *History) Await(ctx context.Context, slot int64) {
	if h.Ring != nil {
		h.Ring.Await(ctx, slot)
	}
}

// Late calls [ring.Ring.Late]. For a copy, it returns false.
func (h *History) Late(slot int64) bool { return h.Ring != nil && h.Ring.Late(slot) }

// copied implements [ring.Reader.Copy].
func (h *History) copied(from, to int64) (blocks []ring.CopiedBlock) {
	s := h.store
	s.mu.Lock()
	defer s.mu.Unlock()
	c := s.copies[h.node]
	if c == nil {
		if h.Ring == nil { // an empty result would look complete
			blocks = append(blocks, ring.CopiedBlock{Open: func() (*ring.Table, func(error), error) { return nil, nil, ErrNotHeld }})
		}
		return blocks
	}
	for _, f := range c.files {
		if id := f.ID; id.Kind == kindSamples && id.From <= to && id.To > from && c.find(id) == f {
			blocks = append(blocks, ring.CopiedBlock{BlockID: id.BlockID, Open: func() (*ring.Table, func(error), error) {
				return s.openTable(c, id)
			}})
		}
	}
	return blocks
}

// open opens the file that now holds a block. That may be a later version of the block. If the
// block has expired, the file is nil.
func (s *Store) open(c *nodeCopy, id ID) (in vfs.File, f file, err error) {
	for {
		s.mu.Lock()
		found, expired, tried := c.find(id), id.To <= s.horizon, f.path
		if found != nil {
			f = *found
		}
		s.mu.Unlock()
		switch {
		case found == nil && expired:
			return nil, f, nil
		case found == nil:
			return nil, f, errDeleted
		case f.path != tried:
			if in, err = s.fs.Open(f.path); err == nil {
				return in, f, nil
			}
			if errors.Is(err, fs.ErrNotExist) {
				continue // another file may have replaced it
			}
		}
		s.noteRead(c, f.path, err)
		return nil, f, err
	}
}

// openTable implements [ring.CopiedBlock.Open].
func (s *Store) openTable(c *nodeCopy, id ID) (*ring.Table, func(error), error) {
	in, f, err := s.open(c, id)
	if in == nil {
		return nil, nil, err
	}
	done := func(err error) {
		_ = in.Close() // it was only read
		if err != nil || !f.failing.IsZero() {
			s.noteRead(c, f.path, err)
		}
	}
	if !f.isLog() {
		return tableIn(in, f.size), done, nil
	}
	table, err := s.seal(in, &f)
	if err != nil {
		done(err)
		return nil, nil, err
	}
	return &ring.Table{Data: bytes.NewReader(table), Size: int64(len(table))}, done, nil
}

// tableIn returns the table in a file of that size.
func tableIn(in io.ReaderAt, size int64) *ring.Table {
	return &ring.Table{Data: io.NewSectionReader(in, headerSize, size-headerSize), Size: size - headerSize}
}
