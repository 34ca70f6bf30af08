package fleet

import (
	"slices"
	"sync"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/copies/register"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query"
)

// A register of more than reviewAlways nodes is reviewed at most once per reviewPerNode and node. That
// bounds the share of a processor that reviews take.
const reviewAlways, reviewPerNode = 500, time.Millisecond

// A revision counts the changes of the settled past.
type revision struct {
	mu     sync.Mutex
	number uint64
	of     topology  // the subject of the last review
	at     time.Time // of the last review
	used   time.Time // when number was last returned
	nodes  map[string]reviewed
}

// A reviewed is one node's past at the last review.
type reviewed struct {
	sampled, lost period.Set
	end           int64
}

// Revision returns a number that changes when a complete result about the settled past may no longer
// be what a new query returns. That happens when history is lost, when the register gains older
// periods or learns of a wrong clock, and when the name of a departed node returns. A cache must make it a part of its keys.
func (s *Scoped) Revision() uint64 {
	f := s.fleet
	known, r, now := f.current(), &f.revision, time.Now()
	r.mu.Lock()
	defer r.mu.Unlock()
	same := known.inventory == r.of.inventory && slices.Equal(known.expected, r.of.expected)
	if n := len(r.nodes); !same && (n <= reviewAlways || now.Sub(r.at) >= time.Duration(n)*reviewPerNode) {
		r.review(known, now)
	}
	r.used = now
	return r.number
}

// StatesRevision returns a number that changes when this aggregator corrects or restores settled states.
func (s *Scoped) StatesRevision() uint64 { return s.fleet.recorder().Revision() }

// review compares the past with that of the last review.
func (r *revision) review(known topology, now time.Time) {
	// Only time that had settled at the last use of the number can be in a cache.
	cached := period.Period{To: r.used.Add(-query.SettledAfter).Unix()}
	all := period.Period{To: register.Forever}
	nodes, changed := make(map[string]reviewed, len(r.nodes)), false
	for _, entry := range known.inventory.Register.Nodes() {
		n := known.replicas(entry.Name)
		is, was := reviewed{sampled: entry.Periods.Union(entry.Unsampled), lost: entry.Skewed, end: n.End()}, r.nodes[entry.Name]
		for _, l := range n.Rest(all, nil).Lost {
			is.lost = is.lost.Union(period.Set{{From: l.From, To: l.To}})
		}
		changed = changed || !was.sampled.Contains(entry.Within(cached)) || !was.sampled.Contains(entry.Unsampled.Within(cached)) ||
			!was.lost.Contains(is.lost.Within(cached)) ||
			was.end != 0 && was.end != is.end
		nodes[entry.Name] = is
	}
	if changed {
		r.number++
	}
	r.of, r.at, r.nodes = known, now, nodes
}
