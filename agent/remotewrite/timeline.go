package remotewrite

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/chunk"
	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// A tick is a slot in which series can end.
type tick struct {
	slot int64 // Unix seconds
	// complete are the kinds of which the slot lists every entity. An entity of such a kind
	// has ended if it has no sample in the slot.
	complete model.Kinds
}

// staleAfter returns the seconds after the node's last sample at which all its series end. That is a
// whole number of slots, and at least a minute, so that a restart of the agent or the kubelet ends
// no series.
func staleAfter(resolution time.Duration) int64 {
	slot := int64(resolution / time.Second)
	return slot * max(model.StaleSlots+1, (60+slot-1)/slot)
}

// Newest returns the newest slot to send. That is the ring's newest slot or, after a
// pause, the slot in which all series end.
func (m *seriesBuilder) Newest(context.Context) (slot int64, ok bool, err error) {
	slot, _, ok = m.history.Latest()
	// The sampler is done with a slot before the next one is over.
	if end := slot + staleAfter(m.resolution); ok && time.Since(time.Unix(end, 0)) >= 2*m.resolution {
		return end, true, nil
	}
	return slot, ok, nil
}

func (m *seriesBuilder) SlotSeconds() int64 { return int64(m.resolution / time.Second) }

func (m *seriesBuilder) First(ctx context.Context, from, to int64) (first int64, failed error) {
	first = to + 1
	for b, err := range m.history.Chunks(ctx, model.Query{From: from, To: to}) {
		if err != nil {
			failed = err
		} else if slot, ok := chunk.First(b); ok {
			first = min(first, slot)
		}
	}
	return first, failed
}

// ticksUntil returns the ticks up to the slot to.
func (m *seriesBuilder) ticksUntil(to int64) []tick {
	if i := slices.IndexFunc(m.ticks, func(t tick) bool { return t.slot > to }); i >= 0 {
		return m.ticks[:i]
	}
	return m.ticks
}

// A nodeSlot describes a slot in which the node or a pod was sampled.
type nodeSlot struct {
	resolution time.Duration
	storage    int64 // when storage was measured, in Unix seconds; 0 in the kubelet's light form
	containers bool  // at least one container has a sample
}

// readTimeline returns the ticks from from to to, oldest first. With an error, it
// returns those that it could read.
func (m *seriesBuilder) readTimeline(ctx context.Context, from, to int64) ([]tick, error) {
	slots := map[int64]*nodeSlot{}
	q := model.Query{From: from, To: to, Metrics: model.AllMetrics}
	err := m.rows(ctx, q, nil, func(h *chunk.Header, slot int64, sample *model.Sample) {
		slots[slot] = &nodeSlot{resolution: h.Resolution}
		if sample.Has(model.RootFS) {
			measured, _ := sample.Get(model.Measured)
			slots[slot].storage = cmp.Or(int64(measured), slot)
		}
	})
	// The first pod of a block usually has containers in every slot, so the others are not decoded.
	wanted := func(h *chunk.Header) bool {
		for slot := h.Block; slot < h.Block+model.BlockSeconds && slot <= to; slot += int64(h.Resolution / time.Second) {
			if slot >= from && (slots[slot] == nil || !slots[slot].containers) {
				return true
			}
		}
		return false
	}
	q = model.Query{Pods: true, From: from, To: to}
	podsErr := m.rows(ctx, q, wanted, func(h *chunk.Header, slot int64, sample *model.Sample) {
		if slots[slot] == nil {
			slots[slot] = &nodeSlot{resolution: h.Resolution}
		}
		slots[slot].containers = slots[slot].containers || sample.Name != ""
	})
	return ticksOf(slots, to), cmp.Or(err, podsErr)
}

// ticksOf returns a tick for each of the slots, and one for each pause that is over by the slot to.
func ticksOf(slots map[int64]*nodeSlot, to int64) []tick {
	var ticks []tick
	var before nodeSlot
	order := slices.Sorted(maps.Keys(slots))
	for i, slot := range order {
		s, t := slots[slot], tick{slot: slot}
		// If all containers vanish at once, the response is probably incomplete. The next slot decides.
		if s.containers || !before.containers {
			t.complete = model.Pods | model.Containers
			// The sampler may repeat the node's last sample, with its storage, in a slot of the light form.
			if s.storage > before.storage {
				t.complete |= model.Volumes
			}
		}
		ticks, before = append(ticks, t), *s
		next := to + 1
		if i+1 < len(order) {
			next = order[i+1]
		}
		if end := slot + staleAfter(s.resolution); end < next {
			ticks = append(ticks, tick{end, model.AllKinds | model.Volumes})
		}
	}
	return ticks
}
