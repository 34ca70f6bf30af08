package notify

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/alert"
)

// setStoreDown begins or ends an outage of the store for all replicas, including those that start later.
func (c *cluster) setStoreDown(down bool) {
	c.storeDown = down
	for _, r := range c.replicas {
		if r != nil {
			r.cut.Store(down)
		}
	}
}

// show gives one replica the alerts.
func (c *cluster) show(replica int, alerts ...alert.Alert) {
	c.replicas[replica].inbox.put(&view{alerts, time.Now()})
	synctest.Wait()
}

// evaluateOn is like [cluster.evaluate] for one replica. The other is not ready, and so has no alerts.
func (c *cluster) evaluateOn(replica, minutes int, alerts ...alert.Alert) {
	for range minutes {
		c.show(replica, alerts...)
		time.Sleep(time.Minute)
	}
	synctest.Wait()
}

// endInOutage lets an alert fire, and end during an outage in which replica 0 restarts. The outage has just ended.
func (c *cluster) endInOutage() (start, end alert.Alert) {
	start = firing("shop", "a")
	c.evaluate(3, start)
	c.setStoreDown(true)
	end = resolved(start)
	c.evaluate(2, end)
	c.expect(oneFiring, allClear, allClear)
	c.restart(0)
	c.evaluateOn(1, 3, end)
	time.Sleep(time.Second)
	c.setStoreDown(false)
	return start, end
}

func unconfirmed(a alert.Alert) alert.Alert {
	a.Unconfirmed = true
	return a
}

func held(a alert.Alert) alert.Alert {
	a.Held = "data of its node is missing"
	return a
}

func TestOutageOfTheStore(t *testing.T) {
	for name, test := range map[string]func(*cluster){
		"an alert that ended in the outage is reported when it fires again": func(c *cluster) {
			start, end := c.endInOutage()
			c.show(0, unconfirmed(start))
			c.evaluate(3, end)
			c.evaluate(10, firing("shop", "a"))
			c.expect(oneFiring)
		},
		"its end is not repeated": func(c *cluster) {
			start, end := c.endInOutage()
			c.show(0, unconfirmed(start))
			c.evaluate(10, end)
			c.evaluate(10)
			c.expect()
		},
		"it does not return while the new aggregator holds it": func(c *cluster) {
			start, end := c.endInOutage()
			for range 10 {
				c.show(0, held(start))
				c.evaluateOn(1, 1, end)
			}
			c.expect()
		},
		"an end that follows a later start is corrected": func(c *cluster) {
			start, _ := c.endInOutage()
			c.replicas[1].cut.Store(true)
			again := firing("shop", "a")
			c.evaluateOn(1, 1, again)
			c.show(0, resolved(start))
			c.expect(oneFiring, allClear)
			c.setStoreDown(false)
			c.evaluate(5, again)
			c.expect(oneFiring)
		},
		"an alert that started in the outage is not repeated, and gets its end": func(c *cluster) {
			other := firing("bank", "a")
			c.evaluate(3, other)
			c.setStoreDown(true)
			c.restart(0)
			a := firing("shop", "a")
			c.evaluateOn(1, 5, other, a)
			time.Sleep(time.Second)
			c.setStoreDown(false)
			c.show(0, unconfirmed(other))
			time.Sleep(rejoinEvery)
			c.evaluate(5, other, a)
			c.evaluate(5, other, resolved(a))
			c.expect("[FIRING:1] Crash in bank", oneFiring, allClear)
		},
		"messages that waited through the outage arrive": func(c *cluster) {
			c.setStoreDown(true)
			c.restart(0)
			c.refuse("", 503)
			a := firing("shop", "a")
			c.evaluateOn(1, 3, a)
			c.evaluateOn(1, 15, resolved(a))
			c.replicas[0].cut.Store(false)
			c.evaluateOn(0, 1, firing("bank", "a"))
			c.setStoreDown(false)
			time.Sleep(time.Minute)
			c.kill(1)
			c.refuse("", 200)
			c.evaluate(3)
			if got := strings.Join(c.titles(), ", "); strings.Count(got, oneFiring) != 1 || strings.Count(got, allClear) != 1 {
				c.t.Errorf("got the messages %s, want the start and the end in shop", got)
			}
		},
		"a message that was delivered in the outage is not sent again": func(c *cluster) {
			c.refuse("", 503)
			a := firing("shop", "a")
			c.evaluate(2, a)
			c.setStoreDown(true)
			c.restart(0)
			c.refuse("", 200)
			c.evaluateOn(1, 3, a)
			c.evaluateOn(1, 3, resolved(a))
			c.setStoreDown(false)
			time.Sleep(2 * rejoinEvery)
			c.evaluate(10)
			c.expect(oneFiring, allClear)
			c.expectFailing(false)
		},
		"if no aggregator survives, a firing alert is reported again": func(c *cluster) {
			start, _ := c.endInOutage()
			c.setStoreDown(true)
			c.restart(1)
			c.setStoreDown(false)
			c.evaluate(1, unconfirmed(start))
			c.evaluate(3, held(start))
			c.expect()
			c.evaluate(10, start)
			c.expect(oneFiring)
		},
		"a short failure at the start repeats nothing": func(c *cluster) {
			a := firing("shop", "a")
			c.evaluate(3, a)
			c.setStoreDown(true)
			c.restart(0)
			c.setStoreDown(false)
			c.evaluate(10, a)
			c.expect(oneFiring)
		},
		"the end of an alert that has vanished names it": func(c *cluster) {
			c.evaluate(2, firing("shop", "a"))
			c.expect(oneFiring)
			c.restart(0, 1)
			c.evaluate(10)
			end := decode[webhookPayload](c.t, c.take()[0])
			if end.Title != allClear || end.Alerts[0].Labels["pod"] != "a" || !strings.Contains(end.Message, "pod=a") {
				c.t.Errorf("got the message %+v", end)
			}
		},
	} {
		t.Run(name, func(t *testing.T) { inCluster(t, hookURL, test) })
	}
}
