package notify

import (
	"errors"
	"slices"
)

// maxFailedGroups bounds [delivery.FailedGroups], for the size of the ledger.
const maxFailedGroups = 100

// A delivery is the state of a receiver. Its times are Unix seconds.
type delivery struct {
	// Sender is the only aggregator that may send until Until.
	Sender string `json:"sender,omitempty"`
	Until  int64  `json:"until,omitempty"`
	// Count is the number of messages sent in the minute that began at Window.
	Window int64 `json:"window,omitempty"`
	Count  int   `json:"count,omitempty"`
	// Accepted is when the receiver last accepted a message.
	Accepted int64 `json:"accepted,omitempty"`
	// Error is the cause of the last failure while the receiver is failing.
	Error string `json:"error,omitempty"`
	// FailedGroups holds the keys of the groups whose last attempt failed.
	FailedGroups []string `json:"failedGroups,omitempty"`
}

// noteAttempt updates whether the receiver is failing. Once it has accepted another message, the further failures
// of a group count only if they show an outage.
func (d *delivery) noteAttempt(a attempt) {
	key := a.message.Key
	if a.outcome == outcomeSent {
		d.FailedGroups = slices.DeleteFunc(d.FailedGroups, func(other string) bool { return other == key })
	}
	if a.err == nil {
		d.Error = ""
		return
	}
	if errors.Is(a.err, errRejected) && !a.message.reportsFiring() {
		// No alert is missed. If the receiver rejects everything, the next start shows that.
		return
	}
	first := !slices.Contains(d.FailedGroups, key)
	if first && len(d.FailedGroups) < maxFailedGroups {
		d.FailedGroups = append(d.FailedGroups, key)
	}
	selective := mayBeSelective(a.err) || errors.As(a.err, new(deferral))
	outage := !selective || !isRefusal(a.err) && len(d.FailedGroups) > 1
	if first || outage || d.Error != "" {
		d.Error = a.err.Error()
	}
}
