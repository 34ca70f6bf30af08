package search

import "time"

// An Outcome is what a check has concluded about one subject, such as a volume or a workload.
type Outcome int

const (
	// Unknown means that the check lacked data that could show a problem.
	Unknown Outcome = iota
	// NotFound means that the check had all data about the subject, and that shows no problem.
	NotFound
	// Found means that the subject has the problem. A part of the data may suffice for that.
	Found
)

// MaxHold is how long a finding is held at most. It is the default retention, after which no sample could confirm it.
const MaxHold = 24 * time.Hour

// A Finding describes a problem that a check has found.
type Finding[V any] struct {
	Value V
	// At is when the problem was last found.
	At time.Time
	// Held is set if the outcome has been unknown since then.
	Held bool
}

// Findings holds the findings of a check by their subjects.
type Findings[K comparable, V any] map[K]Finding[V]

// Add records that a subject has a problem now.
func (all Findings[K, V]) Add(subject K, value V) {
	all[subject] = Finding[V]{Value: value, At: time.Now()}
}

// Hold adds the earlier findings that were not found again, unless their outcome is now [NotFound].
func (all Findings[K, V]) Hold(earlier Findings[K, V], outcomeOf func(K) Outcome) {
	for subject, finding := range earlier {
		_, isFound := all[subject]
		if isFound || time.Since(finding.At) >= MaxHold || outcomeOf(subject) == NotFound {
			continue
		}
		finding.Held = true
		all[subject] = finding
	}
}
