package holder

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/copies"
	"github.com/rollcall-metrics/rollcall/pkg/member/identity"
)

const (
	// maxOrdersBytes limits a list of orders. A Hold has about 1 KB, most of it the grant.
	maxOrdersBytes = 4 << 20
	// maxGrantBytes limits a grant, which has to fit into a request's header.
	maxGrantBytes = 12 << 10
	// maxSources limits the sources of one order. Further ones are ignored.
	maxSources = 16
	// maxTasks limits the unfinished orders, each of which has a goroutine.
	maxTasks = copies.MaxCopies
)

var errTooManyOrders = fmt.Errorf("%d orders are unfinished already", maxTasks)

func (h *Holder) serveReport(w http.ResponseWriter, _ *http.Request) { writeJSON(w, h.Report()) }

func (h *Holder) serveOrders(w http.ResponseWriter, r *http.Request) {
	var orders copies.Orders
	err := json.NewDecoder(http.MaxBytesReader(w, r.Body, maxOrdersBytes)).Decode(&orders)
	for _, hold := range orders.Hold {
		if err == nil {
			err = validate(hold)
		}
	}
	if err != nil {
		http.Error(w, "invalid orders: "+err.Error(), http.StatusBadRequest)
		return
	}
	h.apply(orders)
	writeJSON(w, h.Report())
}

func writeJSON(w http.ResponseWriter, v any) {
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(v) // fails only if the client disconnected
}

// validate checks the form of an order. Sources and aggregators verify its grant.
func validate(hold copies.Hold) error {
	for _, name := range append([]string{hold.Node}, hold.From...) {
		if !identity.ValidName(name) {
			return fmt.Errorf("%.64q is not a node name", name)
		}
	}
	if hold.Grant == "" || len(hold.Grant) > maxGrantBytes {
		return errors.New("the grant for " + hold.Node + " is missing or too long")
	}
	return nil
}

// Report lists the history that the agent can serve. It never waits for the disk.
func (h *Holder) Report() copies.Report {
	r := copies.Report{
		Resolution: int64(h.cfg.Resolution / time.Second), Retention: int64(h.cfg.Retention / time.Second),
		Ring:   copies.History{Periods: h.cfg.Ring.Periods(), Kinds: h.store.OwnKinds(), Bytes: h.cfg.Ring.Bytes()},
		Budget: h.store.Budget(), Stopping: h.stopping.Load(), RingFull: h.cfg.Ring.Full(),
		Time: time.Now().UnixMilli(), Cluster: h.cluster.Files(),
	}
	r.PowerLosses = h.cfg.Ring.PowerLosses() // after the periods, so that none of their gaps lacks its loss
	for _, source := range h.cfg.Sources {
		r.Sources = append(r.Sources, string(source))
	}
	r.Space = copies.Space{
		Samples: copies.Usage{Bytes: r.Ring.Bytes, Budget: h.cfg.Ring.Budget()},
		Changes: h.own.Usage(), Series: h.ownSeries.Usage(), ClusterFile: h.cluster.MaxFile(),
	}
	if h.scraper != nil {
		r.Space.LargestNamespace = h.scraper.LargestNamespace()
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	r.Copies = h.store.Copies()
	for i := range r.Copies {
		c := &r.Copies[i]
		c.Kept, c.Error = time.Now().Before(h.keptUntil[c.Node]), h.failures[c.Node]
		if t := h.tasks[c.Node]; t != nil {
			h.checkPause(t)
			c.Following = t.following
		}
		c.Followed = h.followed[c.Node]
	}
	return r
}

// apply carries out valid orders. Drop has no effect on a copy that is kept, or that the same
// orders name in Hold.
func (h *Holder) apply(orders copies.Orders) {
	h.managed.Store(true)
	h.mu.Lock()
	defer h.mu.Unlock()
	now, held := time.Now(), map[string]bool{}
	for _, c := range h.store.Copies() {
		held[c.Node] = true
	}
	maps.DeleteFunc(h.keptUntil, func(_ string, until time.Time) bool { return !now.Before(until) })
	maps.DeleteFunc(h.failures, func(node, _ string) bool { return !held[node] })
	maps.DeleteFunc(h.followed, func(node string, _ bool) bool { return !held[node] })
	for _, node := range orders.Keep {
		if held[node] {
			h.keptUntil[node] = now.Add(copies.KeepFor)
		}
	}
	for _, node := range orders.Drop {
		_, kept := h.keptUntil[node]
		if !kept && !slices.ContainsFunc(orders.Hold, func(hold copies.Hold) bool { return hold.Node == node }) {
			h.drop(node, held[node])
		}
	}
	if orders.ExpireBefore > 0 {
		h.store.Expire(orders.ExpireBefore)
	}
	var refused error
	for _, hold := range orders.Hold {
		if len(hold.From) > 0 || held[hold.Node] {
			if err := h.hold(hold); err != nil {
				refused = fmt.Errorf("hold %s: %w", hold.Node, err)
			}
		}
	}
	if refused != nil {
		h.log.Warn("cannot store a copy", "err", refused)
	}
	// A release that arrives at any other time was meant for the node's previous agent.
	if orders.Release && h.stopping.Load() {
		h.release()
	}
}

// hold creates or renews a copy, and starts fetching it. The caller holds h.mu.
func (h *Holder) hold(order copies.Hold) error {
	if len(order.From) > 0 && h.tasks[order.Node] == nil && len(h.tasks) >= maxTasks {
		return errTooManyOrders
	}
	if err := h.store.Hold(order.Node, order.Grant); err != nil {
		return err
	}
	h.schedule(order)
	return nil
}

// schedule creates or updates the task of an order. The caller holds h.mu.
func (h *Holder) schedule(order copies.Hold) {
	// The agent is no source for itself. So a restored copy never follows.
	from := slices.DeleteFunc(slices.Clone(order.From), func(name string) bool { return name == h.cfg.Node })
	t := h.tasks[order.Node]
	if t == nil {
		if len(from) == 0 {
			return
		}
		t = &task{node: order.Node, reordered: make(chan struct{}, 1)}
		h.tasks[order.Node] = t
	}
	t.grant = order.Grant
	if len(from) > 0 {
		t.from = from[:min(len(from), maxSources)]
		signal(t.reordered)
		if t.interrupt != nil {
			t.interrupt()
		}
	}
	signal(h.changed)
}

// drop deletes a copy and its task. The caller holds h.mu.
func (h *Holder) drop(node string, held bool) {
	if t := h.tasks[node]; t != nil {
		h.remove(t)
	}
	if held {
		h.store.Drop(node)
		delete(h.failures, node)
		h.log.Debug("copy dropped", "node", node)
	}
}

// remove ends a task. The caller holds h.mu.
func (h *Holder) remove(t *task) {
	if t.cancel != nil {
		t.cancel()
	}
	if h.tasks[t.node] == t {
		delete(h.tasks, t.node)
		signal(h.changed)
	}
}
