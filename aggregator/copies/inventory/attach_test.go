package inventory

import (
	"reflect"
	"testing"
	"testing/synctest"

	"github.com/rollcall-metrics/rollcall/pkg/copies"
)

// wantRebuiltView checks that the current view equals one that keeps no entries.
func wantRebuiltView(t *testing.T, inv *Inventory) {
	t.Helper()
	inv.mu.Lock()
	defer inv.mu.Unlock()
	got := inv.View()
	var all []*Agent
	for _, a := range inv.agents {
		all = append(all, a.public(got.Register))
	}
	if want := NewView(got.Register, all...); !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestPollGoesWithTheNewestValues(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFleet(t, "a", "b", "c", "d", "e")
		inv, _ := f.start()
		at(200)
		f.hold(inv, "a", "b")
		f.hold(inv, "c", "b")
		for minute, step := range []struct {
			name               string
			responds, abridged bool
		}{{"an abridged report", true, true}, {"another", true, true}, {"no report", false, false}, {"a new copy", true, false}} {
			start := int64(240 + 60*minute)
			at(start + 39)
			if early, _ := inv.AttachPoll("a"); early != nil {
				t.Fatalf("%s: a later request could carry the poll", step.name)
			}
			at(start + 54)
			poll, done := inv.AttachPoll("a")
			if poll == nil {
				t.Fatalf("%s: no poll is attached", step.name)
			}
			var orders copies.Orders
			if step.responds && !step.abridged {
				orders.Hold = []copies.Hold{{Node: "d", Grant: f.grant(f.id, "d", "a")}}
			}
			report, _ := f.Order(t.Context(), "a", orders)
			report.Abridge(poll.Known)
			var before int
			f.read(func() { before = f.agents["a"].polls })
			other := inv.View().Agent("e")
			if step.responds {
				done(&report)
			} else {
				done(nil)
			}
			at(start + 55)
			wantRebuiltView(t, inv)
			a := inv.View().Agent("a")
			if step.responds && (report.Abridged != step.abridged || a.At.Unix() != epoch+start+54 || len(a.Copies) != len(report.Copies)) {
				t.Errorf("%s: the view has %+v for %+v", step.name, a, report)
			}
			if inv.View().Agent("e") != other {
				t.Errorf("%s: the entry of another agent was rebuilt", step.name)
			}
			at(start + 61)
			f.read(func() {
				if wasPolled := f.agents["a"].polls > before; wasPolled == step.responds {
					t.Errorf("%s: polled separately: %t", step.name, wasPolled)
				}
			})
		}
		f.kill("b")
		for second := int64(490); second < 600; second += 5 {
			at(second)
			wantRebuiltView(t, inv)
		}
	})
}
