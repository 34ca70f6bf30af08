package virtual

import (
	"context"
	"sync"

	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// A changeLog is a node's change log in memory, which never expires.
type changeLog struct {
	mu  sync.Mutex
	log state.Log
}

func (c *changeLog) current() state.Log {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.log
}

// changes implements [peer.Changes] for one agent.
type changes struct {
	own *history
	all histories
}

func (c changes) Apply(_ context.Context, u state.Update) error {
	stored := &c.own.changes
	stored.mu.Lock()
	defer stored.mu.Unlock()
	isFirst := len(stored.log.Watched) == 0 && !u.Partial
	if isFirst && c.own.ring.cast.cfg.Sources {
		backdate(&u.Log, c.own.ring.Periods().Bounds().From)
	}
	log, err := stored.log.Apply(u)
	if err == nil {
		stored.log = log
	}
	return err
}

func (c changes) Watched(node string, at int64) bool {
	return c.all[node].changes.current().Watched.Contains(period.Set{{From: at, To: at + 1}})
}

func (c changes) Read(_ context.Context, node string, f *state.Filter, tail state.Update, _ func()) (state.Log, error) {
	stored := c.all[node].changes.current()
	log, err := stored.Apply(tail)
	return log.Select(f), err
}

// backdate makes a log begin at from, in Unix seconds, as if its objects had not changed since their creation.
// Otherwise each query of the past would report all nodes as unwatched.
func backdate(log *state.Log, from int64) {
	log.Watched = log.Watched.Union(period.Of(period.Period{From: from, To: log.Watched.Bounds().From}))
	for _, h := range log.Histories {
		first := &h.Versions[0]
		if first.Object != nil {
			first.At = min(first.At, max(from, first.Object.Created))
		}
	}
}
