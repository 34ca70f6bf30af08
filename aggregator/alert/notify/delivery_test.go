package notify

import (
	"fmt"
	"testing"
)

func (c *cluster) expectFailing(want bool) {
	c.t.Helper()
	if s := c.destination(); (s.Error != "") != want {
		c.t.Fatalf("the status is %+v, want failing: %t", s, want)
	}
}

func TestReceiverThatAcceptsOtherMessagesIsNotFailing(t *testing.T) {
	for _, status := range []int{400, 403, 500, 503} {
		t.Run(fmt.Sprint(status), func(t *testing.T) {
			inCluster(t, hookURL, func(c *cluster) {
				c.refuse("poison", status)
				poison, a := firing("bank", "poison"), firing("shop", "a")
				c.evaluate(3, poison)
				c.expectFailing(true)
				c.evaluate(10, poison, a)
				c.expectFailing(false)
				c.evaluate(10, poison, resolved(a))
				c.restart(0, 1)
				c.evaluate(10, poison)
				c.expectFailing(false)
				c.refuse("", status)
				c.evaluate(3, poison, firing("shop", "a"))
				c.expectFailing(true)
			})
		})
	}
}

func TestRejectedEndAloneIsNoFailure(t *testing.T) {
	inCluster(t, hookURL, func(c *cluster) {
		a := firing("shop", "a")
		c.evaluate(2, a)
		c.refuse("", 400)
		c.evaluate(10, resolved(a))
		c.expectFailing(false)
		c.evaluate(3, firing("shop", "a"))
		c.expectFailing(true)
	})
}
