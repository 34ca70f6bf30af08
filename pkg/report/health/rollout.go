package health

import (
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// RolloutReach is how long after a rollout a workload may begin to fail because of it, in seconds. By default, a Deployment
// has 10 minutes to make progress, and errors take up to 5 more to show. A longer reach would blame rollouts for unrelated
// faults, and advise users to undo them.
const RolloutReach = 15 * 60

// A Rollout is a change of a workload's pod template.
type Rollout struct {
	// At is in Unix seconds.
	At int64
	// Previous is the revision that it has replaced. Only the revisions of a Deployment are numbers.
	Previous string
	// IsRollback is set if it has restored the images of the revision before the previous one.
	IsRollback bool
}

// LastRollout returns the newest rollout in the history of a workload. It is zero if there is none.
func LastRollout(h *state.History) (last Rollout) {
	var older, previous *state.Resource
	for during, o := range h.States() {
		current := o.Resource
		switch {
		case previous == nil, previous.Revision == "":
			previous = current
		case current.Revision != previous.Revision:
			hasOtherImages := !slices.Equal(current.Images, previous.Images)
			restoresImages := older != nil && slices.Equal(current.Images, older.Images)
			last = Rollout{At: during.From, Previous: previous.Revision, IsRollback: hasOtherImages && restoresImages}
			older = previous
			previous = current
		}
	}
	return last
}
