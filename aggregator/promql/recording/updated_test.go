package recording

import (
	"slices"
	"strings"
	"testing"

	"github.com/rollcall-metrics/rollcall/pkg/model"
)

func TestUpdatedChecksOnlyWhatHasChanged(t *testing.T) {
	rules := []Rule{{Name: "a:b", Expr: "1"}, {Name: "a:b", Expr: "2", Namespace: "bank"}, {Name: "a:b", Expr: "3", Namespace: "shop"}}
	name := model.Matchers{model.Equal(model.NameLabel, "a:b")}
	before := NewSet(rules)
	for edited, want := range [][]bool{{false, false, false}, {true, false, true}, {true, true, false}} {
		next := slices.Clone(rules)
		next[edited].Expr = "4"
		var kept []bool
		for i, r := range before.Updated(next).Matching(name) {
			kept = append(kept, r == before.Matching(name)[i])
		}
		if !slices.Equal(kept, want) {
			t.Errorf("after an edit of rule %d, the kept rules are %v, want %v", edited, kept, want)
		}
	}
}

func TestLongNamesOfOneNamespaceAreNotSearched(t *testing.T) {
	rules := NewSet([]Rule{{Name: strings.Repeat("a", 1<<20), Expr: "1", Namespace: "bank"}, {Name: "b:c", Expr: "1", Namespace: "shop"}})
	pattern := model.Matchers{model.Matching(model.NameLabel, "b:.*|(?:.*a){100}x")}
	if found, skipped := rules.Matching(pattern), rules.Unsearched(pattern); len(found) != 1 || !slices.Equal(skipped, []string{"bank"}) {
		t.Errorf("got %d rules without those of %v, want 1 without those of bank", len(found), skipped)
	}
}
