package delivery

import (
	"sync"

	"github.com/rollcall-metrics/rollcall/pkg/member/roster"
)

// A memberCache keeps the live agents until the roster changes. Several loops read them in each second. It is safe for concurrent use.
type memberCache struct {
	fetch func() ([]roster.Member, <-chan struct{})

	mu      sync.Mutex
	members []roster.Member
	changed <-chan struct{}
}

// get implements [Config.Members]. The caller must not modify the members.
func (c *memberCache) get() ([]roster.Member, <-chan struct{}) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.changed == nil || isClosed(c.changed) {
		c.members, c.changed = c.fetch()
	}
	return c.members, c.changed
}

func isClosed(signal <-chan struct{}) bool {
	select {
	case <-signal:
		return true
	default:
		return false
	}
}
