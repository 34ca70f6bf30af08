package register

import (
	"log/slog"
	"math"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/rollcall-metrics/rollcall/aggregator/sharedstate"
	"github.com/rollcall-metrics/rollcall/pkg/period"
)

// epoch is the time at which a synctest bubble starts, in Unix seconds.
const epoch = 946684800

const day = DefaultRetention

// set returns periods from pairs of seconds since the epoch.
func set(bounds ...int64) (s period.Set) {
	for pair := range slices.Chunk(bounds, 2) {
		s = s.Union(span(epoch+pair[0], min(epoch+pair[1], Forever)))
	}
	return s
}

// at sleeps until a number of seconds after the epoch.
func at(seconds int64) { time.Sleep(time.Until(time.Unix(epoch+seconds, 0))) }

func newRegister(store sharedstate.Store) *Register {
	return New(store, func() {}, slog.New(slog.DiscardHandler), prometheus.NewRegistry())
}

// sample reports, at a time, the ring of the node "n" whose agent started at start.
func sample(r *Register, now, start int64, bounds ...int64) {
	at(now)
	r.Sampled("n", Ring{Periods: set(bounds...), Start: epoch + start, Retention: day})
}

// gone closes the period of "n" so that it ends at end.
func gone(r *Register, end int64) { at(end - 1); r.Gone("n", time.Now()) }

// hold reports a copy of "n" by a holder that has always run.
func hold(r *Register, bounds ...int64) {
	r.Held("n", Holding{Periods: set(bounds...), Followed: true, Holder: set(-day, Forever), At: time.Now().Unix()})
}

func expect(t *testing.T, r *Register, bounds ...int64) {
	t.Helper()
	var got period.Set
	if n := r.View().Node("n"); n != nil {
		got = n.Periods
	}
	if want := set(bounds...); !slices.Equal(got, want) {
		t.Errorf("got the periods %v, want %v; the epoch is %d", got, want, epoch)
	}
}

func TestPeriods(t *testing.T) {
	for name, c := range map[string]struct {
		events func(r *Register)
		want   []int64
	}{
		"running":       {func(*Register) {}, []int64{0, Forever}},
		"gone, no copy": {func(r *Register) { gone(r, 700) }, []int64{0, 700}},
		"a holder has the end": {func(r *Register) {
			gone(r, 700)
			hold(r, 0, 645)
		}, []int64{0, 645}},
		"the later of two holders has the end": {func(r *Register) {
			gone(r, 700)
			hold(r, 0, 600)
			hold(r, 300, 660)
		}, []int64{0, 660}},
		"a holder cannot go past the departure or before the start": {func(r *Register) {
			gone(r, 700)
			at(2000)
			hold(r, -day, 2000)
		}, []int64{-day, -3000, 0, 700 + clockSkew}}, // but the register began at -3000
		"a holder that lags does not end the period": {func(r *Register) {
			gone(r, 700)
			hold(r, 0, 300)
		}, []int64{0, 700}},
		"nor one that was down": {func(r *Register) {
			gone(r, 700)
			r.Held("n", Holding{Periods: set(0, 615), Followed: true, Holder: set(0, 615, 690, Forever), At: epoch + 700})
		}, []int64{0, 700}},
		"nor one whose disk was full": {func(r *Register) {
			gone(r, 700)
			r.Held("n", Holding{Periods: set(0, 615), Holder: set(0, Forever), At: epoch + 700})
		}, []int64{0, 700}},
		"nor a report from before the departure": {func(r *Register) {
			gone(r, 700)
			r.Held("n", Holding{Periods: set(0, 615), Followed: true, Holder: set(0, Forever), At: epoch + 610})
		}, []int64{0, 700}},
		"back with its disk": {func(r *Register) {
			gone(r, 700)
			sample(r, 1000, 900, 0, 630, 915, 1005)
		}, []int64{0, 630, 915, Forever}},
		// The stored entry of a running node is old, so this is what a new aggregator sees.
		"the ring has lost the first blocks of its process": {func(r *Register) {
			sample(r, 1000, 900, 0, 630, 915, 1005)
			sample(r, 9000, 900, 5400, 9000)
		}, []int64{0, 630, 915, Forever}},
		"the first sample comes late": {func(r *Register) {
			sample(r, 641, 640)
			sample(r, 2000, 640, 1995, 2010)
		}, []int64{0, 640, 1995, Forever}},
		"the name comes back": {func(r *Register) {
			gone(r, 700)
			sample(r, 5000, 4900, 4905, 5010)
		}, []int64{0, 700, 4905, Forever}},
		"an empty disk between two polls": {func(r *Register) { sample(r, 660, 640, 645, 675) }, []int64{0, 640, 645, Forever}},
		"an empty disk, and a holder": {func(r *Register) {
			sample(r, 641, 640)
			sample(r, 660, 640, 645, 675)
			hold(r, 0, 615, 645, 675)
		}, []int64{0, 615, 645, Forever}},
		"evicted blocks stay":    {func(r *Register) { sample(r, 4000, 0, 3000, 4005) }, []int64{0, Forever}},
		"a partition has healed": {func(r *Register) { gone(r, 700); hold(r, 0, 645); sample(r, 900, 0, 0, 900) }, []int64{0, Forever}},
		"absurd times": {func(r *Register) {
			r.Sampled("n", Ring{Periods: period.Set{{From: math.MinInt64, To: -5}, {From: epoch + day, To: math.MaxInt64}}, Start: 0, Retention: math.MaxInt64})
			gone(r, 700)
		}, []int64{0, 700}},
		"a clock that is ahead": {func(r *Register) { sample(r, 660, 0, 0, 5000); gone(r, 700) }, []int64{0, 660 + maxAhead}},
		"a clock that is behind": {func(r *Register) {
			gone(r, 700)
			sample(r, 701, 0, 0, 615)
		}, []int64{0, Forever}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := newRegister(nil)
				r.since = epoch - 3000
				sample(r, 600, 0, 0, 600)
				c.events(r)
				expect(t, r, c.want...)
			})
		})
	}
}

func TestAgentThatDoesNotReport(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		lost, inherited := newRegister(nil), newRegister(nil)
		at(600)
		for _, r := range []*Register{lost, inherited} {
			r.Running("n", epoch+100)
			expect(t, r, 100, Forever)
		}
		sample(lost, 660, 650, 660, 675)
		expect(t, lost, 100, 650, 660, Forever)
		sample(inherited, 660, 650, 105, 300, 400, 675)
		expect(t, inherited, 105, 300, 400, Forever)
	})
}

func TestCopiesProveUnrecordedNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRegister(nil)
		at(1000)
		hold(r, 300, 600)
		hold(r, 100, 500, 5000, 6000)
		expect(t, r, 100, 600)
	})
}

func TestHolderCannotReviveExpiredNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRegister(nil)
		sample(r, 600, 0, 0, 600)
		gone(r, 600)
		const now = day + margin + block
		at(now)
		r.expire()
		// The grant was last renewed just before the node's history expired.
		r.Held("n", Holding{Periods: set(now-day, now), At: epoch + now, GrantAge: now - (600 + day)})
		expect(t, r)
	})
}

func TestRaisedRetentionAppliesToDepartedNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRegister(nil)
		report := func(node string, retention int64) {
			r.Sampled(node, Ring{Periods: set(0, 600), Start: epoch, Retention: retention})
		}
		sample(r, 600, 0, 0, 600)
		gone(r, 700)
		report("a", 14*day)
		report("b", day)
		if got := r.View().Node("n").Retention; got != day {
			t.Errorf("one agent has changed the retention to %d s", got)
		}
		report("c", 14*day)
		at(2 * day)
		r.expire()
		if got := r.View().Node("n").Within(period.Period{To: Forever}); !slices.Equal(got, set(0, 700)) {
			t.Errorf("got %v within the retention, want all that the node has sampled", got)
		}
	})
}

func TestTimeThatExpiredBeforeARaiseIsStored(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRegister(nil)
		sample(r, 600, 0, 0, 600)
		gone(r, 700)
		r.Sampled("a", Ring{Periods: set(0, 700), Start: epoch, Retention: day})
		at(day + 900)
		r.Sampled("a", Ring{Periods: set(900, day+900), Start: epoch + day + 890, Retention: 14 * day})
		content, err := encode(&r.state, sharedstate.MaxContent)
		if err != nil {
			t.Fatal(err)
		}
		stored, err := decode(content)
		if err != nil {
			t.Fatal(err)
		}
		other := newRegister(nil)
		other.Sampled("a", Ring{Periods: set(900, day+900), Start: epoch + day + 890, Retention: 14 * day})
		other.absorb(stored)
		for _, name := range []string{"a", "n"} {
			if got := other.View().Node(name).ExpiredBefore; got != epoch+900 {
				t.Errorf("the history of %s had expired before %d, want %d", name, got, epoch+900)
			}
		}
	})
}

func TestExpiredNeedsALongerReportedRetention(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRegister(nil)
		at(9000)
		r.Sampled("a", Ring{Periods: set(0, 9000), Start: epoch, Retention: 3600})
		r.Running("old", epoch)
		all := period.Period{To: Forever}
		if v := r.View(); v.MayHaveExpired(all) || len(v.Expired(v.Node("a"), all)) > 0 {
			t.Error("the assumed retention of an old agent counts as the longest")
		}
		r.Sampled("b", Ring{Periods: set(0, 9000), Start: epoch, Retention: 7200})
		v := r.View()
		if got, want := v.Expired(v.Node("a"), all), set(1800, 5400); !v.MayHaveExpired(all) || !slices.Equal(got, want) {
			t.Errorf("got %v as expired, want %v", got, want)
		}
		r.Gone("b", time.Now())
		at(9000 + 7300)
		r.expire()
		if r.View().MayHaveExpired(all) {
			t.Error("the retention of a node without history counts as the longest")
		}
	})
}

func TestDepartedNodeKeepsLongerRetention(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRegister(nil)
		at(600)
		r.Sampled("n", Ring{Periods: set(0, 600), Start: epoch, Retention: 14 * day})
		gone(r, 700)
		r.Sampled("a", Ring{Periods: set(0, 700), Start: epoch, Retention: 2 * day})
		if got := r.View().Retention(); got != 14*day {
			t.Errorf("the longest retention is %d s, want 14 days", got)
		}
	})
}

func TestRetention(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRegister(nil)
		at(7200)
		r.Sampled("n", Ring{Periods: set(0, 7200), Start: epoch, Retention: 3600})
		gone(r, 7200)
		hold(r, 0, 7200)
		if got := r.View().Node("n").Within(period.Period{To: Forever}); !slices.Equal(got, set(3600, 7200)) {
			t.Errorf("got %v within the retention", got)
		}
		at(7200 + day + margin + block)
		r.expire()
		expect(t, r)
	})
}

func TestMergeIsAUnion(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	some := func() entry {
		n := func() int64 { return random.Int64N(12) }
		e := entry{sampled: set(n(), n(), 0, 1), presumed: set(n(), n()), idle: set(n(), n()), seen: n(), gone: n(), retention: n(), unreported: n() < 4}
		return e.trimmed(0)
	}
	for range 2000 {
		a, b := some(), some()
		ab, ba := merge(a, b).trimmed(0), merge(b, a).trimmed(0)
		if a.seen != b.seen && !reflect.DeepEqual(ab, ba) || !ab.periods().Contains(a.sampled.Union(b.sampled)) {
			t.Fatalf("%+v and %+v merge to %+v or %+v", a, b, ab, ba)
		}
		if again := merge(merge(ab, b), a).trimmed(0); !equivalent(&ab, &again, 0) {
			t.Fatalf("%+v and %+v merge to %+v, and then to %+v", a, b, ab, again)
		}
	}
}

// An entry that differs from its stored form would be written again and again.
func TestStoredSeriesAreEquivalent(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	n := func() int64 { return random.Int64N(4 * readingLead) }
	for range 100 {
		e := entry{
			sampled: set(n(), n(), 300, 301), presumed: set(n(), n()), series: set(n(), n(), n(), n()),
			sources: timeline{{epoch + n(), "proc"}},
		}.trimmed(0)
		content, err := encode(&state{entries: map[string]entry{"n": e}}, 1<<20)
		if err != nil {
			t.Fatal(err)
		}
		decoded, err := decode(content)
		if err != nil {
			t.Fatal(err)
		}
		if stored := decoded.entries["n"].trimmed(0); !equivalent(&e, &stored, 0) {
			t.Fatalf("%+v is stored as %+v", e, stored)
		}
	}
}
