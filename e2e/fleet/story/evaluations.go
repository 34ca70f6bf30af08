package story

import "time"

// Evaluations returns the past times at which the rules are evaluated for the history of alerts, in order. One for each
// minute would delay the demo, so only the outage has that many.
func (s *Story) Evaluations() (all []time.Time) {
	const usualStep = 5 * minute
	died := s.Nodes[3].Died
	first := (s.Begin + 15*minute) / minute * minute // Rules read some minutes before their time.
	for at := first; at < s.Now-minute; at += minute {
		isInOutage := at >= died && at <= died+2*outage
		if at%usualStep == 0 || isInOutage {
			all = append(all, time.Unix(at, 0))
		}
	}
	return all
}
