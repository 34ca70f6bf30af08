package register

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/sharedstate"
)

func TestTimelinesConverge(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	some := func() (line timeline) {
		for range random.IntN(2 * maxEras) {
			line = line.with(era{random.Int64N(100), fmt.Sprint(random.IntN(3))})
		}
		return line
	}
	for range 2000 {
		a, b := some(), some()
		stored := a.union(b)
		if !slices.Equal(stored, b.union(a)) || len(stored) > maxEras || !slices.Equal(stored, stored.union(stored)) {
			t.Fatalf("%v and %v merge to %v", a, b, stored)
		}
		for range 3 { // Otherwise, two aggregators would write in turn for ever.
			a = a.union(b)
			b = b.union(a)
		}
		if !slices.Equal(a, b) {
			t.Fatalf("%v and %v still differ", a, b)
		}
	}
}

// eventful records each fact that 52dc209 lacks.
func eventful(r *Register) {
	report := func(now, start int64, sources ...string) {
		at(now)
		r.Sampled("n", Ring{Periods: set(0, 1000, 2000, now), Series: set(0, now), Sources: sources, Start: epoch + start, Retention: day})
	}
	report(600, 0, "proc")
	r.Describe("n", "", epoch, Machine{Zone: "east"})
	gone(r, 1500)
	r.Deleted("n", epoch+1500)
	report(2100, 2000, "proc", "host")
	r.Describe("n", "", epoch+1990, Machine{Zone: "west"})
	report(3100, 3000, "host")
	r.Skewed("n", set(3000, 3100)[0], -10*time.Minute)
}

func TestFactsOutlastARestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := new(sharedstate.Memory)
		a, b := newRegister(store), newRegister(store)
		eventful(a)
		run(t, a)
		run(t, b)
		n := b.View().Node("n")
		if !reflect.DeepEqual(n, a.View().Node("n")) {
			t.Errorf("got %+v, want %+v", n, a.View().Node("n"))
		}
		got := []any{n.Enabled("proc"), n.Enabled("host"), n.Unsampled, n.Skewed, n.Listed, n.Machines[0].Machine.Zone, n.Machines[1].From}
		want := []any{set(0, 3000), set(2000, Forever), set(1000, 2000), set(2400, 2500, 3000, 3100), set(0, 1500, 1990, Forever), "east", int64(epoch + 1990)}
		if !reflect.DeepEqual(got, want) {
			t.Errorf("got %v, want %v", got, want)
		}
		for now := int64(3600); now < 2*day; now += 600 { // The facts expire.
			at(now)
			a.Sampled("n", Ring{Periods: set(2000, now), Series: set(2000, now+1), Sources: []string{"host"}, Start: epoch + 3000, Retention: day})
		}
		if n := a.View().Node("n"); store.Writes() != 1 || len(n.Machines) > 1 || len(n.sources) > 1 || n.Skewed != nil {
			t.Errorf("after %d writes, the node is %+v", store.Writes(), n)
		}
	})
}

// An aggregator of 52dc209 drops the list More, and changes the machine without its timeline.
func TestFactsOutlastAWriteOfARelease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRegister(nil)
		eventful(r)
		d := documentOf(&r.state)
		north, _ := json.Marshal(Machine{Zone: "north"})
		d.More, d.Machines[d.Facts[0][0]], d.Times[0][1] = nil, string(north), new(int64(-1)) // seen a second later
		text, _ := json.Marshal(d)
		stored, err := decode(sharedstate.Compress(text))
		if err != nil || r.absorb(stored) == nil {
			t.Fatalf("the facts are not written again: %v", err)
		}
		r.Describe("n", "", epoch+1990, Machine{Zone: "north"})
		if n := r.View().Node("n"); len(n.Machines) != 3 || n.Machines[2].Machine.Zone != "north" || len(n.Skewed) == 0 {
			t.Errorf("the node is %+v", n)
		}
	})
}

func TestInvalidFactsAreRejected(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRegister(nil)
		eventful(r)
		for name, damage := range map[string]func(d *document){
			"a short row":      func(d *document) { d.More[0] = d.More[0][:len(d.More[0])-1] },
			"an unknown value": func(d *document) { d.More[0][len(d.More[0])-1] = new(int64(99)) },
			"a row too many":   func(d *document) { d.More = append(d.More, nil) },
		} {
			d := documentOf(&r.state)
			damage(d)
			text, _ := json.Marshal(d)
			if _, err := decode(sharedstate.Compress(text)); err == nil {
				t.Errorf("%s: no error", name)
			}
		}
	})
}
