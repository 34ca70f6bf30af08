package notify

import (
	"testing"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/alert"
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

func TestReplacedPodOfACronJob(t *testing.T) {
	run := func(pod string) alert.Alert {
		a := podOf("backup", pod)
		a.Annotations = labels.FromStrings(alert.WorkloadAnnotation, "CronJob/backup")
		return a
	}
	withPending := func(alerts ...alert.Alert) Pods {
		return Pods{Objects: ownedPods{}, Active: func() []alert.Alert { return alerts }}
	}
	for name, test := range map[string]func(c *cluster, ended alert.Alert){
		"the next pod fails too": func(c *cluster, ended alert.Alert) {
			c.setPods(withPending())
			c.evaluate(1, ended)
			c.setPods(withPending(run("2")))
			c.evaluate(7, ended)
			next := run("2")
			c.evaluate(3, ended, next)
			c.expectEvents("trigger", 0)
			c.evaluate(3, resolved(next))
		},
		"the next pod works": func(c *cluster, ended alert.Alert) {
			c.setPods(withPending(podOf("cart", "1")))
			c.evaluate(3, ended)
		},
		"the alert of the next pod stays pending": func(c *cluster, ended alert.Alert) {
			c.setPods(withPending(run("2")))
			c.evaluate(11, ended)
		},
		"the pod itself recovers": func(c *cluster, ended alert.Alert) {
			c.setPods(Pods{Objects: ownedPods{"backup-1": ""}})
			c.evaluate(1, ended)
		},
	} {
		t.Run(name, func(t *testing.T) {
			inCluster(t, pagerURL+"\nslack+http://slack.localhost/", func(c *cluster) {
				first := run("1")
				c.evaluate(6, first)
				c.expectEvents("trigger", 2)
				test(c, resolved(first))
				c.expectEvents("resolve", 2)
			})
		})
	}
}

// expectEvents checks the number of new messages, and the action of those for PagerDuty.
func (c *cluster) expectEvents(action string, want int) {
	c.t.Helper()
	sent := c.take()
	if len(sent) != want {
		c.t.Fatalf("got %d messages, want %d", len(sent), want)
	}
	for _, r := range sent {
		if got := decode[pagerDutyEvent](c.t, r).Action; got != "" && got != action {
			c.t.Errorf("PagerDuty got %s, want %s", got, action)
		}
	}
}
