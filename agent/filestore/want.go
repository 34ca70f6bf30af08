package filestore

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
)

const (
	// maxHave limits the files in a Want. It allows for 170 days of samples, or 85 days with series.
	maxHave = 1 << 14
	// MaxWant is an upper bound on the size of a [Want] as JSON, in bytes.
	MaxWant = maxHave * 128
)

// A Want selects the files that a holder lacks.
type Want struct {
	// Have lists the holder's files.
	Have []ID `json:"have,omitempty"`
	// After excludes the blocks that end at or before this time, in Unix seconds. The holder has
	// expired or evicted them.
	After int64 `json:"after,omitempty"`
	// SeriesAfter is like After, but applies only to [KindSeries]. Older agents ignore it.
	SeriesAfter int64 `json:"seriesAfter,omitempty"`
	// Kind, if not empty, excludes the blocks of other kinds. Older agents ignore it.
	Kind string `json:"kind,omitempty"`
	// Entries is set if the holder accepts the entries of logs. Holders of 52dc209 get the whole open block
	// with the next slot instead.
	Entries bool `json:"entries,omitempty"`
	// Columns is set if the holder accepts blocks of samples in format 2. Holders up to ddd9cfb do not.
	Columns bool `json:"columns,omitempty"`
}

// ParseWant decodes a holder's [Want] from JSON. It first limits the number of values, because three
// bytes of JSON can become one [ID].
func ParseWant(text []byte) (w Want, err error) {
	const fields = 4 // of an ID
	if bytes.Count(text, []byte(",")) > maxHave*fields+1 {
		return w, fmt.Errorf("it has more than %d files", maxHave)
	}
	err = json.Unmarshal(text, &w)
	return w, err
}

// Want returns the argument for a source's [Store.Send]. For the agent's own node, it also excludes
// the blocks of the ring and of [Config.Own].
func (s *Store) Want(node string) Want {
	w := Want{Have: slices.Concat(s.ids(s.copyOf(node)), s.ringIDs(node), s.ownIDs(node)), Kind: s.cfg.Kind, Entries: len(s.cfg.Sealers) > 0}
	w.Columns = !s.needsRows()
	w.limit()
	s.mu.Lock()
	defer s.mu.Unlock()
	w.After = s.horizon
	if c := s.copies[node]; c != nil {
		w.After, w.SeriesAfter = max(w.After, c.EvictedBefore), max(w.SeriesAfter, c.SeriesEvictedBefore)
	}
	return w
}

// ids lists the files of a copy, which may be nil.
func (s *Store) ids(c *nodeCopy) []ID {
	ids, _ := s.changedSince(c, 0)
	return ids
}

// changedSince lists the files of a copy that were added or extended after a revision of the store. It also
// returns the argument for the next call. c may be nil.
func (s *Store) changedSince(c *nodeCopy, revision uint64) (ids []ID, next uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if c == nil || c.revision <= revision {
		return nil, revision
	}
	for _, f := range c.files {
		if f.revision > revision {
			ids = append(ids, f.ID)
		}
	}
	return ids, c.revision
}

// ringIDs lists the ring's blocks if node is the agent's own.
func (s *Store) ringIDs(node string) (ids []ID) {
	if node == s.cfg.Node {
		for _, b := range s.cfg.Ring.Blocks() {
			ids = append(ids, ID{kindSamples, b})
		}
	}
	return ids
}

// ownIDs lists the blocks of [Config.Own] if node is the agent's own.
func (s *Store) ownIDs(node string) (ids []ID) {
	for _, own := range s.ownStores(node) {
		ids = append(ids, own.ids(own.copyOf(node))...)
	}
	return ids
}

func (s *Store) ownStores(node string) []*Store {
	if node != s.cfg.Node {
		return nil
	}
	return s.cfg.Own
}
