package app

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestSearchEnds(t *testing.T) {
	const expected = 4
	for found, want := range []time.Duration{searchTime, minorityTime, restTime, restTime, 0} {
		synctest.Test(t, func(t *testing.T) {
			var s agentSearch
			s.begin()
			began := time.Now()
			for !s.isOver(found, expected) {
				time.Sleep(100 * time.Millisecond)
			}
			if got := time.Since(began); got != want {
				t.Errorf("with %d of %d agents, the search took %v, want %v", found, expected, got, want)
			}
		})
	}
}
