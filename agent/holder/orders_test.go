package holder

import (
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/copies"
	"github.com/rollcall-metrics/rollcall/pkg/period"
)

func TestKeepAndDrop(t *testing.T) {
	simulate(t, func(t *testing.T, f *fleet) {
		a, b := f.start("a").fill(time.Hour, 0), f.start("b")
		names := []string{"a"}
		b.mustHold("a", "a")
		b.order(copies.Orders{Drop: names, Hold: []copies.Hold{{Node: "a", Grant: f.grant("a", "b")}}})
		b.order(copies.Orders{Drop: names, Keep: names})
		a.live(copies.KeepFor - slot)
		b.order(copies.Orders{Drop: names})
		if b.expect("a", a.periods(), true); !b.copyOf("a").Kept {
			t.Error("the copy is not reported as kept")
		}
		a.live(slot)
		b.order(copies.Orders{Drop: names})
		b.mustHold("a") // a late renewal
		if c := b.copyOf("a"); c.Node != "" || len(a.streams.followers()) != 0 {
			t.Errorf("the copy or its stream is left: %v", c.Periods)
		}
	})
}

func TestExpire(t *testing.T) {
	simulate(t, func(_ *testing.T, f *fleet) {
		a, b := f.start("a").fill(time.Hour, 0), f.start("b")
		b.mustHold("a", "a")
		rest := period.Period{From: time.Now().Add(-30 * time.Minute).Unix(), To: time.Now().Unix()}
		b.order(copies.Orders{ExpireBefore: rest.From})
		b.expect("a", a.periods().Within(rest), true)
	})
}

func TestInvalidOrders(t *testing.T) {
	simulate(t, func(t *testing.T, f *fleet) {
		a := f.start("a")
		for _, body := range []string{
			`{`,
			`{"hold":[{"node":"../b","from":["b"],"grant":"g"}]}`,
			`{"hold":[{"node":"b","from":["b:1"],"grant":"g"}]}`,
			`{"hold":[{"node":"b","from":["b"],"grant":"g"},{"node":"c","from":["c"]}]}`,
		} {
			if status, _ := a.request(f.aggregator, http.MethodPost, copies.Path, "", []byte(body)); status != http.StatusBadRequest {
				t.Errorf("%s: status %d, want 400", body, status)
			}
		}
		if len(a.Report().Copies) != 0 || a.Managed() {
			t.Error("invalid orders had an effect")
		}
	})
}

func TestAwaitRelease(t *testing.T) {
	simulate(t, func(t *testing.T, f *fleet) {
		a := f.start("a")
		waited := func() time.Duration {
			began := time.Now()
			a.AwaitRelease(t.Context())
			return time.Since(began)
		}
		if d := waited(); d != 0 || a.Report().Stopping {
			t.Errorf("without orders, it waited %v", d)
		}
		a.order(copies.Orders{Release: true})
		if d := waited(); d != DefaultStopTimeout {
			t.Errorf("after an early release, it waited %v", d)
		}

		for node, delay := range map[string]time.Duration{"b": time.Second, "c": 3 * time.Second} {
			a = f.start(node)
			a.order(copies.Orders{})
			result := make(chan time.Duration)
			go func() { result <- waited() }()
			time.Sleep(delay)
			synctest.Wait()
			a.order(copies.Orders{Release: a.Report().Stopping})
			if d := <-result; d != max(delay, lastChangesWait) {
				t.Errorf("it waited %v for a release after %v", d, delay)
			}
		}
	})
}

func TestLastSlotArrives(t *testing.T) {
	simulate(t, func(t *testing.T, f *fleet) {
		b := f.start("b")
		for range 20 { // the slot and the stop reach the stream in any order
			a := f.start("a").fill(slot, 0)
			b.order(copies.Orders{Drop: []string{"a"}})
			b.mustHold("a", "a")
			a.sample(time.Now())
			want, began := a.periods(), time.Now()
			a.stop()
			b.expect("a", want, false)
			if d := time.Since(began); d >= time.Second {
				t.Errorf("stopping took %v", d)
			}
		}
	})
}
