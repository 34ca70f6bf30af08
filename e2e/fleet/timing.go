package main

import "github.com/rollcall-metrics/rollcall/pkg/member/roster"

// minLargeFleet is the smallest number of virtual nodes that needs production gossip timing.
const minLargeFleet = 1000

// timing returns the gossip timing of the fleet's members. A small fleet uses shorter intervals
// than production. The story keeps production's probe interval and timeout.
func (f *Fleet) timing() roster.Timing {
	production := roster.DefaultTiming()
	if f.cfg.VirtualNodes >= minLargeFleet {
		return production
	}
	timing := roster.LocalTiming()
	if f.cfg.Story {
		// At startup, the process is busy loading a day of history. With the local timing, probes of
		// healthy members would time out.
		timing.ProbeInterval = production.ProbeInterval
		timing.ProbeTimeout = production.ProbeTimeout
	}
	return timing
}
