package notify

import (
	"testing"
	"time"
)

func TestFurtherPodsWaitForTheReminder(t *testing.T) {
	inCluster(t, hookURL, func(c *cluster) {
		first := podOf("backup", "1")
		c.evaluate(2, first)
		second := podOf("backup", "2")
		c.evaluate(2, first, second)
		c.expect(oneFiring)
		time.Sleep(remindAfter - 3*time.Minute)
		c.evaluate(2, first, second)
		c.expect("[FIRING:2] Crash in shop")

		// Another workload and another severity are news.
		other := podOf("cart", "1")
		c.evaluate(1, first, second, other)
		c.evaluate(1, first, second, other, withSeverity(podOf("backup", "3"), "warning"))
		c.expect("[FIRING:3] Crash in shop", "[FIRING:4] Crash in shop")
	})
}

func TestEndOfAPodLeavesItsWorkloadFiring(t *testing.T) {
	inCluster(t, hookURL+"\nslack+http://slack.localhost/", func(c *cluster) {
		first := podOf("backup", "1")
		c.evaluate(2, first)
		c.take()
		second := podOf("backup", "2")
		c.evaluate(2, resolved(first), second)
		sent := c.take()
		if len(sent) != 1 {
			t.Fatalf("got %d messages, want only the webhook's", len(sent))
		}
		got := decode[webhookPayload](t, sent[0])
		if got.Status != "firing" || len(got.Alerts) != 2 || got.Alerts[1].Status != "firing" {
			t.Errorf("the webhook got %s", sent[0].body)
		}
		c.evaluate(2, resolved(second))
		if got, want := c.titlesByHost(), "hook: "+allClear+"; slack: "; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}
