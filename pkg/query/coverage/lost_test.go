package coverage

import (
	"slices"
	"testing"
)

func withLost() Coverage {
	return Coverage{
		Expected: 4, Asked: 3, Answered: 3, FromCopies: 2, KnownSince: 5,
		Missing: []Missing{{Node: "a", Outcome: Dead, CopyUntil: 90}},
		Lost:    []Absence{{Node: "b", From: 60, To: 75, Why: NoCopy}, {Node: "a", From: 0, To: 30, Why: NoRoom}, {Node: "b", From: 15, To: 30, Why: NoCopy}},
	}
}

func TestLostJSON(t *testing.T) {
	c := withLost()
	want := `{"expected":4,"asked":3,"answered":3,"complete":false,"missing":[{"node":"a","outcome":"dead","elapsedMs":0,"copyUntil":90}],"fromCopies":2,` +
		`"lost":[{"node":"a","from":0,"to":30,"why":"no_room"},{"node":"b","from":15,"to":30,"why":"no_copy"},{"node":"b","from":60,"to":75,"why":"no_copy"}],"lostNodes":2,"knownSince":5}`
	if got := string(c.AppendJSON(nil)); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
	c.HideNodes()
	want = `{"expected":4,"asked":3,"answered":3,"complete":false,"missing":[],"notListed":{"dead":1},"fromCopies":2,"lostNotListed":3,"lostNodes":2,"knownSince":5}`
	if got := string(c.AppendJSON(nil)); got != want {
		t.Errorf("hidden: got  %s\nwant %s", got, want)
	}
	if slices.ContainsFunc(c.Lost, func(l Absence) bool { return l.Node != "" }) {
		t.Errorf("hidden: %v", c.Lost)
	}
}

func TestShareCountsEachNodeOnce(t *testing.T) {
	c := withLost()
	named := c.Share()
	if c.HideNodes(); named != .5 || c.Share() != .5 {
		t.Errorf("share %v, hidden %v, want 0.5", named, c.Share())
	}
	if c := (Coverage{Expected: 1, Answered: 1, Lost: []Absence{{Node: "a", From: 0, To: 15, Why: NoCopy}}}); c.WholeExceptSampleGaps() || c.Share() != 0 {
		t.Errorf("complete %v, share %v", c.WholeExceptSampleGaps(), c.Share())
	}
}

func TestUnionMergesLost(t *testing.T) {
	var u Union
	u.Add(&Coverage{Expected: 1, Answered: 1, FromCopies: 1, Lost: []Absence{{Node: "a", From: 0, To: 30, Why: NoCopy}}})
	u.Add(&Coverage{Expected: 1, Answered: 1, KnownSince: 7, Lost: []Absence{{Node: "a", From: 30, To: 60, Why: NoCopy}, {Node: "b", From: 0, To: 15, Why: HoldersGone}}})
	c := u.Coverage()
	if want := []Absence{{Node: "a", From: 0, To: 60, Why: NoCopy}, {Node: "b", From: 0, To: 15, Why: HoldersGone}}; !slices.Equal(c.Lost, want) || c.Expected != 2 || c.FromCopies != 1 || c.KnownSince != 7 {
		t.Errorf("%+v", c)
	}
}
