package notify

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/alert"
	"github.com/rollcall-metrics/rollcall/pkg/testing/testenv"
)

const mailURL = "smtp://mail.localhost?from=a@example.com&to=b@example.com"

// refuse lets the receiver respond with a status to the requests that contain a word.
func (c *cluster) refuse(word string, status int) {
	c.set(func() {
		c.respond = func(body string) int {
			if strings.Contains(body, word) {
				return status
			}
			return 200
		}
	})
}

func TestRefusedMessagesDelayNoOtherGroup_Slow(t *testing.T) {
	testenv.Slow(t, "retries the messages of 60 groups")
	for _, status := range []int{400, 403, 404, 500, 502} {
		for _, refused := range []int{1, 60} {
			t.Run(fmt.Sprint(refused, " with ", status), func(t *testing.T) {
				inCluster(t, hookURL, func(c *cluster) {
					c.refuse("poison", status)
					var alerts []alert.Alert
					for i := range refused {
						alerts = append(alerts, firing(fmt.Sprint("team-", i), "poison"))
					}
					alerts = append(alerts, firing("shop", "a"))
					c.evaluate(1, alerts...)
					c.expect(oneFiring)
					c.evaluate(20, alerts...)
					c.evaluate(2, append(alerts, firing("bank", "a"))...)
					c.expect("[FIRING:1] Crash in bank")
				})
			})
		}
	}
}

func TestAnotherGroupIsTriedAfterABackoff(t *testing.T) {
	for _, status := range []int{302, 401, 429, 503} {
		t.Run(fmt.Sprint(status), func(t *testing.T) {
			inCluster(t, hookURL, func(c *cluster) {
				a := firing("shop", "a")
				c.refuse("", status)
				c.evaluate(30, a)
				poison := firing("bank", "poison")
				c.evaluate(1, a, poison)
				c.refuse("poison", status)
				c.evaluate(3, a, poison)
				c.expect(oneFiring)
				c.evaluate(2, resolved(a), poison)
				c.expect(allClear)
			})
		})
	}
}

func TestAnotherGroupIsTriedAfterATimeout(t *testing.T) {
	inCluster(t, hookURL, func(c *cluster) {
		c.set(func() {
			c.respond = func(body string) int {
				if strings.Contains(body, "poison") {
					<-c.t.Context().Done()
				}
				return 200
			}
		})
		poison := firing("bank", "poison")
		c.evaluate(1, poison)
		c.evaluate(4, poison, firing("shop", "a"))
		c.expect(oneFiring)
	})
}

func TestGroupStaysInOrderAfterRefusals(t *testing.T) {
	inCluster(t, hookURL, func(c *cluster) {
		c.refuse("", 500)
		a := firing("shop", "a")
		c.evaluate(3, a)
		c.evaluate(15, resolved(a))
		c.evaluate(30)
		c.refuse("", 200)
		c.evaluate(2)
		c.expect(oneFiring, allClear)
	})
}

func TestHopelessMessageFreesItsGroup(t *testing.T) {
	inCluster(t, hookURL, func(c *cluster) {
		c.refuse("[FIRING:1] Crash in shop", 403)
		a := firing("shop", "a")
		c.evaluate(3, a)
		c.evaluate(7, resolved(a))
		c.expect()
		other := firing("bank", "a")
		c.evaluate(8, other)
		c.expect("[FIRING:1] Crash in bank")
		c.evaluate(3, resolved(other))
		c.expect("[RESOLVED] Crash in bank", allClear)
	})
}

func TestLargeGroupDelaysAndEvictsNoOther(t *testing.T) {
	l := newLedger()
	l.Groups["large"] = &group{}
	for i := range 2 * maxMessages {
		l.Outbox = append(l.Outbox, &message{subject: subject{Key: "large"}, To: []string{"a"}, At: time.Now()})
		if i == 100 {
			l.Outbox = append(l.Outbox, &message{subject: subject{Key: "small"}, To: []string{"a"}, At: time.Now()})
		}
	}
	if due := new(retries).due(l.Outbox, time.Now()); due[1].Key != "small" {
		t.Error("the small group does not take the second turn")
	}
	l.trim(nil, time.Now())
	if len(l.Outbox) != maxMessages || l.Outbox[0].Key != "small" || l.Groups["large"].Refused["a"] == 0 {
		t.Errorf("%d messages remain, the first of %s; the large group is %+v", len(l.Outbox), l.Outbox[0].Key, l.Groups["large"])
	}
}

func TestRejections(t *testing.T) {
	for name, test := range map[string]func(*cluster){
		"a brief rejection of everything loses nothing, even after an outage": func(c *cluster) {
			c.refuse("", 502)
			a := firing("shop", "a")
			c.evaluate(2, a)
			c.evaluate(10, resolved(a))
			c.refuse("", 400)
			c.evaluate(4)
			c.refuse("", 200)
			c.evaluate(2)
			c.expect(oneFiring, allClear)
		},
		"ends outlast a long rejection of everything": func(c *cluster) {
			a, b := firing("shop", "a"), firing("shop", "b")
			c.evaluate(2, a, b)
			c.refuse("", 400)
			c.evaluate(2, resolved(a), b)
			c.evaluate(60, resolved(b))
			c.refuse("", 200)
			c.evaluate(2)
			c.expect("[FIRING:2] Crash in shop", oneFiring, allClear)
		},
		"the delays of a group's messages do not add up": func(c *cluster) {
			c.refuse("poison", 400)
			for range 15 {
				poison := firing("shop", "poison")
				c.evaluate(1, poison)
				c.evaluate(1, resolved(poison))
			}
			a := firing("shop", "a")
			c.evaluate(6, a)
			c.expect(oneFiring)
		},
		"a dropped alert is reported again": func(c *cluster) {
			c.refuse("shop", 400)
			a, other := firing("shop", "a"), firing("bank", "a")
			c.evaluate(2, a)
			c.evaluate(8, a, other)
			c.evaluate(3, a, resolved(other))
			c.refuse("", 200)
			c.restart(0, 1)
			c.evaluate(1, a)
			c.expect("[FIRING:1] Crash in bank", "[RESOLVED] Crash in bank")
			c.evaluate(30, a)
			c.expect(oneFiring)
		},
	} {
		t.Run(name, func(t *testing.T) { inCluster(t, hookURL, test) })
	}
}

func TestRejectedMessageSpoilsNoDigest(t *testing.T) {
	inCluster(t, "slack+"+hookURL, func(c *cluster) {
		c.refuse("poison", 400)
		d := c.replicas[0].direct
		b := batch{receiver: d.receivers[0], allowed: 1}
		for _, namespace := range []string{"shop", "bank", "poison"} {
			m := messageOf(firing(namespace, "a"))
			m.ID = namespace
			b.messages = append(b.messages, m)
		}
		b.retries = b.retries.withResult(result{at: time.Now(), attempts: []attempt{{b.messages[2], outcomeFailed, errRejected}}})
		res := d.deliver(c.t.Context(), nil, b)
		if len(res.attempts) != 2 || res.err != nil {
			c.t.Errorf("got %v, want a digest of shop and bank", res.attempts)
		}
	})
}

func TestMailServerRefusesOneMessage(t *testing.T) {
	for _, reply := range []string{"554 spam", "451 try later"} {
		t.Run(reply, func(t *testing.T) {
			inCluster(t, mailURL, func(c *cluster) {
				var accepted atomic.Int64
				c.mail = smtpServer(func(message string) string {
					if strings.Contains(message, "poison") {
						return reply
					}
					accepted.Add(1)
					return "250 ok"
				}, "", nil)
				poison := firing("bank", "poison")
				c.evaluate(10, poison)
				c.evaluate(1, poison, firing("shop", "a"))
				if n := accepted.Load(); n != 1 {
					t.Errorf("the server has accepted %d messages, want 1", n)
				}
			})
		})
	}
}

func TestSlowMailServerGetsOneMessageAndDelaysNoOther(t *testing.T) {
	inCluster(t, mailURL+"\n"+hookURL, func(c *cluster) {
		var received atomic.Int64
		c.mail = smtpServer(func(string) string {
			received.Add(1)
			time.Sleep(8 * time.Minute)
			return "250 ok"
		}, "", nil)
		a := firing("shop", "a")
		c.evaluate(2, a)
		c.evaluate(1, resolved(a))
		c.expect(oneFiring, allClear)
		c.evaluate(30)
		if n := received.Load(); n != 2 {
			t.Errorf("the server has received %d messages, want a start and an end", n)
		}
	})
}

func TestSlowWebhookGetsOneMessage(t *testing.T) {
	inCluster(t, hookURL, func(c *cluster) {
		c.set(func() {
			c.respond = func(string) int {
				time.Sleep(90 * time.Second)
				return 200
			}
		})
		c.evaluate(10, firing("shop", "a"))
		c.expect(oneFiring)
	})
}
