package story

import "time"

// Evaluations returns the past times at which the rules are evaluated for the history of alerts, in order. One for each
// minute would delay the demo. Only the outage and the start of the crash loop have that many, because the order of their
// alerts decides which of them fire.
func (s *Story) Evaluations() (all []time.Time) {
	const usualStep = 5 * minute
	died := s.Nodes[3].Died
	crashed := s.Now - crashLoopAge
	// The steps count from the start of the demo, so that they meet the same states in each run.
	now := s.Now / minute * minute
	first := (s.Begin + 15*minute) / minute * minute // Rules read some minutes before their time.
	for at := first; at < s.Now-minute; at += minute {
		isInOutage := at >= died && at <= died+2*outage
		isInFirstCrashes := at >= crashed && at <= crashed+20*minute
		if (now-at)%usualStep == 0 || isInOutage || isInFirstCrashes {
			all = append(all, time.Unix(at, 0))
		}
	}
	return all
}
