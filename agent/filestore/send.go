package filestore

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/rollcall-metrics/rollcall/agent/ring"
	"github.com/rollcall-metrics/rollcall/pkg/chunk"
)

// Send writes the wanted part of a node's history to w, for [Store.Receive]. The history of the
// agent's own node is its ring, its restored copy and the blocks of [Config.Own].
//
// If follow is set and the node is the agent's own, Send continues with each new slot and entry until ctx
// is done or an error occurs. It then writes at least once for each slot that is appended or missed.
// A reader that falls a whole block behind ends it with [ring.ErrCutOff].
//
// Send calls the Flush method of w, if there is one. The caller must limit how long a write blocks.
func (s *Store) Send(ctx context.Context, w io.Writer, node string, want Want, follow bool) error {
	if node != s.cfg.Node && s.copyOf(node) == nil {
		return ErrNotHeld
	}
	out := s.newSender(w, node, want)
	if follow && node == s.cfg.Node {
		out.follower = s.cfg.Ring.Follow()
		if want.Entries {
			out.logs = map[*Store]position{}
		}
	}
	if err := out.run(ctx); err != nil {
		return fmt.Errorf("send the history of %s: %w", node, err)
	}
	return nil
}

// A sender is the state of one call of Send.
type sender struct {
	store              *Store
	w                  io.Writer
	node               string
	after, seriesAfter int64
	kind               string
	columns            bool           // see [Want.Columns]
	has                map[ID]int64   // the end of each block that the holder has, by its ID without the end
	follower           *ring.Follower // nil unless the holder follows
	wake               <-chan struct{}
	logs               map[*Store]position // nil unless the holder follows logs
	// handled has the revision of each store up to which all wanted files were sent.
	handled map[*Store]uint64
}

func (s *Store) newSender(w io.Writer, node string, want Want) *sender {
	out := &sender{store: s, w: w, node: node, after: want.After, seriesAfter: want.SeriesAfter, kind: want.Kind, has: map[ID]int64{}, handled: map[*Store]uint64{}}
	out.columns = want.Columns
	for _, id := range want.Have {
		out.sent(id)
	}
	return out
}

func (o *sender) sent(id ID) {
	to := id.To
	id.To = 0
	o.has[id] = max(o.has[id], to)
}

func (o *sender) wanted(id ID) bool {
	to := id.To
	id.To = 0
	return to > o.after && (!id.isSeries() || to > o.seriesAfter) && to > o.has[id] && (o.kind == "" || o.kind == id.Kind)
}

func (o *sender) run(ctx context.Context) error {
	own := o.store.ringIDs(o.node) // later blocks of the ring come from the follower
	for ; ; own = nil {
		var written <-chan struct{} // nil if each entry would cost a whole block
		if o.logs != nil {
			written = o.store.written.Changed()
		}
		// A restored copy may grow while the holder follows.
		if err := o.files(ctx, own); err != nil {
			return err
		}
		if err := o.ownFiles(); err != nil {
			return err
		}
		if _, err := o.w.Write(newFrame(ID{Kind: kindCurrent}, nil)); err != nil {
			return err
		}
		if err := flush(o.w); err != nil || o.follower == nil {
			return err
		}
		select {
		case <-o.wake:
		case <-written:
		case <-ctx.Done(): // a stopping agent still sends its last slot and its last changes
			return cmp.Or(o.records(), o.ownFiles(), ctx.Err())
		}
	}
}

// files writes the wanted blocks among own and those of the copy, newest first and series last. New
// records take precedence.
func (o *sender) files(ctx context.Context, own []ID) error {
	c := o.store.copyOf(o.node)
	ids, revision := o.store.changedSince(c, o.handled[o.store])
	o.handled[o.store] = revision
	ids = slices.DeleteFunc(append(ids, own...), func(id ID) bool { return !o.wanted(id) })
	slices.SortStableFunc(ids, func(a, b ID) int { return cmp.Or(seriesLast(a, b), cmp.Compare(b.To, a.To)) })
	for _, id := range ids {
		if err := cmp.Or(ctx.Err(), o.records()); err != nil {
			return err
		}
		if !o.wanted(id) {
			continue
		}
		var err error
		if slices.Contains(own, id) {
			err = o.ringBlock(id)
		} else if err = o.copiedBlock(c, id); errors.Is(err, errDeleted) && o.store.copyOf(o.node) == c {
			continue // evicted, so it is no longer part of the copy
		}
		if err != nil {
			return err
		}
		o.sent(id)
	}
	return o.records()
}

// ownFiles writes the wanted blocks of [Config.Own], newest first. It skips a block that cannot be
// read until its next call, so that a failing disk does not interrupt the samples.
func (o *sender) ownFiles() error {
	for _, own := range o.store.ownStores(o.node) {
		if err := o.filesOf(own); err != nil {
			return err
		}
	}
	return nil
}

func (o *sender) filesOf(own *Store) error {
	c := own.copyOf(o.node)
	ids, revision := own.changedSince(c, o.handled[own])
	for _, id := range slices.Backward(ids) {
		if !o.wanted(id) {
			continue
		}
		if err := o.records(); err != nil {
			return err
		}
		frame := o.newEntries(own, c, id)
		if frame == nil {
			var block bytes.Buffer
			if own.sendFile(&block, c, id) != nil {
				revision = o.handled[own]
				continue
			}
			frame = block.Bytes()
		}
		if _, err := o.w.Write(frame); err != nil {
			return err
		}
		o.sent(id)
	}
	o.handled[own] = revision
	return nil
}

func (o *sender) ringBlock(id ID) error {
	table, now, err := o.store.cfg.Ring.Export(id.BlockID)
	if err == nil && !o.columns {
		table, err = ring.ConvertTable(table, chunk.Rows)
	}
	if err == nil {
		_, err = o.w.Write(newFrame(ID{kindSamples, now}, table))
	}
	return err
}

func (o *sender) copiedBlock(c *nodeCopy, id ID) error {
	if id.Kind == kindSamples && !o.columns {
		return o.store.sendAsRows(o.w, c, id)
	}
	return o.store.sendFile(o.w, c, id)
}

// records writes the samples that are new in the ring.
func (o *sender) records() error {
	for o.follower != nil {
		record, id, wake, err := o.follower.Next()
		o.wake = wake
		if record == nil {
			return err
		}
		if _, err := o.w.Write(newFrame(ID{kindRecord, id}, record)); err != nil {
			return err
		}
		o.sent(ID{kindSamples, id})
	}
	return nil
}

// sendFile writes a block of a copy as one frame. A log is sent as a closed block.
func (s *Store) sendFile(w io.Writer, c *nodeCopy, id ID) error {
	in, f, err := s.open(c, id)
	if in == nil {
		return err
	}
	defer in.Close()
	return s.sendOpened(w, c, in, f)
}

// sendOpened is like sendFile for the result of [Store.open].
func (s *Store) sendOpened(w io.Writer, c *nodeCopy, in vfs.File, f file) error {
	if f.isLog() {
		table, err := s.seal(in, &f)
		s.noteRead(c, f.path, err)
		if err == nil {
			_, err = w.Write(newFrame(f.ID, table))
		}
		return err
	}
	out := &watchedWriter{w: w}
	h, err := readFileHeader(in, f.ID)
	if err == nil {
		err = h.copyFrame(out, in)
	}
	if !out.failed {
		s.noteRead(c, f.path, err)
	}
	return err
}

// A watchedWriter distinguishes the errors of a writer from those of a file that is copied to it.
type watchedWriter struct {
	w      io.Writer
	failed bool
}

func (w *watchedWriter) Write(b []byte) (int, error) {
	n, err := w.w.Write(b)
	w.failed = w.failed || err != nil
	return n, err
}

func flush(w io.Writer) error {
	switch w := w.(type) {
	case interface{ Flush() error }:
		return w.Flush()
	case interface{ Flush() }:
		w.Flush()
	}
	return nil
}
