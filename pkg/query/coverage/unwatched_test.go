package coverage

import (
	"strings"
	"testing"
)

func TestUnwatched(t *testing.T) {
	var u Union
	u.Add(&Coverage{Expected: 4, Answered: 4, Unwatched: []Absence{{Node: "a", From: 0, To: 60, Why: "down"}, {Kind: "Job", From: 0, To: 60, Why: "forbidden"}}})
	u.Add(&Coverage{Unwatched: []Absence{{Node: "a", From: 60, To: 120, Why: "down"}, {Node: "b", From: 0, To: 60, Why: "down"}}})
	c := u.Coverage()
	const job = `{"kind":"Job","from":0,"to":60,"why":"forbidden"}`
	check := func(want string) {
		t.Helper()
		if got := string(c.AppendJSON(nil)); !strings.Contains(got, `"unwatched":[`+want+`]`) || c.WholeExceptSampleGaps() || c.Share() != .5 {
			t.Errorf("got %s with the share %v, want %s", got, c.Share(), want)
		}
	}
	check(job + `,{"node":"a","from":0,"to":120,"why":"down"},{"node":"b","from":0,"to":60,"why":"down"}`)
	c.HideNodes()
	check(`{"from":0,"to":120,"why":"down"},` + job)
	if got, want := c.UnwatchedText(), "some nodes from 1970-01-01T00:00:00Z to 1970-01-01T00:02:00Z: down; kind Job from"; !strings.Contains(got, want) {
		t.Errorf("got %q, want it to contain %q", got, want)
	}
}
