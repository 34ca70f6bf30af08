package requests

import (
	"fmt"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/search"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

func TestFullCacheOfFindingsKeepsProblems(t *testing.T) {
	s := newRollouts(Config{})
	numbered := func(i int) rollout { return rollout{workload: state.Ref{Name: fmt.Sprint(i)}, at: time.Now().Unix()} }
	first, last := numbered(-1), numbered(-2)
	s.remember(first, finding{verdict: "errors"})
	for i := range maxFindings {
		s.remember(numbered(i), finding{outcome: search.NotFound, expires: time.Now().Add(recentRollout)})
	}
	s.remember(last, finding{verdict: "latency"})
	if a, b := s.recall(first).verdict, s.recall(last).verdict; a != "errors" || b != "latency" {
		t.Errorf("got the verdicts %q and %q, want both problems", a, b)
	}
}
