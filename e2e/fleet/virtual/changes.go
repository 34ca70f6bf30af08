package virtual

import (
	"context"
	"sync"

	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// changes is a change log in memory, which never expires. It implements [peer.Changes].
type changes struct {
	mu  sync.Mutex
	log state.Log
}

func (c *changes) Apply(_ context.Context, u state.Update) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	log, err := c.log.Apply(u)
	if err == nil {
		c.log = log
	}
	return err
}

func (c *changes) Watched(_ string, at int64) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.log.Watched.Contains(period.Set{{From: at, To: at + 1}})
}

func (c *changes) Read(_ context.Context, _ string, f *state.Filter, tail state.Update, _ func()) (state.Log, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	log, err := c.log.Apply(tail)
	return log.Select(f), err
}
