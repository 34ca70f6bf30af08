package changelog

import "slices"

// chooseHolders returns the agents that should have the file.
func (a *Archive) chooseHolders() []string {
	ranked, want := a.cfg.Holders()
	return a.mostReliable(ranked, want)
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

// mostReliable returns up to count of the ranked agents. Those that are stopping or have failed recently come last,
// and those that rest after a failure are omitted.
func (a *Archive) mostReliable(ranked []string, count int) []string {
	_, stopping := a.cfg.Sender.agentStates(ranked)
	a.failed.expire(suspectTime)
	var trusted, suspect []string
	for _, agent := range ranked {
		switch _, failed := a.failed[agent]; {
		case !failed && !slices.Contains(stopping, agent):
			trusted = append(trusted, agent)
		case !a.failed.waits(agent):
			suspect = append(suspect, agent)
		}
	}
	all := slices.Concat(trusted, suspect)
	return all[:min(len(all), count)]
}
