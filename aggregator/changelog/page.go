package changelog

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/member/roster"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

type page struct {
	Now          time.Time `json:"now"`
	obs.Problems `json:"problems"`
	Recording    bool `json:"recording"`
	HistoryBytes int  `json:"historyBytes"`
	BudgetBytes  int  `json:"budgetBytes"`
	Nodes        int  `json:"nodes"`
	// WaitingNodes counts the nodes whose agents have not confirmed all changes.
	WaitingNodes int            `json:"waitingNodes"`
	Kinds        []kindRow      `json:"kinds"`
	Handover     handoverStatus `json:"handover,omitzero"`
	ClusterLog   archiveStatus  `json:"clusterLog,omitzero"`
}

// A kindRow describes a watch, and the log of its objects without a node.
type kindRow struct {
	Kind         state.Kind `json:"kind"`
	CompleteFrom time.Time  `json:"completeFrom,omitzero"`
	HistoryBytes int        `json:"historyBytes"`
	Unwatched    string     `json:"unwatched,omitempty"`
}

// Page returns the debug page of the change logs.
func Page(r *Recorder, s *Sender, h *Handover, a *Archive) obs.Page {
	return obs.Page{Name: "changes", Title: "The change logs of Kubernetes objects", Data: func() any {
		p := page{Now: time.Now(), Problems: obs.Problems{}}
		r.describe(&p)
		s.describe(&p)
		h.describe(&p)
		a.describe(&p)
		return p
	}}
}

func (r *Recorder) describe(p *page) {
	r.mu.RLock()
	defer r.mu.RUnlock()
	p.Recording, p.HistoryBytes, p.BudgetBytes, p.Nodes = !r.cfg.Off, r.bytes, r.budget, len(r.nodes)
	for _, l := range r.nodes {
		if l.delivery.behind() {
			p.WaitingNodes++
		}
	}
	for _, kind := range slices.Sorted(maps.Keys(r.kinds)) {
		w := r.kinds[kind]
		row := kindRow{Kind: kind, HistoryBytes: w.log.bytes}
		if err := w.err(); err != nil {
			row.Unwatched = err.Error()
		} else {
			all := w.watched.Union(w.log.restored)
			row.CompleteFrom = time.Unix(max(all[len(all)-1].From, w.log.floor), 0).UTC()
		}
		if w.status.Failing != "" {
			p.Problems = append(p.Problems, fmt.Sprintf("The watch of kind %s is failing, so its changes are not recorded: %s.", kind, cut(w.status.Failing)))
		}
		if w.log.tight {
			p.Problems = append(p.Problems, fmt.Sprintf("Some history was dropped early: %s.", r.whyDropped(w)))
		}
		p.Kinds = append(p.Kinds, row)
	}
}

func (s *Sender) describe(p *page) {
	if !s.cfg.Recorder.deliverable() {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	var failed, outdated []*recipient
	for _, to := range s.recipients {
		if to.err != nil && !to.Stopping {
			failed = append(failed, to)
		} else if !to.Capabilities.Has(roster.CanRecord) {
			outdated = append(outdated, to)
		}
	}
	if len(failed) > 0 {
		p.Problems = append(p.Problems, fmt.Sprintf("The last update failed for %d of %d agents, so their changes stay in memory. For %s: %v.", len(failed), len(s.recipients), failed[0].Name, failed[0].err))
	}
	if len(outdated) > 0 {
		p.Problems = append(p.Problems, fmt.Sprintf("The changes of %d of %d nodes stay in memory, because their agents do not store them. Update these agents, such as that of %s.", len(outdated), len(s.recipients), outdated[0].Name))
	}
}

func (h *Handover) describe(p *page) {
	h.mu.Lock()
	defer h.mu.Unlock()
	p.Handover = h.status
	if h.status.Err != "" && !h.status.Finished.IsZero() {
		p.Problems = append(p.Problems, fmt.Sprintf("This aggregator has the earlier history of objects without a node only as far as agents store it. Restart it to repeat the handover, which failed with %s.", h.status.Err))
	}
}

// holdersKnownAfter is the time after an aggregator's start in which agents may not have been polled yet.
const holdersKnownAfter = 3 * time.Minute

func (a *Archive) describe(p *page) {
	var status archiveStatus
	a.locked(func() { status = a.status })
	p.ClusterLog = status
	settled := !status.Started.IsZero() && time.Since(status.Started) >= holdersKnownAfter
	if settled && a.lacksHolders() {
		p.Problems = append(p.Problems, "No agent can store the cluster log, so the history of workloads is lost when all aggregators stop. Update the agents, or check --holders.")
	}
	if status.Err != "" {
		p.Problems = append(p.Problems, fmt.Sprintf("The cluster log is on %s, because a write failed: %s.", obs.Count(len(status.Holders), "agent"), status.Err))
	}
}

// lacksHolders reports whether some agents store changes, but none can store the cluster log.
func (a *Archive) lacksHolders() bool {
	holders, _ := a.cfg.Holders()
	served := slices.Collect(maps.Values(a.cfg.Sender.served()))
	return len(holders) == 0 && slices.Contains(served, true)
}
