package notify

import (
	"slices"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/alert"
	"github.com/rollcall-metrics/rollcall/aggregator/silence"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

type noObjects struct{}

func (noObjects) Latest(state.Kind, string, string) *state.Object { return nil }

func (noObjects) Current(state.Kind, string, string) (state.Ref, *state.Object, bool) {
	return state.Ref{}, nil, false
}

// silence silences the alerts of a pod in the namespace shop for some time.
func (c *cluster) silence(pod string, d time.Duration) {
	object := state.Ref{Kind: state.KindPod, Namespace: "shop", Name: pod}
	c.silences.Set(object, []silence.Silence{{Object: object, Until: time.Now().Add(d)}})
}

func TestSilences(t *testing.T) {
	for name, test := range map[string]func(*cluster){
		"an alert is reported when its silence ends": func(c *cluster) {
			c.silence("a", 10*time.Minute)
			a := firing("shop", "a")
			c.evaluate(10, a)
			c.expect()
			c.evaluate(1, a)
			c.expect(oneFiring)
		},
		"an alert that ends during its silence is never reported": func(c *cluster) {
			c.silence("a", 10*time.Minute)
			a := firing("shop", "a")
			c.evaluate(8, a)
			c.evaluate(15, resolved(a))
			c.expect()
		},
		"a reported alert gets no reminder, but its end": func(c *cluster) {
			a := firing("shop", "a")
			c.evaluate(2, a)
			c.silence("a", 24*time.Hour)
			c.evaluate(int(remindAfter.Minutes())+10, a)
			c.expect(oneFiring)
			c.evaluate(2, resolved(a))
			c.expect(allClear)
		},
		"a reported alert is reported again when its silence ends": func(c *cluster) {
			a := firing("shop", "a")
			c.evaluate(2, a)
			c.silence("a", 10*time.Minute)
			c.evaluate(10, a)
			c.expect(oneFiring)
			c.evaluate(5, a)
			c.expect(oneFiring)
		},
		"the group ends with its last alert that is not silenced": func(c *cluster) {
			a, b := firing("shop", "a"), firing("shop", "b")
			c.evaluate(2, a, b)
			c.silence("a", time.Hour)
			c.evaluate(2, a, b)
			c.evaluate(2, a, resolved(b))
			c.expect("[FIRING:2] Crash in shop", allClear)
		},
		"an alert keeps its group open as soon as its silence ends": func(c *cluster) {
			a, b := firing("shop", "a"), firing("shop", "b")
			c.evaluate(2, a, b)
			c.silence("a", 10*time.Minute)
			c.evaluate(10, a, b)
			c.evaluate(1, a, resolved(b))
			c.expect("[FIRING:2] Crash in shop", oneFiring)
		},
		"so does one whose silence ends during a restart": func(c *cluster) {
			a, b := firing("shop", "a"), firing("shop", "b")
			c.evaluate(2, a, b)
			c.silence("a", 10*time.Minute)
			c.evaluate(10, a, b)
			c.restart(0, 1)
			a.Unconfirmed = true
			c.evaluate(1, a, resolved(b))
			c.expect("[FIRING:2] Crash in shop", oneFiring)
		},
		"a lasting silence causes no writes": func(c *cluster) {
			a := firing("shop", "a")
			c.evaluate(2, a)
			c.silence("a", time.Hour)
			c.evaluate(1, a)
			_, before, _ := c.store.Load(c.t.Context())
			c.evaluate(1, a)
			_, after, _ := c.store.Load(c.t.Context())
			if after != before {
				c.t.Errorf("the version has changed from %s to %s between two confirmations", before, after)
			}
		},
		"aggregators that disagree about a silence repeat nothing": func(c *cluster) {
			a := firing("shop", "a")
			c.evaluate(2, a)
			c.silence("a", time.Hour)
			c.silences = nil
			c.restart(1)
			for minute := range 20 {
				c.replicas[minute%2].inbox.put(&view{[]alert.Alert{a}, time.Now()})
				time.Sleep(time.Second)
				c.replicas[1-minute%2].inbox.put(&view{[]alert.Alert{a}, time.Now()})
				time.Sleep(59 * time.Second)
			}
			c.expect(oneFiring)
		},
		"the end of a silence sends one message": func(c *cluster) {
			a, b := firing("shop", "a"), firing("shop", "b")
			c.evaluate(2, a)
			c.silence("a", 5*time.Minute)
			c.silence("b", 5*time.Minute)
			c.evaluate(15, a, b)
			c.expect(oneFiring, "[FIRING:2] Crash in shop")
		},
		"a missing list holds back messages for a limited time": func(c *cluster) {
			c.silences.Await(state.KindDeployment)
			a := firing("shop", "a")
			c.evaluate(3, a)
			c.expect()
			c.evaluate(1, a)
			c.expect(oneFiring)
		},
		"the silence of a deleted pod outlasts restarts for a limited time": func(c *cluster) {
			c.silence("a", 24*time.Hour)
			a := firing("shop", "a")
			c.evaluate(2, a)
			for range 5 {
				c.expect()
				c.silences = silence.NewIndex(noObjects{})
				c.restart(0, 1)
				c.evaluate(10, a)
			}
			c.expect(oneFiring)
		},
		"the other alerts of the group are reported": func(c *cluster) {
			c.silence("a", time.Hour)
			c.evaluate(2, firing("shop", "a"), firing("shop", "b"))
			c.expect(oneFiring)
		},
	} {
		t.Run(name, func(t *testing.T) { inCluster(t, hookURL, test) })
	}
}

func TestSilencedGroupOpensNoIncident(t *testing.T) {
	inCluster(t, "pagerduty+http://pd.localhost/integration/"+routingKey+"/enqueue", func(c *cluster) {
		a, b := firing("shop", "a"), firing("shop", "b")
		c.evaluate(2, a, b)
		c.silence("a", time.Hour)
		c.silence("b", time.Hour)
		c.evaluate(2, resolved(a), b)
		c.evaluate(2, resolved(b))
		var actions []string
		for _, r := range c.take() {
			actions = append(actions, decode[pagerDutyEvent](t, r).Action)
		}
		if want := []string{"trigger", "resolve"}; !slices.Equal(actions, want) {
			t.Errorf("got %q, want %q", actions, want)
		}
	})
}
