package peer

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"net/url"
	"strings"
	"sync"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/copies"
	"github.com/rollcall-metrics/rollcall/pkg/member/identity"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/wire"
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
	s.history, s.periods = c, c.Periods()
	if resolution := c.Resolution(ctx); resolution > 0 {
		s.resolution = resolution
	}
	if p.cfg.ReportGaps {
		s.gaps, s.expired = p.copyGaps.of(node, p.cfg.Copy), s.periods.Bounds().From
		s.now = math.MaxUint32 // If this agent's clock were behind, it would hide the gaps of the copy.
	}
	return s
}

// copyGaps holds the gaps of all copies.
type copyGaps struct {
	mu   sync.Mutex
	gaps map[string]*gaps // by node
}

// of returns the gaps of a copy. Before it adds an entry, it deletes those of dropped copies.
func (c *copyGaps) of(node string, find func(string) (Copy, bool)) *gaps {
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
