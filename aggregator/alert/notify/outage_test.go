package notify

import (
	"fmt"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/rollcall-metrics/rollcall/aggregator/alert"
	"github.com/rollcall-metrics/rollcall/aggregator/silence"
	"github.com/rollcall-metrics/rollcall/pkg/state"
	"github.com/rollcall-metrics/rollcall/pkg/testing/testenv"
)

// startAndEnd lets an alert fire and end in each of n namespaces, from team-0 on.
func (c *cluster) startAndEnd(n int) {
	var alerts []alert.Alert
	for i := range n {
		alerts = append(alerts, firing(fmt.Sprint("team-", i), "a"))
	}
	c.evaluate(3, alerts...)
	for i, a := range alerts {
		alerts[i] = resolved(a)
	}
	c.evaluate(14, alerts...)
}

func TestDigestAfterAnOutage_Slow(t *testing.T) {
	testenv.Slow(t, "retries 80 messages for an hour")
	inCluster(t, "slack+"+hookURL, func(c *cluster) {
		c.refuse("", 503)
		c.startAndEnd(40)
		c.evaluate(40)
		c.refuse("", 200)
		c.evaluate(2)
		posts, waiting := len(c.take()), c.destination().Waiting
		if posts != 6 || waiting != 0 {
			c.t.Errorf("got %d posts and %d waiting messages, want 6 and 0", posts, waiting)
		}
	})
}

func TestFullMailboxDelaysNoOtherRecipient_Slow(t *testing.T) {
	testenv.Slow(t, "sends hundreds of e-mails")
	inCluster(t, mailURL+",full@example.com", func(c *cluster) {
		var accepted atomic.Int64
		c.mail = smtpServer(func(string) string {
			accepted.Add(1)
			return "250 ok"
		}, "", nil)
		c.startAndEnd(100)
		c.evaluate(15)
		var alerts []alert.Alert
		for team := 0; team < 100; team += 20 {
			accepted.Store(0)
			alerts = append(alerts, firing(fmt.Sprint("team-", team), "a"))
			c.evaluate(1, alerts...)
			if accepted.Load() == 0 {
				c.t.Errorf("the alert of team %d has not arrived after a minute", team)
			}
		}
	})
}

func TestOutageShowsInARefusedMessage(t *testing.T) {
	inCluster(t, hookURL, func(c *cluster) {
		c.refuse("poison", 403)
		poison := firing("bank", "poison")
		c.evaluate(2, poison)
		a := firing("shop", "a")
		c.evaluate(10, poison, a)
		c.expectFailing(false)
		c.set(func() { c.down = map[string]bool{hookAddress: true} })
		c.evaluate(3, poison, a)
		c.expectFailing(true)
	})
}

func TestOverloadForOneMessageFreesItsGroup(t *testing.T) {
	inCluster(t, hookURL, func(c *cluster) {
		c.refuse("poison", 503)
		poison := firing("shop", "poison")
		c.evaluate(2, poison)
		c.evaluate(2, resolved(poison))
		a := firing("shop", "a")
		for range 2 {
			other := firing("bank", "a")
			c.evaluate(4, a, other)
			c.evaluate(4, a, resolved(other))
		}
		if got := c.titles(); !slices.Contains(got, oneFiring) {
			c.t.Errorf("got messages %q, want %q among them", got, oneFiring)
		}
	})
}

func TestGroupDoesNotEndWhileSilencesLoad(t *testing.T) {
	inCluster(t, hookURL, func(c *cluster) {
		a := firing("shop", "a")
		c.evaluate(5, a)
		c.silences = silence.NewIndex(noObjects{})
		c.silences.Await(state.KindBudget)
		c.restart(0, 1)
		c.evaluate(5, resolved(a), firing("shop", "b"))
		if got := c.titles(); len(got) < 2 || slices.Contains(got, allClear) {
			c.t.Errorf("got messages %q, want the starts of both alerts and no end of the group", got)
		}
	})
}
