package peer

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/copies"
	"github.com/rollcall-metrics/rollcall/pkg/member/identity"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/wire"
)

const (
	// maxCopyReaders limits the concurrent operations on copies. After a scale-down, one query sends
	// dozens to a holder, and each needs as much memory as an operation on the ring. The agent uses
	// one processor, so a second reader only fills the time in which the first waits for I/O.
	maxCopyReaders = 2
	// queuePoll is the interval at which a waiting operation checks whether a progress frame is due.
	queuePoll = 100 * time.Millisecond
	// copyWriteTimeout limits each write of an operation on a copy, so that an aggregator that has
	// stopped reading does not keep the others waiting.
	copyWriteTimeout = 5 * time.Second
)

var errNoCopy = errors.New("this agent has no copy of the node's history")

// A Copy is the history of another node, as this agent stores it.
type Copy interface {
	History
	// Periods returns the periods that the copy covers.
	Periods() period.Set
	// Resolution returns the sampling interval of the newest block, or 0 if there is none.
	Resolution(ctx context.Context) time.Duration
}

// cutNode returns the node that a request selects, and the request's other parameters. In a request
// with several aggregations, the node may be a parameter of any of them, and applies to all.
func (p *server) cutNode(u *url.URL) (node, rest string, err error) {
	const prefix = copies.NodeParam + "="
	if p.cfg.Copy == nil || u.Path == wire.LatestPath || !strings.Contains(u.RawQuery, prefix) {
		return p.cfg.Node, u.RawQuery, nil
	}
	var others []string
	for param := range strings.SplitSeq(u.RawQuery, "&") {
		switch name, ok := strings.CutPrefix(param, prefix); {
		case !ok:
			others = append(others, param)
		case !identity.ValidName(name) || node != "" && node != name:
			return "", "", fmt.Errorf("parameter %q must be the name of one node", copies.NodeParam)
		default:
			node = name
		}
	}
	if node == "" {
		node = p.cfg.Node
	}
	return node, strings.Join(others, "&"), nil
}

// copySource returns the source for another node. Without a copy, it has no periods and its
// operations fail.
func (p *server) copySource(ctx context.Context, node string) *source {
	s := &source{node: node, resolution: p.cfg.Resolution, hasPeriods: true}
	c, ok := p.cfg.Copy(node)
	if !ok {
		return s
	}
	s.history, s.periods, s.readers = c, c.Periods(), &p.copies
	if resolution := c.Resolution(ctx); resolution > 0 {
		s.resolution = resolution
	}
	if p.cfg.ReportGaps {
		s.gaps, s.expired = p.copies.gapsOf(node, p.cfg.Copy), s.periods.Bounds().From
	}
	return s
}

// copyReaders is the state that all operations on copies share.
type copyReaders struct {
	turns chan struct{} // has an element for each running operation
	steps atomic.Uint64 // counts the progress of running operations

	mu   sync.Mutex
	gaps map[string]*gaps // by node
}

// enter waits until an operation may run. Meanwhile it reports progress, but only while the running
// operations make some, so that the aggregator still notices a hanging disk.
func (c *copyReaders) enter(ctx context.Context, out *wire.Writer) error {
	select {
	case c.turns <- struct{}{}:
		return nil
	default:
	}
	poll := time.NewTicker(queuePoll)
	defer poll.Stop()
	for seen := c.steps.Load(); ; {
		select {
		case c.turns <- struct{}{}:
			return nil
		case <-ctx.Done():
			return ctx.Err()
		case <-poll.C:
			if steps := c.steps.Load(); steps != seen {
				seen = steps
				out.Progress()
			}
		}
	}
}

func (c *copyReaders) leave() {
	c.steps.Add(1)
	<-c.turns
}

// gapsOf returns the gaps of a copy. Before it adds an entry, it deletes those of dropped copies.
func (c *copyReaders) gapsOf(node string, find func(string) (Copy, bool)) *gaps {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.gaps[node] == nil {
		maps.DeleteFunc(c.gaps, func(node string, _ *gaps) bool {
			_, ok := find(node)
			return !ok
		})
		c.gaps[node] = new(gaps)
	}
	return c.gaps[node]
}

// An impatient response fails if a write takes longer than copyWriteTimeout.
type impatient struct{ http.ResponseWriter }

func (w impatient) Write(b []byte) (int, error) {
	// Without support for deadlines, the server's own timeout applies.
	_ = http.NewResponseController(w.ResponseWriter).SetWriteDeadline(time.Now().Add(copyWriteTimeout))
	return w.ResponseWriter.Write(b)
}

// Flush implements [http.Flusher]. The next write reports any error.
func (w impatient) Flush() { _ = http.NewResponseController(w.ResponseWriter).Flush() }
