package holder

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"

	"github.com/rollcall-metrics/rollcall/agent/filestore"
	"github.com/rollcall-metrics/rollcall/pkg/copies"
)

// heldPath is the route that lists an agent's copies for the next agent of its node. The response is
// a JSON list of [copies.Hold], whose sources are those that the agent has yet to fetch or follows.
const heldPath = "/peer/v1/held"

// clusterHeader has a value for each file of the cluster log, in the response of heldPath.
const clusterHeader = "Rollcall-Cluster-File"

func (h *Holder) serveHeld(w http.ResponseWriter) {
	sources := map[string][]string{}
	for _, order := range h.unfinished() {
		sources[order.Node] = order.From
	}
	held := []copies.Hold{}
	for _, c := range h.store.Copies() {
		held = append(held, copies.Hold{Node: c.Node, From: sources[c.Node], Grant: c.Grant})
	}
	for _, f := range h.cluster.Files() {
		w.Header().Add(clusterHeader, f.Name)
	}
	writeJSON(w, held)
}

// Inherit takes over the targets, the change log, the cluster log, the series, the copies and the orders of the node's
// previous agent at address ("host:port"). Call it after the handover of the ring, so that a restored copy
// fetches only what that lacks. It continues after a failed transfer and returns the first error. Aggregators
// repair missing copies, and send the changes of the last minutes again.
func (h *Holder) Inherit(ctx context.Context, address string) (failed error) {
	predecessor := remote{name: h.cfg.Node, address: address}
	h.inheritTargets(ctx, predecessor)
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "https://"+address+heldPath, nil)
	if err != nil {
		return err
	}
	var held []copies.Hold
	var cluster []string
	err = h.exchange(req, predecessor, func(resp *http.Response, _ *connection) error {
		cluster = resp.Header.Values(clusterHeader)
		return json.NewDecoder(io.LimitReader(resp.Body, maxOrdersBytes)).Decode(&held)
	})
	if err != nil {
		return fmt.Errorf("list the copies: %w", err)
	}
	if err := h.inheritOwn(ctx, h.own, predecessor); err != nil {
		failed = fmt.Errorf("take over the change log: %w", err)
	}
	if err := h.inheritCluster(ctx, predecessor, cluster); err != nil && failed == nil {
		failed = fmt.Errorf("take over the cluster log: %w", err)
	}
	if h.cfg.SeriesBudget > 0 { // before the copies, which aggregators repair
		if err := h.inheritOwn(ctx, h.ownSeries, predecessor); err != nil && failed == nil {
			failed = fmt.Errorf("take over the series: %w", err)
		}
	}
	for _, order := range held {
		if err := h.inherit(ctx, predecessor, order); err != nil && failed == nil {
			failed = fmt.Errorf("take over the copy of %.253s: %w", order.Node, err)
		}
	}
	return failed
}

func (h *Holder) inheritOwn(ctx context.Context, into *filestore.Store, predecessor remote) error {
	if err := into.Hold(h.cfg.Node, ""); err != nil {
		return err
	}
	return h.fetch(ctx, into, predecessor, h.cfg.Node, "", nil)
}

func (h *Holder) inherit(ctx context.Context, predecessor remote, order copies.Hold) error {
	if err := validate(order); err != nil {
		return err
	}
	if err := h.store.Hold(order.Node, order.Grant); err != nil {
		return err
	}
	h.managed.Store(true)
	err := h.fetch(ctx, h.store, predecessor, order.Node, order.Grant, nil)
	h.mu.Lock()
	defer h.mu.Unlock()
	if len(h.tasks) < maxTasks {
		h.schedule(order)
	}
	return err
}
