package fleet

import "time"

// expiryMargin is how far a query may reach beyond the retention and still count as within the history, in seconds. A
// range as long as the retention ends a little before the present, and agents expire whole blocks.
const expiryMargin = 60

// KnownSince returns the time at which the history begins, if that is after from. Otherwise it returns 0. Both
// are in Unix seconds. It sends no request.
func (s *Scoped) KnownSince(from int64) int64 {
	view := s.fleet.Inventory.View()
	if !view.Ready {
		return 0
	}
	if from >= view.Register.Since() {
		from += expiryMargin
	}
	return view.Register.KnownSince(from)
}

// HistoryStart returns the time before which no node has data. Unlike [Scoped.KnownSince], it includes what running nodes
// have of the time before a new register.
func (f *Fleet) HistoryStart() time.Time {
	return time.Unix(f.Inventory.View().Register.Start(), 0)
}
