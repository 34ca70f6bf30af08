package promql

import (
	"testing"

	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

func TestCheckpointUndoesOnlyLaterAdditions(t *testing.T) {
	var u sharedUnion
	miss := func(node string) {
		u.add(&coverage.Coverage{Expected: 3, Missing: []coverage.Missing{{Node: node, Outcome: coverage.Timeout}}})
	}
	miss("earlier")
	for _, node := range []string{"first attempt", "second attempt"} {
		undo := u.checkpoint()
		miss(node)
		undo()
	}
	if got := u.coverage().Missing; len(got) != 1 || got[0].Node != "earlier" {
		t.Errorf("missing nodes %v, want only the earlier one", got)
	}
}
