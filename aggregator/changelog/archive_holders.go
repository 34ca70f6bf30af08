package changelog

import (
	"maps"
	"slices"
	"time"
)

// chooseHolders returns the agents that should have the file.
func (a *Archive) chooseHolders() []string {
	a.forgetRestarted()
	ranked, want := a.cfg.Holders()
	return a.mostReliable(ranked, want)
}

// forgetRestarted forgets what is known about the earlier process of an agent. The new one may have an empty
// disk, and must not inherit its predecessor's backoff. After a failure, other agents are still preferred.
func (a *Archive) forgetRestarted() {
	for agent, start := range a.cfg.Sender.startsOf(slices.Collect(maps.Keys(a.processes))) {
		if start.Equal(a.processes[agent]) {
			continue
		}
		isAgent := func(name string) bool { return name == agent }
		a.file.holders = slices.DeleteFunc(slices.Clone(a.file.holders), isAgent) // The status shares the slice.
		a.stopping = slices.DeleteFunc(a.stopping, isAgent)
		if b, failed := a.failed[agent]; failed {
			a.failed[agent] = backoff{at: b.at}
		}
		delete(a.processes, agent)
	}
	maps.DeleteFunc(a.processes, func(agent string, _ time.Time) bool {
		_, failed := a.failed[agent]
		return !failed && !slices.Contains(a.file.holders, agent)
	})
}

// chooseSuccessors returns the agents that should take over the file from stopping holders. It checks the ranking
// against the roster, which may be newer.
func (a *Archive) chooseSuccessors() []string {
	ranked, want := a.cfg.Holders()
	alive, stopping := a.cfg.Sender.agentStates(ranked)
	staying := slices.DeleteFunc(slices.Clone(ranked), func(agent string) bool {
		return !slices.Contains(alive, agent) || slices.Contains(stopping, agent)
	})
	return a.mostReliable(staying, want)
}

// mostReliable returns up to count of the ranked agents. It omits those that rest after a failure. Agents that are
// stopping or have failed recently come after the others, and those that have left the roster come last.
func (a *Archive) mostReliable(ranked []string, count int) []string {
	alive, stopping := a.cfg.Sender.agentStates(ranked)
	a.failed.expire(suspectTime)
	penalty := func(agent string) (points int) {
		if _, failed := a.failed[agent]; failed || slices.Contains(stopping, agent) {
			points++
		}
		if !slices.Contains(alive, agent) {
			points += 2
		}
		return points
	}
	usable := slices.DeleteFunc(slices.Clone(ranked), a.failed.waits)
	slices.SortStableFunc(usable, func(x, y string) int { return penalty(x) - penalty(y) })
	return usable[:min(len(usable), count)]
}
