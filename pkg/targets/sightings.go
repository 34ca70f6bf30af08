package targets

import "time"

const (
	// SightingsLast is how long an agent reports each of its [Sightings].
	SightingsLast = 15 * time.Minute
	// MaxSightings limits each list of [Sightings], to about 30 kB. The newest are kept.
	MaxSightings = 256
)

// Sightings describe the recent targets and pods of a node, as its agent has seen them. They show an aggregator what its
// watches have missed. All times are ages, because the clocks of nodes may be wrong. Agents up to 9bb9f453 report none.
type Sightings struct {
	Additions []Addition `json:"additions,omitempty"`
	Waits     []Wait     `json:"waits,omitempty"`
}

// An Addition is the arrival of a target at the agent, from any aggregator.
type Addition struct {
	Instance Instance      `json:"instance,string"`
	Age      time.Duration `json:"age"`
}

// A Wait is the time from the start of a pod until its overdue first scrape, or until its end if it was never scraped. No
// monitor need have selected the pod.
type Wait struct {
	Namespace string        `json:"namespace"`
	Pod       string        `json:"pod"`
	BeganAgo  time.Duration `json:"beganAgo"`
	EndedAgo  time.Duration `json:"endedAgo"`
}
