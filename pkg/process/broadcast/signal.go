// Package broadcast wakes the goroutines that wait for a change.
package broadcast

import "sync"

// A Signal announces the changes of some state. The zero Signal is ready, and safe for concurrent use.
type Signal struct {
	mu      sync.Mutex
	changed chan struct{} // nil if no goroutine waits
}

// Changed returns a channel that the next Notify closes, and the same channel until then. To miss no change,
// call it before reading the state.
func (s *Signal) Changed() <-chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.changed == nil {
		s.changed = make(chan struct{})
	}
	return s.changed
}

// Notify announces a change.
func (s *Signal) Notify() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.changed != nil {
		close(s.changed)
		s.changed = nil
	}
}
