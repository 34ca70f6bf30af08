package ring

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/chunk"
	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// A block holds 15 min of samples in memory. It is the open block, or a closed one that is not
// written yet.
type block struct {
	seq        uint64
	earlier    []uint64 // previous sequence numbers, under which parts may be stored
	start      int64    // Unix seconds
	resolution time.Duration
	chunkSet                  // the chunks of the node and its pods
	extensions chunkSet       // see extension.go
	sampled    []bool         // by slot index: whether the slot has samples
	missed     map[int]string // by slot index: the reason why the slot has none
	last       int            // index of the last sampled slot; −1 before the first
	stored     extent         // of the records on disk
	resumed    bool           // the last slot is from the previous run
}

// A chunkSet is a set of chunks that grow together.
type chunkSet struct {
	header  chunk.Header // common to all chunks, except for the pod
	without model.Metrics
	groups  []*chunk.Builder
	index   map[model.PodRef]int
}

func newBlock(seq uint64, start int64, resolution time.Duration) *block {
	header := chunk.Header{Block: start, Resolution: resolution}
	return &block{
		seq: seq, start: start, resolution: resolution,
		chunkSet:   chunkSet{header: header, without: model.Derived | model.Extended, index: map[model.PodRef]int{}},
		extensions: chunkSet{header: header, without: model.Derived, index: map[model.PodRef]int{}},
		sampled:    make([]bool, model.BlockSeconds/int64(resolution/time.Second)),
		missed:     map[int]string{},
		last:       -1,
	}
}

// slotIndex is the slot's index in the block; ok is false if it is not in it.
func (b *block) slotIndex(slot int64) (i int, ok bool) {
	d, step := slot-b.start, int64(b.resolution/time.Second)
	if d < 0 || d >= model.BlockSeconds || d%step != 0 {
		return 0, false
	}
	return int(d / step), true
}

func (b *block) slot(index int) int64 {
	return b.start + int64(index)*int64(b.resolution/time.Second)
}

// accepts reports whether the slot can be appended: it lies in the block, has the block's resolution
// and follows the last sampled slot.
//
// A block of the previous run accepts only the very next slot. That run may have passed later
// samples to holders without storing them. The block's period must not include those, or they
// would not be restored, and the block would replace them in the copies.
func (b *block) accepts(slot int64, resolution time.Duration) bool {
	i, ok := b.slotIndex(slot)
	return ok && b.resolution == resolution && i > b.last && (!b.resumed || i == b.last+1)
}

// first returns the first sampled slot. One always exists, because a block begins with a sample.
func (b *block) first() int64 { return b.slot(slices.Index(b.sampled, true)) }

// append adds one slot's samples. It skips a group if its chunk rejects the samples or its name is
// too long for a record, and returns an error for each such group.
func (b *block) append(slot int64, s *model.Scrape) (refused []error) {
	i, _ := b.slotIndex(slot)
	for j := range s.Groups {
		g := &s.Groups[j]
		if err := b.chunkSet.append(slot, g); err != nil {
			refused = append(refused, fmt.Errorf("pod %s/%s: %w", g.Pod.Namespace, g.Pod.Name, err))
		}
	}
	for _, g := range extensionGroups(s) {
		if err := b.extensions.append(slot, &g); err != nil {
			namespace, claim := parseExtensionRef(g.Pod)
			refused = append(refused, fmt.Errorf("namespace %q, volume %q: %w", namespace, claim, err))
		}
	}
	b.sampled[i], b.last, b.resumed = true, i, false
	delete(b.missed, i)
	return refused
}

func (s *chunkSet) append(slot int64, g *model.PodSamples) error {
	for _, name := range []string{g.Pod.Namespace, g.Pod.Name, g.Pod.UID} {
		if len(name) > model.MaxName {
			return fmt.Errorf("name of %d bytes", len(name))
		}
	}
	if g.Pod.Namespace != "" && g.Pod.Namespace[0] == packLead {
		return errors.New("invalid namespace")
	}
	n := len(s.groups)
	err := s.group(g.Pod).Append(slot, g.Samples)
	if err != nil && len(s.groups) > n { // remove the new group, which is empty
		s.groups = s.groups[:n]
		delete(s.index, g.Pod)
	}
	return err
}

// group returns the pod's group, and creates it if necessary.
func (s *chunkSet) group(pod model.PodRef) *chunk.Builder {
	i, ok := s.index[pod]
	if !ok {
		i = len(s.groups)
		s.index[pod] = i
		h := s.header
		h.Pod = pod
		g := chunk.NewBuilder(h)
		g.Without = s.without
		s.groups = append(s.groups, g)
	}
	return s.groups[i]
}

// miss records the reason why a slot has no samples.
func (b *block) miss(slot int64, reason string) {
	if i, ok := b.slotIndex(slot); ok && !b.sampled[i] {
		b.missed[i] = reason
	}
}

// latest returns the samples of the block's last slot.
func (b *block) latest() (slot int64, scrape model.Scrape, ok bool) {
	if b.last < 0 {
		return 0, scrape, false
	}
	slot = b.slot(b.last)
	for _, g := range b.groups {
		if at, samples, ok := g.Last(); ok && at == slot {
			scrape.Groups = append(scrape.Groups, model.PodSamples{Pod: g.Header().Pod, Samples: samples})
		}
	}
	return slot, scrape, true
}

// allGroups returns the regular groups and the extension groups.
func (b *block) allGroups() []*chunk.Builder { return slices.Concat(b.groups, b.extensions.groups) }

// info describes the block. Slots after the index until lie in the future and are not gaps.
func (b *block) info(until int) BlockInfo {
	info := BlockInfo{
		Seq: b.seq, Start: b.start, Resolution: int64(b.resolution / time.Second),
		Groups: len(b.groups) + len(b.extensions.groups), Extensions: len(b.extensions.groups),
	}
	for i, sampled := range b.sampled {
		if sampled {
			if info.Slots == 0 {
				info.First = b.slot(i)
			}
			info.Slots++
			info.Last = b.slot(i)
			continue
		}
		if i > until {
			break
		}
		reason := b.missed[i]
		if reason == "" {
			reason = "not known: the agent was not running, was restarted since, or its clock jumped"
		}
		if n := len(info.Gaps); n > 0 && info.Gaps[n-1].Why == reason && info.Gaps[n-1].To == b.slot(i-1) {
			info.Gaps[n-1].To = b.slot(i)
			continue
		}
		info.Gaps = append(info.Gaps, Gap{From: b.slot(i), To: b.slot(i), Why: reason})
	}
	for _, g := range b.allGroups() {
		info.Bytes += int64(len(g.Body()))
	}
	return info
}
