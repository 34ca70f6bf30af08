package notify

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/alert"
	"github.com/rollcall-metrics/rollcall/aggregator/sharedstate"
	"github.com/rollcall-metrics/rollcall/aggregator/silence"
)

const (
	hookURL, hookAddress = "http://hook.localhost/secret", "hook.localhost:80"
	oneFiring, allClear  = "[FIRING:1] Crash in shop", "[RESOLVED] Crash in shop"
)

// A cluster is two aggregators with a store and a mock receiver.
type cluster struct {
	t *testing.T
	mock
	store     sharedstate.Memory
	storeDown bool
	file      string
	silences  *silence.Index
	replicas  [2]*replica
	// mail is the server at mail.localhost.
	mail dialFunc
}

func (c *cluster) dial(ctx context.Context, network, address string) (net.Conn, error) {
	if address == "mail.localhost:25" {
		return c.mail(ctx, network, address)
	}
	return c.mock.dial(ctx, network, address)
}

// A replica is an aggregator, and its connection to the store.
type replica struct {
	*direct
	store *sharedstate.Memory
	cut   atomic.Bool
	stop  func()
}

func (r *replica) Load(ctx context.Context) ([]byte, string, error) {
	if r.cut.Load() {
		return nil, "", errors.New("unreachable")
	}
	return r.store.Load(ctx)
}

func (r *replica) Save(ctx context.Context, content []byte, version string) error {
	if len(content) > 1<<20 {
		return errors.New("too large for a ConfigMap")
	}
	return r.store.Save(ctx, content, version)
}

func inCluster(t *testing.T, urls string, test func(*cluster)) {
	synctest.Test(t, func(t *testing.T) {
		c := &cluster{t: t, file: receiversFile(t, urls), silences: silence.NewIndex(noObjects{})}
		c.restart(0, 1)
		test(c)
	})
}

// kill stops replicas without a chance to write to the store.
func (c *cluster) kill(replicas ...int) {
	for _, i := range replicas {
		if r := c.replicas[i]; r != nil {
			r.cut.Store(true)
			r.stop()
			c.replicas[i] = nil
		}
	}
}

func (c *cluster) restart(replicas ...int) {
	c.kill(replicas...)
	for _, i := range replicas {
		r := &replica{store: &c.store}
		r.cut.Store(c.storeDown)
		r.direct = newDirect(alert.Config{NotifyFile: c.file}, r, c.silences, c.dial, counters(), discard())
		r.stop = start(c.t, r.run)
		c.replicas[i] = r
	}
	synctest.Wait()
}

// evaluate gives all replicas the alerts once a minute.
func (c *cluster) evaluate(minutes int, alerts ...alert.Alert) {
	for range minutes {
		for _, r := range c.replicas {
			if r != nil {
				r.inbox.put(&view{alerts, time.Now()})
			}
		}
		time.Sleep(time.Minute)
	}
	synctest.Wait()
}

// titles returns the titles of the webhook's messages since the last call.
func (c *cluster) titles() (all []string) {
	for _, r := range c.take() {
		all = append(all, decode[webhookPayload](c.t, r).Title)
	}
	return all
}

func (c *cluster) expect(titles ...string) {
	c.t.Helper()
	got := c.titles()
	if !slices.Equal(got, titles) {
		c.t.Fatalf("got messages %q, want %q", got, titles)
	}
}

func (c *cluster) destination() Status { return c.replicas[1].report.Load().destinations[0] }

func TestDirect(t *testing.T) {
	for name, test := range map[string]func(*cluster){
		"one message at the start and one at the end": func(c *cluster) {
			a, b, watchdog := firing("shop", "a"), firing("shop", "b"), firing("", "")
			watchdog.Labels = labels.FromStrings("alertname", "Watchdog", "severity", "none")
			c.evaluate(20, a, b, watchdog)
			c.expect("[FIRING:2] Crash in shop")
			c.evaluate(15, resolved(a), resolved(b))
			c.evaluate(40)
			c.expect(allClear)
			content, _, _ := c.store.Load(c.t.Context())
			if l, err := decodeLedger(content); err != nil || len(l.Groups)+len(l.Outbox) > 0 {
				c.t.Errorf("the ledger is not empty: %+v, %v", l, err)
			}
		},
		"an unconfirmed alert continues, but does not start": func(c *cluster) {
			a := firing("shop", "a")
			restored := a
			restored.Unconfirmed = true
			c.evaluate(2, a)
			c.evaluate(int(remindAfter.Minutes())+10, restored)
			c.expect(oneFiring)
			c.evaluate(10, resolved(a))
			c.restart(0, 1)
			c.evaluate(2, restored)
			c.expect(allClear)
		},
		"alerts join, leave and return": func(c *cluster) {
			a := firing("shop", "a")
			c.evaluate(2, a)
			b := firing("shop", "b")
			c.evaluate(2, a, b)
			c.evaluate(1, resolved(a), b)
			c.evaluate(1, firing("shop", "a"), b)
			c.expect(oneFiring, "[FIRING:2] Crash in shop", oneFiring, "[FIRING:2] Crash in shop")
		},
		"killed in turn and together": func(c *cluster) {
			a := firing("shop", "a")
			for _, state := range []alert.Alert{a, {}} {
				if state.State == "" {
					state = resolved(a)
				}
				for _, victims := range [][]int{{0}, {1}, {0, 1}} {
					c.evaluate(2, state)
					c.restart(victims...)
				}
			}
			c.evaluate(10)
			c.expect(oneFiring, allClear)
		},
		"takeover from a sender that dies": func(c *cluster) {
			c.set(func() { c.hanging = map[string]bool{hookAddress: true} })
			a := firing("shop", "a")
			c.replicas[0].inbox.put(&view{[]alert.Alert{a}, time.Now()})
			synctest.Wait()
			c.set(func() { c.hanging = nil })
			c.kill(0)
			c.evaluate(2, a)
			c.expect(oneFiring)
		},
		"a start that outlives its alert and all aggregators": func(c *cluster) {
			c.set(func() { c.status = 503 })
			a := firing("shop", "a")
			c.evaluate(3, a)
			c.evaluate(3, resolved(a))
			c.restart(0, 1)
			c.evaluate(6)
			if s := c.destination(); s.Waiting != 2 || !strings.Contains(s.Error, "503") {
				c.t.Errorf("status %+v", s)
			}
			c.set(func() {
				if c.status = 200; c.attempts > 2*(12+8) {
					c.t.Errorf("%d attempts in 12 minutes", c.attempts)
				}
			})
			c.evaluate(3)
			c.expect(oneFiring, allClear)
			if s := c.destination(); s.Waiting != 0 || s.Error != "" {
				c.t.Errorf("status %+v", s)
			}
		},
		"a rejected message does not block the next": func(c *cluster) {
			c.refuse(oneFiring, 400)
			a := firing("shop", "a")
			c.evaluate(2, a)
			if s := c.destination(); !strings.Contains(s.Error, "rejected") {
				c.t.Errorf("status %+v", s)
			}
			c.evaluate(5, resolved(a))
			c.expect(allClear)
		},
		"an alert that ends while all aggregators are down": func(c *cluster) {
			c.evaluate(2, firing("shop", "a"))
			c.kill(0, 1)
			time.Sleep(time.Hour)
			c.restart(0, 1)
			c.evaluate(4)
			c.expect(oneFiring)
			c.evaluate(3)
			c.expect(allClear)
		},
		"an alert that only one aggregator has": func(c *cluster) {
			a := firing("shop", "a")
			for range 30 {
				c.replicas[0].inbox.put(&view{nil, time.Now()})
				c.replicas[1].inbox.put(&view{[]alert.Alert{a}, time.Now()})
				time.Sleep(time.Minute)
			}
			c.expect(oneFiring)
		},
		"an aggregator that lags": func(c *cluster) {
			a := firing("shop", "a")
			c.evaluate(5, a)
			end := resolved(a)
			c.replicas[0].inbox.put(&view{[]alert.Alert{end}, time.Now()})
			time.Sleep(30 * time.Second)
			c.replicas[1].inbox.put(&view{[]alert.Alert{a}, time.Now()})
			time.Sleep(30 * time.Second)
			c.evaluate(5, end)
			c.expect(oneFiring, allClear)
		},
		"an alert that is first seen resolved": func(c *cluster) {
			a := firing("shop", "a")
			time.Sleep(5 * time.Minute)
			a = resolved(a)
			time.Sleep(5 * time.Minute)
			c.evaluate(10, a)
			c.expect(oneFiring, allClear)
		},
		"a reminder": func(c *cluster) {
			a := firing("shop", "a")
			c.evaluate(1, a)
			time.Sleep(remindAfter - 3*time.Minute)
			c.evaluate(2, a)
			c.expect(oneFiring)
			c.evaluate(3, a)
			c.expect(oneFiring)
		},
		"without the store, each aggregator sends": func(c *cluster) {
			for _, r := range c.replicas {
				r.cut.Store(true)
			}
			a := firing("shop", "a")
			c.evaluate(5, a)
			c.expect(oneFiring, oneFiring)
			if len(c.replicas[0].report.Load().problems) != 1 {
				c.t.Error("the outage is not reported")
			}
			for _, r := range c.replicas {
				r.cut.Store(false)
			}
			c.evaluate(5, a)
			c.evaluate(5, resolved(a))
			c.expect(allClear)
		},
		"a restart during an outage of the store resolves nothing": func(c *cluster) {
			a := firing("shop", "a")
			c.evaluate(2, a)
			c.restart(0, 1)
			for _, minutes := range []int{10, 2} {
				for _, r := range c.replicas {
					r.cut.Store(minutes == 10)
				}
				c.evaluate(minutes)
			}
			c.evaluate(6, a)
			c.expect(oneFiring)
		},
		"a damaged store": func(c *cluster) {
			_, version, _ := c.store.Load(c.t.Context())
			if err := c.store.Save(c.t.Context(), sharedstate.Compress([]byte(`{"groups":{"x":null}}`)), version); err != nil {
				c.t.Fatal(err)
			}
			c.evaluate(3, firing("shop", "a"))
			c.expect(oneFiring)
		},
		"a new receiver gets what is firing, and a dead one delays no other": func(c *cluster) {
			a := firing("shop", "a")
			c.evaluate(2, a)
			c.expect(oneFiring)
			c.set(func() { c.hanging = map[string]bool{"dead.localhost:80": true} })
			write(c.t, c.file, "http://dead.localhost/\n"+hookURL+"\nhttp://new.localhost/")
			c.evaluate(2, a)
			c.expect(oneFiring)
			c.evaluate(1, resolved(a))
			c.expect(allClear, allClear)
		},
	} {
		t.Run(name, func(t *testing.T) { inCluster(t, hookURL, test) })
	}
}

func TestStorm(t *testing.T) {
	inCluster(t, "slack+http://slack.localhost/x\n"+hookURL, func(c *cluster) {
		var alerts []alert.Alert
		for i := range 100 {
			alerts = append(alerts, firing(fmt.Sprint("team-", i), "a"))
		}
		for i := range 200 {
			alerts = append(alerts, firing("large", fmt.Sprint("pod-", i)))
		}
		for _, r := range c.replicas {
			r.inbox.put(&view{alerts, time.Now()})
		}
		const forWebhook = 100 + 200/maxListed
		for minute, want := range []map[string]int{{"slack.localhost": peopleRate, "hook.localhost": machineRate}, {"hook.localhost": forWebhook - machineRate}} {
			time.Sleep(55 * time.Second)
			for _, r := range c.take() {
				if want[r.Host]--; r.Host == "slack.localhost" && want[r.Host] == 0 && !strings.Contains(string(r.body), "96 changes") {
					t.Errorf("the last message is no digest: %s", r.body)
				}
			}
			if want["slack.localhost"] != 0 || want["hook.localhost"] != 0 {
				t.Errorf("minute %d: missing messages: %v", minute, want)
			}
		}
	})
}

func TestLedgerLimits(t *testing.T) {
	var alerts []alert.Alert
	for i := range maxRecords + 100 {
		alerts = append(alerts, firing(fmt.Sprint("team-", i%(maxGroups+1)), fmt.Sprint("pod-", i)))
	}
	receivers := []*receiver{{id: "a", kind: webhook}}
	l := newLedger()
	m := merge{ledger: l, cfg: &alert.Config{}, receivers: receivers, now: time.Now()}
	m.apply(alerts)
	if m.untracked == 0 || len(l.Groups) != maxGroups || len(l.Outbox) != maxGroups {
		t.Errorf("%d untracked alerts, %d groups, %d messages", m.untracked, len(l.Groups), len(l.Outbox))
	}
	l.Outbox = append(l.Outbox, &message{To: []string{"a"}, At: time.Now()})
	if dropped := l.trim(receivers, time.Now()); dropped != 1 {
		t.Errorf("dropped %d messages, want 1", dropped)
	}
	if size := len(sharedstate.Compress(l.marshal())); size > 512<<10 {
		t.Errorf("the ledger has %d bytes", size)
	}
	if dropped := l.trim(receivers, time.Now().Add(maxAge+time.Minute)); dropped != maxMessages {
		t.Errorf("dropped %d old messages", dropped)
	}
}
