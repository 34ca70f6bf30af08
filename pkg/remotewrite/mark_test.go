package remotewrite

import "testing"

func TestSwitchOfStores(t *testing.T) {
	var earlier EarlierMarks
	mark := earlier.Switch(Mark{Store: "right", Sent: 100}, "mistyped")
	if mark != (Mark{Store: "mistyped"}) {
		t.Errorf("a new store has the mark %+v", mark)
	}
	mark = Mark{Store: "mistyped", Sent: 200, Untried: true}
	for _, store := range []string{"wrong-1", "wrong-2", "wrong-3", "wrong-4"} {
		mark = earlier.Switch(mark, store)
		if want := (Mark{Store: store, Sent: 200, Untried: true}); mark != want {
			t.Errorf("after a store that never responded, the mark is %+v, want %+v", mark, want)
		}
	}
	mark = earlier.Switch(mark, "right")
	if mark != (Mark{Store: "right", Sent: 100}) {
		t.Errorf("back at the first store, the mark is %+v", mark)
	}
}
