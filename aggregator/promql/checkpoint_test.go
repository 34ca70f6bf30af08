package promql

import (
	"testing"

	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

// miss adds a coverage that lacks a node.
func miss(u *sharedUnion, node string) {
	u.add(&coverage.Coverage{Expected: 3, Missing: []coverage.Missing{{Node: node, Outcome: coverage.Timeout}}})
}

func TestCheckpointUndoesOnlyLaterAdditions(t *testing.T) {
	var u sharedUnion
	miss(&u, "earlier")
	for _, node := range []string{"first attempt", "second attempt"} {
		undo := u.checkpoint()
		miss(&u, node)
		undo()
	}
	if got := u.coverage().Missing; len(got) != 1 || got[0].Node != "earlier" {
		t.Errorf("missing nodes %v, want only the earlier one", got)
	}
}

func TestCheckpointsNest(t *testing.T) {
	var u sharedUnion
	miss(&u, "earlier")
	undoOuter := u.checkpoint()
	undoInner := u.checkpoint()
	miss(&u, "inner")
	undoInner()
	miss(&u, "outer")
	undoOuter()
	if got := u.coverage().Missing; len(got) != 1 || got[0].Node != "earlier" {
		t.Errorf("missing nodes %v, want only the earlier one", got)
	}
}
