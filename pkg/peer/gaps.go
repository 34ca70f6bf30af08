package peer

import (
	"iter"
	"slices"
	"sync"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/chunk"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query"
)

// gaps lists the periods between two samples of the ring in which the kubelet or the agent was
// down. The time before the oldest sample is no gap, because the node may be new. The list is
// derived from the node's own samples, each of which is read once. It is safe for concurrent use.
type gaps struct {
	mu       sync.Mutex
	newest   int64         // the last slot read, in Unix seconds
	interval time.Duration // the sampling interval at newest
	periods  period.Set    // of the history that was read
	all      []query.Gap
}

// update reads the samples that are new, unless the list is complete up to the time to. It drops
// the gaps that ended before the time expired. Times are Unix seconds. periods are those of the
// history. If it has gained older blocks, all samples are read again.
//
// It ignores the samples after now. They are from before the clock was set back, and the time up to them
// is no gap.
func (g *gaps) update(read func(model.Query) iter.Seq2[[]byte, error], periods period.Set, expired, to, now int64) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.newest > now || !g.periods.Contains(periods.Within(period.Period{To: g.newest})) {
		g.newest, g.all = 0, nil
	}
	g.periods = periods
	if g.newest >= to {
		return
	}
	newest, interval := g.newest, g.interval
	var found []query.Gap
	var rows chunk.Decoder
	rows.Only(0, nil)
	for b, err := range read(model.Query{From: newest + 1, To: now}) {
		c, unreadable := chunk.Parse(b)
		if err != nil || unreadable != nil {
			return // An unreadable block is no gap. A query that needs it reports the error.
		}
		for rows.Reset(c); rows.Next(); {
			slot := rows.Row().Slot
			if slot <= newest || slot > now {
				continue
			}
			if newest != 0 && query.IsGap(newest, slot, max(interval, c.Resolution)) {
				found = append(found, query.Gap{From: newest + int64(interval/time.Second), To: slot - int64(c.Resolution/time.Second)})
			}
			newest, interval = slot, c.Resolution
		}
	}
	g.newest, g.interval = newest, interval
	g.all = slices.DeleteFunc(append(g.all, found...), func(gap query.Gap) bool { return gap.To < expired })
}

// within returns the gaps that overlap a period.
func (g *gaps) within(from, to int64) []query.Gap {
	g.mu.Lock()
	defer g.mu.Unlock()
	return query.Overlapping(g.all, from, to)
}
