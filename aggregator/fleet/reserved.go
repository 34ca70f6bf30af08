package fleet

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet/agents"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet/fanout"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet/snapshot"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

// Reserved runs queries in a share of the fan-out that other queries cannot use. It serves
// clients that cannot retry, such as the Dashboard. It is safe for concurrent use.
type Reserved struct {
	fleet  *Fleet
	policy query.Policy
	share  *fanout.Reserved
}

// Reserve returns a new share of the fan-out.
func (s *Scoped) Reserve() *Reserved {
	return &Reserved{s.fleet, s.policy, s.fleet.Fanout.Reserve(fanout.Dashboard)}
}

// Plan returns the node periods that hold samples of the named pods between two slots, in Unix seconds. If
// namespace is empty, the names are those of nodes. Plan returns nodes of the given view, and departed
// nodes that have a copy. It never waits. The caller may change From and To. A namespace
// outside the scope is an error.
func (r *Reserved) Plan(ctx context.Context, view *snapshot.View, namespace string, names []string, from, to int64) ([]NodePeriod, error) {
	g, err := r.policy.Scope(ctx).Samples(ctx, query.Subject{Pods: namespace != "", Namespace: namespace})
	if err != nil || g.Empty() {
		return nil, cmp.Or(err, g.Refusal)
	}
	s, known := selection{namespace: namespace, from: from, to: to}, r.topology()
	var nodes []string
	if namespace != "" {
		nodes = view.Holders(namespace, names, from)
		if known.inventory.Ready {
			nodes = r.fleet.beyondIndex(known, nodes, r.fleet.indexGaps(view, known.inventory.Register), &s)
		}
	} else {
		for _, name := range names { // name may be part of a long URL, which a node period would retain
			if n, ok := view.On(name); ok {
				nodes = append(nodes, n.Name())
			} else if entry := known.registered(name); entry != nil {
				nodes = append(nodes, entry.Name)
			}
		}
	}
	nodePeriods, err := s.nodePeriods(ctx, nodes)
	for i := range nodePeriods {
		if on, ok := view.On(nodePeriods[i].Node); !ok || on.Missing() != nil {
			n := known.replicas(nodePeriods[i].Node)
			nodePeriods[i].Copied = max(0, min(to, model.SlotOf(time.Unix(n.CopiedUntil()-1, 0), max(r.fleet.Resolution, time.Second))))
		}
	}
	return slices.DeleteFunc(nodePeriods, func(t NodePeriod) bool {
		_, ok := view.On(t.Node)
		return !ok && t.Copied < from
	}), err
}

// topology returns the current topology. Unlike [Fleet.topology], it does not wait for the inventory.
func (r *Reserved) topology() topology {
	if r.fleet.Inventory.View().Ready {
		return r.fleet.current()
	}
	return r.fleet.expectedOnly()
}

// A Stream is a select whose replies are delivered as they arrive.
type Stream struct {
	// Query selects the series. Each node period replaces its From and To.
	Query model.Query
	// Page is the longest period of one request, and Resolution is the sampling interval.
	// Page must be a positive multiple of Resolution.
	Page, Resolution time.Duration
	Timeout          time.Duration
	// Deliver receives each page of node period i, and returns whether to request the next one. It
	// is called concurrently for different node periods.
	Deliver func(i int, p Page) bool
}

// A Page is the result of one request of a [Stream].
type Page struct {
	Reply    query.Reply
	From, To int64 // first and last slot, in Unix seconds
	// Err reports why the reply is missing or incomplete. Its text does not name the node.
	Err error
	// Partial is set if Err is not nil but the reply is valid: a part of the period is lost,
	// unreadable, or on an agent that is down.
	Partial bool
}

// Select runs a stream and returns when all node periods are done. The node periods must come from
// [Reserved.Plan], which authorizes them, for the namespace of the query. If an agent fails, a copy
// provides the remaining pages. If no agent provides them, they are delivered as one page with an
// error. If the query is not admitted, Select returns the error and delivers nothing.
func (r *Reserved) Select(ctx context.Context, nodePeriods []NodePeriod, s Stream) error {
	run, err := r.fleet.admit(ctx, r.share.Begin, len(nodePeriods), s.Timeout)
	if err != nil {
		return err
	}
	page, slot := int64(s.Page/time.Second), int64(s.Resolution/time.Second)
	known, all, left := r.topology(), make([]nodeQuery, len(nodePeriods)), slices.Clone(nodePeriods)
	for i, t := range nodePeriods {
		all[i] = known.nodeQuery(t)
		all[i].urgent = true
	}
	release, err := run(all, func(ctx context.Context, i int, via Agents, reserve func(int) bool) (first error) {
		t, q, state := &left[i], s.Query, &all[i]
		for t.From <= t.To {
			q.From, q.To = t.From, min(t.To, t.From+page-slot)
			reply, err := via.Select(ctx, t.Node, q, reserve)
			if state.corrected || (err != nil && state.replicas.HasCopies()) {
				return err // the next attempt resumes here
			}
			first = cmp.Or(first, err)
			p := Page{Reply: reply, From: q.From, To: q.To, Err: err}
			if failed, ok := errors.AsType[*agents.Error](err); ok {
				p.Err, p.Partial = fmt.Errorf("%s: %w", failed.Outcome, failed.Err), failed.Part
			} else if err == nil {
				_, p.Err = state.lack(NodePeriod{From: q.From, To: q.To})
				p.Partial = p.Err != nil
			}
			t.From = q.To + slot
			if !s.Deliver(i, p) {
				t.From = t.To + 1
			}
		}
		state.merged = true
		return first
	})
	if err != nil {
		return err
	}
	defer release()
	for i, t := range left {
		if t.From <= t.To {
			p := Page{Reply: query.Reply{Node: t.Node}, From: t.From, To: t.To}
			p.Partial, p.Err = all[i].lack(t)
			s.Deliver(i, p)
		}
	}
	return nil
}

// lack returns why the current pieces do not serve all of a node period, or nil. final is set if
// the samples are lost, so that a retry is useless.
func (r *nodeQuery) lack(t NodePeriod) (final bool, _ error) {
	var c coverage.Coverage
	t.named = true
	r.report(&c, t)
	switch {
	case len(c.Missing) > 0:
		return false, fmt.Errorf("%s: %s", c.Missing[0].Outcome, c.Missing[0].Err)
	case coverage.OnlyUnkept(c.Lost):
		return true, errors.New(c.Lost[0].Reason())
	case len(c.Lost) > 0:
		return true, fmt.Errorf("a part of its history is lost: %s", c.Lost[0].Reason())
	}
	return false, nil
}
