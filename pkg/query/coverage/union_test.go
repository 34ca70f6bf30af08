package coverage

import (
	"fmt"
	"testing"
	"time"
)

func TestUnion(t *testing.T) {
	for name, hide := range map[string]bool{"named": false, "hidden": true} {
		t.Run(name, func(t *testing.T) {
			u := Union{Tolerance: 15 * time.Second}
			for _, c := range []Coverage{
				{Expected: 2, Nodes: []string{"a", "b"}, Missing: []Missing{{Node: "a", Outcome: Dead}}},
				{Expected: 3, Nodes: []string{"a", "b", "c"}, Missing: []Missing{{Node: "c", Outcome: Timeout}}, Gaps: []Missing{{Node: "a", Outcome: NoSamples}}},
				{Expected: 2, Nodes: []string{"d", "e"}, Missing: []Missing{{Node: "d", Outcome: Stale, Age: 15 * time.Second}}, Behind: []Missing{{Node: "e", Outcome: Stale}}},
			} {
				if hide {
					c.HideNodes()
				}
				u.Add(&c)
			}
			c := u.Coverage()
			got := fmt.Sprintf("%d of %d", c.Answered, c.Expected)
			for _, m := range c.Lacking() {
				got += fmt.Sprintf(" %s:%s", m.Node, m.Outcome)
			}
			want := "3 of 5 a:dead c:timeout e:stale"
			if hide {
				want = "3 of 5 :dead :timeout :stale"
			}
			if got != want {
				t.Errorf("got %q, want %q", got, want)
			}
		})
	}
}
