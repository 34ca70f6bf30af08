package coverage

import (
	"fmt"
	"strings"
	"testing"
)

func TestUncollected(t *testing.T) {
	c := Coverage{Expected: 6000, Answered: 6000}
	for i := range 5000 {
		c.Uncollected = append(c.Uncollected, Absence{Source: "cadvisor", Node: fmt.Sprintf("node-%04d", i), From: 0, To: 60, Why: "it is off"})
	}
	var u Union
	u.Add(&c)
	u.Add(&Coverage{Uncollected: []Absence{{Source: "proc", Node: "node-0001", From: 0, To: 30, Why: "it failed", Err: "secret"}, {Source: "proc", Node: "node-0001", From: 30, To: 60, Why: "it failed", Err: "secret"}}})
	c = u.Coverage()
	const during = "between 1970-01-01T00:00:00Z and 1970-01-01T00:01:00Z"
	check := func(text, inJSON string) {
		t.Helper()
		if got := c.UncollectedText(); got != "the result lacks series of "+text {
			t.Errorf("got %q, want %q", got, text)
		}
		if c.WholeExceptSampleGaps() || c.Covered() != 1000 || c.Incomplete() != 5000 {
			t.Errorf("complete %t, %d nodes covered, %d incomplete", c.WholeExceptSampleGaps(), c.Covered(), c.Incomplete())
		}
		if got := string(c.AppendJSON(nil)); !strings.HasSuffix(got, inJSON) {
			t.Errorf("%s does not end with %s", got, inJSON)
		}
	}
	check("source cadvisor on 5000 nodes, such as node-0000, "+during+": it is off; source proc on node node-0001 "+during+": it failed (secret)",
		`"uncollectedNotListed":4901}`)
	c.HideNodes()
	check("source cadvisor on 5000 nodes "+during+": it is off; source proc on 1 node "+during+": it failed",
		`"uncollected":[{"source":"cadvisor","from":0,"to":60,"why":"it is off"},{"source":"proc","from":0,"to":60,"why":"it failed"}]}`)
}
