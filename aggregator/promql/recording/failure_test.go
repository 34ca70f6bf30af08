package recording

import (
	"errors"
	"testing"
	"time"
)

func TestFailureLastsUntilALaterSuccess(t *testing.T) {
	rule := Rule{Name: "a:b", Expr: "up", Namespace: "shop"}
	set := NewSet([]Rule{rule})
	entry := set.rules[ruleKey{rule.Name, rule.Namespace}][0]
	errJoin := errors.New("many-to-many")
	now := time.Now()
	check := func(when string, want error) {
		t.Helper()
		if got := set.RecentFailure(rule); !errors.Is(got, want) {
			t.Errorf("%s: got %v, want %v", when, got, want)
		}
	}
	entry.NoteFailure(now.Add(-time.Hour), errJoin)
	check("after a query of the past", nil)
	entry.NoteFailure(now, errJoin)
	entry.NoteSuccess(now.Add(-time.Minute))
	check("after an earlier success", errJoin)
	entry.NoteSuccess(now.Add(time.Minute))
	check("after a later success", nil)
}
