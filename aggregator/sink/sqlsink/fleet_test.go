package sqlsink

import (
	"context"
	"errors"
	"hash/fnv"
	"slices"
	"sync"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/chunk"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

const resolution = 15 * time.Second

// A fleet stands in for all nodes. Each has samples of every slot, which follow from its
// name and the slot.
type fleet struct {
	mu    sync.Mutex
	nodes []string
	pods  []model.PodRef // that run on each node
	slot  int64          // that is shown
	first int64          // that nodes have in their history; 0: they have all
	down  map[string]bool
	late  map[string]bool // have no sample of the slot that is shown
	// copies has the end of the copy of a node that no longer samples. The slot after it is lost
	// once the node is not down any more, but gone.
	copies map[string]int64
	asked  []string // about history
}

func newFleet(nodes ...string) *fleet {
	return &fleet{nodes: nodes, slot: model.NewestVisibleSlot(time.Now(), resolution) - 600, down: map[string]bool{}, late: map[string]bool{}}
}

// tick has the next slot shown.
func (f *fleet) tick() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.slot += 15
}

// take returns who was asked about history since the last time.
func (f *fleet) take() []string {
	f.mu.Lock()
	defer f.mu.Unlock()
	asked := f.asked
	f.asked = nil
	slices.Sort(asked)
	return asked
}

func (f *fleet) Select(_ context.Context, q query.Request) (*query.Result, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	var replies []query.Reply
	var c coverage.Coverage
	if q.Latest {
		q.From, q.To = f.slot, f.slot
	} else {
		f.asked = append(f.asked, q.Node)
	}
	if q.Node != "" && !slices.Contains(f.nodes, q.Node) {
		return nil, errors.New("unknown node")
	}
	for _, node := range f.nodes {
		switch {
		case q.Node != "" && q.Node != node:
		case f.copies[node] != 0 && !q.Latest:
			until := f.copies[node]
			replies = append(replies, f.answer(node, q, q.From, min(q.To, until-1)))
			if q.To >= until && f.down[node] {
				c.Missing = append(c.Missing, coverage.Missing{Node: node, Outcome: coverage.Dead, CopyUntil: until})
			} else if q.To >= until {
				c.Lost = append(c.Lost, coverage.Absence{Node: node, From: until, To: until + 15, Why: coverage.NoCopy})
			}
		case f.copies[node] != 0 && !f.down[node]:
		case f.down[node]:
			c.Missing = append(c.Missing, coverage.Missing{Node: node, Outcome: coverage.Timeout})
		case q.Latest && f.late[node]:
			c.Missing = append(c.Missing, coverage.Missing{Node: node, Outcome: coverage.Stale})
			replies = append(replies, f.answer(node, q, f.slot-15, f.slot-15))
		default:
			replies = append(replies, f.answer(node, q, max(q.From, f.first), q.To))
		}
	}
	a := query.Collect(&q, replies, c)
	if q.Latest {
		a.Oldest, a.Slot = f.slot-15, f.slot
	}
	return a, nil
}

// answer is what one node says of the slots from..to.
func (f *fleet) answer(node string, q query.Request, from, to int64) query.Reply {
	a := query.Reply{Node: node}
	pods := []model.PodRef{{}}
	if q.Pods {
		pods = f.pods
	}
	for block := model.BlockOf(from); block <= to; block += model.BlockSeconds {
		for _, pod := range pods {
			b := chunk.NewBuilder(chunk.Header{Pod: pod, Block: block, Resolution: resolution})
			b.Without = model.AllMetrics &^ q.Metrics
			for slot := max(block, from+14-(from+14)%15); slot <= to && slot < block+model.BlockSeconds; slot += 15 {
				samples := []model.Sample{sampleOf(node, pod, "", slot)}
				if q.Pods {
					samples = append(samples, sampleOf(node, pod, "app", slot))
				}
				if err := b.Append(slot, samples); err != nil {
					panic(err)
				}
			}
			if len(b.Body()) > 0 {
				a.Chunks = append(a.Chunks, b.AppendChunk(nil))
			}
		}
	}
	return a
}

// sampleOf is a container's sample, a pod's or a node's.
func sampleOf(node string, pod model.PodRef, container string, slot int64) model.Sample {
	h := fnv.New32a()
	_, _ = h.Write([]byte(node + pod.Name + pod.UID + container))
	s := model.Sample{Name: container, Start: 1}
	if pod.UID == "new" {
		s.Start = 2
	}
	s.Set(model.CPU, uint64(h.Sum32())+uint64(slot)*1000)
	s.Set(model.WorkingSet, uint64(h.Sum32())+uint64(slot)<<10)
	s.Set(model.NetworkRx, uint64(slot))
	return s
}
