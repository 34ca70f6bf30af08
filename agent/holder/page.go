package holder

import (
	"fmt"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
)

// Page returns the debug page /debug/copies. It shows no grants.
func (h *Holder) Page() obs.Page {
	return obs.Page{Name: "copies", Title: "The copies of other nodes' history", Data: h.page}
}

type page struct {
	obs.Problems `json:"problems"`
	BudgetBytes  int64 `json:"budgetBytes"`
	UsedBytes    int64 `json:"usedBytes"`
	Stopping     bool  `json:"stopping,omitempty"`
	// Followers names the agents that receive each new slot of this node.
	Followers []string   `json:"followers"`
	Copies    []pageCopy `json:"copies"`
}

type pageCopy struct {
	Node           string    `json:"node"`
	From           time.Time `json:"from,omitzero"`
	To             time.Time `json:"to,omitzero"`
	CoveredSeconds int64     `json:"coveredSeconds"`
	Bytes          int64     `json:"bytes"`
	Following      bool      `json:"following"`
	EvictedBefore  time.Time `json:"evictedBefore,omitzero"`
	Error          string    `json:"error,omitempty"`
}

func (h *Holder) page() any {
	report := h.Report()
	p := page{Problems: obs.Problems{}, BudgetBytes: report.Budget, Stopping: report.Stopping, Followers: []string{}, Copies: []pageCopy{}}
	for _, s := range h.streams.followers() {
		p.Followers = append(p.Followers, s.holder)
	}
	slices.Sort(p.Followers)
	evicted := 0
	for _, c := range report.Copies {
		bounds := c.Periods.Bounds()
		p.UsedBytes += c.Bytes
		p.Copies = append(p.Copies, pageCopy{
			Node: c.Node, From: timeOf(bounds.From), To: timeOf(bounds.To), CoveredSeconds: c.Periods.Seconds(),
			Bytes: c.Bytes, Following: c.Following, EvictedBefore: timeOf(c.EvictedBefore), Error: c.Error,
		})
		if c.EvictedBefore > time.Now().Add(-h.cfg.Retention).Unix() {
			evicted++
		}
	}
	if err := h.store.Err(); err != nil && h.Managed() {
		p.Problems = append(p.Problems, fmt.Sprintf("Copies cannot be stored: %v. Check the volume of --data-dir.", err))
	}
	if evicted > 0 {
		p.Problems = append(p.Problems, fmt.Sprintf("The oldest copied history of %s was deleted for lack of room. Raise --max-copies-disk.", obs.Count(evicted, "node")))
	}
	return p
}

// timeOf converts Unix seconds, of which 0 means none.
func timeOf(seconds int64) time.Time {
	if seconds == 0 {
		return time.Time{}
	}
	return time.Unix(seconds, 0).UTC()
}
