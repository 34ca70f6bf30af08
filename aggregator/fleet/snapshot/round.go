package snapshot

import (
	"context"
	"sync"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet/fanout"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet/index"
	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// A round is one query to all nodes that have not responded for its slot.
type round struct {
	slot     int64
	began    time.Time
	expected []string
	nodes    []string
	requests []request
	late     []*call // parallel to nodes; nil unless the round has given up on the call
	done     chan struct{}

	mu      sync.Mutex
	replies []reply // not applied yet
}

// A reply holds one node's scrape, or the result of its request.
type reply struct {
	node    int32
	scrape  *scrape // nil if there is no usable scrape
	changes []index.Change
	result  *fanout.Result // nil until the round ends
}

// start begins a round. The caller holds s.mu.
func (s *Snapshot) start(slot int64, expected []string) {
	f := &round{slot: slot, began: time.Now(), expected: expected, done: make(chan struct{})}
	s.nodes.begin(expected)
	for _, name := range expected {
		n := s.nodes.of(name)
		if !n.wants(slot, f.began) {
			continue
		}
		if n.late != nil {
			n.late.cancel()
			n.late = nil
		}
		f.nodes = append(f.nodes, name)
		f.requests = append(f.requests, request{
			node: n.number, before: n.scrape, to: slot,
			list: n.scrape.wantsList(slot, n.number), resolution: s.resolution, room: maxEnded/len(expected) - n.ended,
		})
	}
	f.replies = make([]reply, 0, 2*len(f.nodes)) // a scrape and a result per node
	f.late = make([]*call, len(f.nodes))
	s.round = f
	s.lastSlot, s.lastExpected = slot, expected
	s.rounds.Go(func() { s.run(f) })
}

// run queries the nodes, and publishes a view of their responses.
func (s *Snapshot) run(f *round) {
	results := s.fanout.Do(s.life, f.nodes, roundTimeout, func(ctx context.Context, i int, reserve func(int) bool) error {
		return s.query(ctx, f, i, reserve)
	})
	for i := range results {
		f.add(reply{node: f.requests[i].node, result: &results[i]})
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.awaitLate(f, results)
	s.apply(f)
	s.round = nil
	s.schedule(f.slot)
	s.listPasts(f)
	close(f.done)
	s.metrics.rounds.Inc()
	s.metrics.seconds.Observe(time.Since(f.began).Seconds())
}

func (f *round) add(x reply) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.replies = append(f.replies, x)
}

// apply publishes a view with the replies that a round has so far. The caller holds s.mu.
func (s *Snapshot) apply(f *round) {
	f.mu.Lock()
	replies := f.replies
	f.replies = nil
	f.mu.Unlock()
	var changes []index.Change
	now := time.Now()
	for i := range replies {
		n := s.nodes.all[replies[i].node]
		if a := replies[i].scrape; a != nil {
			n.scrape = a
			changes = append(changes, replies[i].changes...)
			for _, c := range replies[i].changes {
				if c.Gone > 0 {
					n.ended++
				}
			}
		}
		if r := replies[i].result; r != nil {
			n.tried, n.result, n.failed = f.slot, *r, now
		}
	}
	s.pods = s.pods.With(changes)
	s.sweep(f)
	s.publish(s.view(f))
}

// sweep removes the nodes that are no longer expected. At least once per block, it also
// removes the pods whose samples have expired or are no longer recent.
func (s *Snapshot) sweep(f *round) {
	dropped := s.nodes.drop()
	if dropped == nil && f.slot-s.swept < model.BlockSeconds {
		return
	}
	s.swept = f.slot
	s.pods = s.pods.Without(func(p index.Location) bool {
		if dropped[p.Node] {
			return true
		}
		a := s.nodes.all[p.Node].scrape
		return p.Gone != 0 && a != nil && p.Gone+model.BlockSeconds < max(f.slot-int64(a.keep/time.Second), a.horizon())
	})
	for number, ended := range s.pods.GoneByNode(len(s.nodes.all)) {
		if n := s.nodes.all[number]; n != nil {
			n.ended = ended
		}
	}
}
