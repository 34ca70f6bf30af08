package virtual

import (
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/copies"
)

func TestLedgerReportsOrderedCopies(t *testing.T) {
	l := &ledger{ring: newRing(castOf(t, configOf(3)), 0), grants: map[string]copies.Grant{}}
	l.apply(copies.Orders{Hold: []copies.Hold{{Node: "node-2", Grant: "old"}, {Node: "node-3", Grant: "other"}}})
	report := l.apply(copies.Orders{Hold: []copies.Hold{{Node: "node-2", Grant: "new"}}, Drop: []string{"node-3"}})
	if len(report.Copies) != 1 {
		t.Fatalf("copies = %+v, want one", report.Copies)
	}
	c := report.Copies[0]
	if c.Node != "node-2" || c.Grant != "new" || !c.Following || len(c.Namespaces) == 0 {
		t.Errorf("copy = %+v, want a following copy of node-2 with the new grant and namespaces", c)
	}
	if got := time.Duration(c.Periods.Seconds()) * time.Second; got < 24*time.Hour {
		t.Errorf("the copy covers %v, want at least 24h", got)
	}
}
