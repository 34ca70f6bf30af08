package holder

import (
	"cmp"
	"context"
	"encoding/json"
	"io"
	"net/http"

	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

// A Scraper scrapes the node's targets. *scraper.Scraper implements it.
type Scraper interface {
	// Handler serves aggregators.
	Handler() http.Handler
	// Apply applies an aggregator's update. It does not wait for the disk.
	Apply(targets.Update) targets.Reply
	// Handover returns the state for the node's next agent, which passes it to Inherit.
	Handover() targets.Handover
	Inherit(targets.Handover)
	// LargestNamespace returns the value of [copies.Space.LargestNamespace].
	LargestNamespace() string
}

// SetScraper makes the holder serve the routes of a scraper, and take over its targets. It must be called before
// [Holder.Handler] and [Holder.Inherit].
func (h *Holder) SetScraper(s Scraper) { h.scraper = s }

func (h *Holder) serveTargets(w http.ResponseWriter) {
	var state targets.Handover
	if h.scraper != nil {
		state = h.scraper.Handover()
	}
	writeJSON(w, state)
}

// inheritTargets takes over the predecessor's targets and their open series, so that scraping has no gap. After a failure,
// an aggregator sends the targets once this agent has joined.
func (h *Holder) inheritTargets(ctx context.Context, predecessor remote) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "https://"+predecessor.address+targets.UpdatePath, nil)
	if err != nil || h.scraper == nil {
		return
	}
	var state targets.Handover
	err = h.exchange(req, predecessor, func(resp *http.Response, _ *connection) error {
		return json.NewDecoder(io.LimitReader(resp.Body, targets.MaxHandover)).Decode(&state)
	})
	if err := cmp.Or(err, state.List.Validate()); err != nil {
		h.log.Info("targets not taken over from the previous agent", "err", err)
		return
	}
	h.scraper.Inherit(state)
}
