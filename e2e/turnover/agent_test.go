package turnover

import (
	"maps"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/copies"
	"github.com/rollcall-metrics/rollcall/pkg/period"
)

const (
	retention = 14 * 24 * time.Hour
	// budget is the chart's disk space for copies, in bytes.
	budget = 3584 << 20
	// These are the growth of a full node's history, and the speed of all transfers to one agent, in bytes per second.
	samplesRate, seriesRate, bandwidth = 19 << 20 / 86400, 36 << 20 / 86400, 20 << 20
)

// An agent is the model of a node and its agent. It never evicts, so tests check that it stays within its budget.
type agent struct {
	name       string
	born, died time.Time
	held       map[string]*held // by node
	busyUntil  time.Time        // when its last transfer ends
}

// A held is a copy. A transfer brings all of a history, or nothing if its sources are gone when it ends.
type held struct {
	of                 *agent
	grant              copies.Grant
	complete           bool
	from               []*agent
	arrives, keptUntil time.Time
}

func (a *agent) alive() bool { return a.died.IsZero() }

// sampled returns the time that the node has sampled.
func (a *agent) sampled() period.Period {
	if a.alive() {
		return period.Period{From: a.born.Unix(), To: time.Now().Unix() + 1}
	}
	return period.Period{From: a.born.Unix(), To: a.died.Unix() + 1}
}

// has reports whether the agent can serve the history of a node.
func (a *agent) has(node *agent) bool {
	h := a.held[node.name]
	return a.alive() && (a == node || h != nil && h.complete)
}

// finishTransfers completes the transfers that are due.
func (a *agent) finishTransfers() {
	for _, h := range a.held {
		if h.from != nil && !time.Now().Before(h.arrives) {
			h.complete = slices.ContainsFunc(h.from, func(source *agent) bool { return source.has(h.of) })
			h.from = nil
		}
	}
}

func (a *agent) history() (h copies.History, seriesBytes int64) {
	sampled := period.Set{a.sampled()}
	kinds := map[copies.Kind]copies.Stored{copies.States: {Periods: sampled}, copies.Series: {Periods: sampled}}
	return copies.History{Periods: sampled, Kinds: kinds, Bytes: samplesRate * sampled.Seconds()}, seriesRate * sampled.Seconds()
}

func (a *agent) report() copies.Report {
	a.finishTransfers()
	r := copies.Report{Resolution: 15, Retention: int64(retention.Seconds()), Budget: budget, Copies: make([]copies.Copy, 0, len(a.held))}
	r.Ring, _ = a.history()
	for _, node := range slices.Sorted(maps.Keys(a.held)) {
		h := a.held[node]
		c := copies.Copy{Node: node, Grant: h.grant, Kept: time.Now().Before(h.keptUntil)}
		if h.complete {
			c.History, c.SeriesBytes = h.of.history()
			c.Following, c.Followed = h.of.alive(), h.of.alive() || h.arrives.Before(h.of.died)
		}
		r.Copies = append(r.Copies, c)
	}
	return r
}

// obey applies orders. all has every agent that has ever run, by name.
func (a *agent) obey(o copies.Orders, all map[string]*agent) {
	for _, node := range o.Keep {
		if h := a.held[node]; h != nil {
			h.keptUntil = time.Now().Add(copies.KeepFor)
		}
	}
	maps.DeleteFunc(a.held, func(node string, h *held) bool {
		return h.of.sampled().To <= o.ExpireBefore || slices.Contains(o.Drop, node) && !time.Now().Before(h.keptUntil)
	})
	for _, order := range o.Hold {
		a.hold(order, all)
	}
}

func (a *agent) hold(order copies.Hold, all map[string]*agent) {
	h := a.held[order.Node]
	if h == nil {
		if len(order.From) == 0 || len(a.held) >= copies.MaxCopies {
			return
		}
		h = &held{of: all[order.Node]}
		a.held[order.Node] = h
	}
	h.grant = order.Grant
	if h.complete || len(order.From) == 0 {
		return
	}
	for _, source := range order.From {
		h.from = append(h.from, all[source])
	}
	bytes := (samplesRate + seriesRate) * period.Set{h.of.sampled()}.Seconds()
	a.busyUntil = time.Now().Add(max(0, time.Until(a.busyUntil)) + time.Duration(bytes)*time.Second/bandwidth)
	h.arrives = a.busyUntil
}
