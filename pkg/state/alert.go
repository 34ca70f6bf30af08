package state

import "github.com/rollcall-metrics/rollcall/pkg/period"

// KindAlert is the kind of the records that aggregators keep of alerts. It is not a kind of Kubernetes.
const KindAlert Kind = "Alert"

// An Alert is a record of [KindAlert]. Unless Evaluating or CutUntil is set, it describes one episode of the alert
// with the object's labels: the time from becoming pending to its end.
//
// Its times are those of evaluations, on which aggregators agree. Those of its versions only show when it was
// written. A period that had not ended then lasts until math.MaxInt64.
type Alert struct {
	// Active is the time in which the alert was pending or firing. Firing and Silenced apply only within it.
	Active   period.Period `json:"active,omitzero"`
	Firing   period.Set    `json:"firing,omitempty"`
	Silenced period.Set    `json:"silenced,omitempty"`

	// Evaluating is set if Active is instead the time in which one aggregator recorded all alerts.
	Evaluating bool `json:"evaluating,omitempty"`
	// CutUntil is the end of the last episode of the namespace that was dropped for lack of room.
	CutUntil int64 `json:"cutUntil,omitempty"`
}

// Alert joins the versions of a record of [KindAlert]. A later version may lack the past, if its aggregator had not
// restored that yet.
func (h *History) Alert() Alert {
	var joined Alert
	for _, v := range h.Versions {
		if v.Object == nil || v.Object.Alert == nil {
			continue
		}
		next := *v.Object.Alert
		past := period.Period{To: v.At}
		next.Firing = next.Firing.Union(joined.Firing.Within(past))
		next.Silenced = next.Silenced.Union(joined.Silenced.Within(past))
		next.CutUntil = max(next.CutUntil, joined.CutUntil)
		joined = next
	}
	return joined
}
