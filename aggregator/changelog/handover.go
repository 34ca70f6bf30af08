package changelog

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/member/identity"
	"github.com/rollcall-metrics/rollcall/pkg/member/roster"
	"github.com/rollcall-metrics/rollcall/pkg/process/sleep"
)

// HandoverPath is the route at which an aggregator serves its memory to another. The response is a
// sequence of JSON values: a summary, and then parts.
const HandoverPath = "/peer/v1/handover"

const (
	// transferTimeout limits one transfer, and stallTimeout the wait for its next part.
	transferTimeout, stallTimeout = 2 * time.Minute, 5 * time.Second
	// readyWait is the longest time for which a handover delays readiness after the list of Pods.
	readyWait = 30 * time.Second
	// listWait is the longest wait for the aggregator's own lists. They are checked every listPoll.
	listWait, listPoll = 2 * time.Minute, time.Second
	// If all peers fail, they are tried again after retryWait, up to maxAttempts times in all.
	retryWait, maxAttempts = 2 * time.Second, 4
	// rosterPoll is the time between two checks of a roster that has not settled.
	rosterPoll = 50 * time.Millisecond
	// maxTransfers limits the transfers that an aggregator serves at a time.
	maxTransfers = 2
	// partBudgets limits a part, in multiples of the budget. One history may fill the budget, and its JSON is larger.
	partBudgets = 4
)

var (
	errEarly     = errors.New("this aggregator has not listed all kinds yet")
	errNotServed = errors.New("it does not record the states of objects")
)

// A HandoverConfig holds the collaborators of a [Handover]. All are required.
type HandoverConfig struct {
	Recorder *Recorder
	// Peers returns the other aggregators. It returns an error until the roster has settled.
	Peers func() ([]roster.Member, error)
	// Get requests a path from another aggregator, over mutual TLS.
	Get func(ctx context.Context, m roster.Member, path string) (*http.Response, error)
}

// A Handover fetches the memory of another aggregator, and serves that of this one.
type Handover struct {
	cfg       HandoverConfig
	log       *slog.Logger
	transfers chan struct{}

	mu     sync.Mutex
	status handoverStatus
}

type handoverStatus struct {
	Started  time.Time `json:"started,omitzero"`
	Finished time.Time `json:"finished,omitzero"`
	// From is the aggregator whose memory was merged. Err is the reason why there is none.
	From string `json:"from,omitempty"`
	Err  string `json:"error,omitempty"`
}

// NewHandover returns a Handover, which fetches nothing until [Handover.Run].
func NewHandover(cfg HandoverConfig, log *slog.Logger) *Handover {
	return &Handover{cfg: cfg, log: log, transfers: make(chan struct{}, maxTransfers)}
}

// Ready returns an error while the memory of another aggregator is being fetched, for at most 30 s and
// only until each peer has failed once. In a rolling update, the other stops once this one is ready.
func (h *Handover) Ready() error {
	h.mu.Lock()
	defer h.mu.Unlock()
	if !h.status.Finished.IsZero() || h.status.Err != "" {
		return nil
	}
	peers, err := h.peers()
	began := max(h.status.Started.Unix(), h.cfg.Recorder.podsListed()) // In a large cluster, that list takes long.
	if err != nil || len(peers) == 0 || !h.status.Started.IsZero() && time.Since(time.Unix(began, 0)) >= readyWait {
		return nil // Readiness has its own check of the roster.
	}
	return errors.New("the change logs of another aggregator are being fetched")
}

// TookOver reports whether the memory of another aggregator has been merged.
func (h *Handover) TookOver() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.status.From != ""
}

// peers returns the aggregators that may serve their memory, oldest first.
func (h *Handover) peers() ([]roster.Member, error) {
	if h.cfg.Recorder.Off() {
		return nil, nil
	}
	peers, err := h.cfg.Peers()
	peers = slices.DeleteFunc(peers, func(m roster.Member) bool { return m.PeerPort == 0 })
	slices.SortStableFunc(peers, func(a, b roster.Member) int { return a.Start.Compare(b.Start) })
	return peers, err
}

// Run merges the memory of the oldest aggregator that serves it, and returns.
func (h *Handover) Run(ctx context.Context) {
	peers, err := h.peers()
	for err != nil && sleep.For(ctx, rosterPoll) {
		peers, err = h.peers()
	}
	status := handoverStatus{Started: time.Now()}
	for attempt := 1; ; attempt++ {
		h.setStatus(status)
		status.From, err = h.fetchAny(ctx, peers, status.Started.Add(listWait))
		status.Err = ""
		if err == nil {
			break
		}
		status.Err = err.Error()
		if attempt == maxAttempts {
			h.log.Warn("change logs were not taken over", "err", err)
			break
		}
		h.setStatus(status)
		if !sleep.For(ctx, retryWait) {
			break
		}
		peers, _ = h.peers() // A roster that no longer counts as settled has none.
	}
	status.Finished = time.Now()
	h.setStatus(status)
	if status.From != "" {
		h.log.Info("change logs were taken over", "from", status.From, "took", status.Finished.Sub(status.Started).Round(time.Millisecond))
	} else if err == nil && !h.cfg.Recorder.Off() {
		h.log.Info("no other aggregator has change logs", "aggregators", len(peers))
	}
}

func (h *Handover) setStatus(s handoverStatus) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.status = s
}

// fetchAny returns the name of the first peer whose memory it has merged. It returns neither a name nor
// an error if no peer records states. Until the time patience, it waits for this aggregator's lists.
func (h *Handover) fetchAny(ctx context.Context, peers []roster.Member, patience time.Time) (from string, failed error) {
	for _, m := range peers {
		err := h.fetch(ctx, m, time.Now().Before(patience))
		for errors.Is(err, errEarly) && sleep.For(ctx, listPoll) {
			err = h.fetch(ctx, m, time.Now().Before(patience))
		}
		if err == nil {
			return m.Name, nil
		}
		if failed == nil && !errors.Is(err, errNotServed) {
			failed = fmt.Errorf("%s: %w", m.Name, err)
		}
	}
	return "", failed
}

func (h *Handover) fetch(ctx context.Context, m roster.Member, patient bool) error {
	ctx, cancel := context.WithTimeout(ctx, transferTimeout)
	defer cancel()
	ctx, abort := context.WithCancelCause(ctx)
	defer abort(nil)
	stall := time.AfterFunc(stallTimeout, func() { abort(fmt.Errorf("it sent nothing for %v", stallTimeout)) })
	defer stall.Stop()

	resp, err := h.cfg.Get(ctx, m, HandoverPath)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	switch resp.StatusCode {
	case http.StatusOK:
	case http.StatusNotFound, http.StatusMethodNotAllowed: // a release, or recording is off
		return errNotServed
	default:
		return fmt.Errorf("GET %s: %s", HandoverPath, resp.Status)
	}
	maxPart := partBudgets * int64(max(Budget, h.cfg.Recorder.cfg.MaxBudget))
	body := &io.LimitedReader{R: resp.Body, N: maxPart}
	in := json.NewDecoder(body)
	var s summary
	if err := in.Decode(&s); err != nil {
		return fmt.Errorf("read the summary: %w", err)
	}
	if err := h.cfg.Recorder.accepts(s); err != nil {
		return err
	}
	if patient && h.cfg.Recorder.awaits(s) {
		return errEarly
	}
	for {
		var p part
		body.N = maxPart
		stall.Reset(stallTimeout)
		if err := in.Decode(&p); err != nil {
			return fmt.Errorf("read a part: %w", err)
		}
		stall.Stop()
		if err := h.cfg.Recorder.inherit(s, p); err != nil || p.End {
			return err
		}
	}
}

// ServeHTTP serves [HandoverPath] to aggregators. The server must have verified the client's certificate.
func (h *Handover) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	switch {
	case identity.ClientOf(r.TLS).Role != identity.Aggregator:
		http.Error(w, "aggregators only", http.StatusForbidden)
		return
	case h.cfg.Recorder.Off():
		http.Error(w, "the states of objects are not recorded", http.StatusNotFound)
		return
	}
	select {
	case h.transfers <- struct{}{}:
		defer func() { <-h.transfers }()
	case <-r.Context().Done():
		return
	}
	control := http.NewResponseController(w)
	_ = control.SetWriteDeadline(time.Now().Add(transferTimeout)) // otherwise, the server's applies
	w.Header().Set("Content-Type", "application/jsonl")
	out, s := json.NewEncoder(w), h.cfg.Recorder.summarize()
	if out.Encode(s) != nil || control.Flush() != nil {
		return
	}
	for p := range h.cfg.Recorder.parts(s) {
		if r.Context().Err() != nil || out.Encode(p) != nil {
			return
		}
	}
}
