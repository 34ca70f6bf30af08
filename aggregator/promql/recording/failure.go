package recording

import "time"

// failureLifetime is how long after the next evaluation a failure at run time still describes a rule. Only queries notice one.
const failureLifetime = 5 * time.Minute

// A failure is the error of the evaluation at some time.
type failure struct {
	at  time.Time
	err error
}

// NoteFailure records that the rule's evaluation at a time fails, whoever queries it. It is safe for concurrent use.
func (r *Entry) NoteFailure(at time.Time, err error) {
	if last := r.failure.Load(); last == nil || at.After(last.at) {
		r.failure.Store(&failure{at, err})
	}
}

// NoteSuccess forgets the failure of an evaluation before a time. It is safe for concurrent use.
func (r *Entry) NoteSuccess(at time.Time) {
	if last := r.failure.Load(); last != nil && at.After(last.at) {
		r.failure.CompareAndSwap(last, nil)
	}
}

// RecentFailure returns the error that was noted for a recent evaluation of a rule, or nil.
func (s *Set) RecentFailure(r Rule) error {
	if s == nil {
		return nil
	}
	for _, e := range s.rules[ruleKey{r.Name, r.Namespace}] {
		f := e.failure.Load()
		isRecent := f != nil && time.Since(f.at) < e.Offset+e.Interval+failureLifetime
		if isRecent && e.id == r.ID() {
			return f.err
		}
	}
	return nil
}
