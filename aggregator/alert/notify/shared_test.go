package notify

import (
	"fmt"
	"testing"

	"github.com/rollcall-metrics/rollcall/aggregator/alert"
	"github.com/rollcall-metrics/rollcall/aggregator/sharedstate"
)

func TestLedgerIsDecodedOnlyIfTheStoreDiffers(t *testing.T) {
	r := &replica{store: &sharedstate.Memory{}}
	ours := sharedLedger{store: r, log: discard()}
	theirs := sharedLedger{store: r, log: discard()}
	count := func(l *ledger) { l.delivery("a").Count++ }

	first := ours.update(t.Context(), count)
	if ours.update(t.Context(), count) != first {
		t.Error("the ledger was decoded again after its own update")
	}
	theirs.update(t.Context(), count)
	// The other aggregator writes between this one's reading and writing, so the change runs twice.
	interrupted := false
	l := ours.update(t.Context(), func(l *ledger) {
		count(l)
		if !interrupted {
			interrupted = true
			theirs.update(t.Context(), count)
		}
	})
	if got := l.delivery("a").Count; got != 5 {
		t.Errorf("five updates have counted to %d", got)
	}
}

func TestIdleAggregatorsDoNotWriteTheLedger(t *testing.T) {
	inCluster(t, hookURL, func(c *cluster) {
		c.evaluate(3)
		if writes := c.store.Writes(); writes > 0 {
			c.t.Errorf("got %d writes without any alert", writes)
		}
	})
}

func TestWaitingMessageKeepsOnlyItsOwnAlerts(t *testing.T) {
	inCluster(t, "slack+"+hookURL, func(c *cluster) {
		c.kill(1)
		c.refuse("", 503)
		var alerts []alert.Alert
		for i := range 10 * maxListed {
			alerts = append(alerts, firing("shop", fmt.Sprint("pod-", i)))
		}
		c.evaluate(1, alerts...)
		r := c.replicas[0]
		c.kill(0)
		if kept := cap(r.shared.last.ledger.Outbox[0].Alerts); kept >= 2*maxListed {
			c.t.Errorf("a message of %d alerts keeps %d in memory", maxListed, kept)
		}
	})
}
