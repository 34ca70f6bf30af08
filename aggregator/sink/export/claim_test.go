package export

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/sharedstate"
	"github.com/rollcall-metrics/rollcall/pkg/remotewrite"
)

func mustTake(t *testing.T, c *claim, want bool) {
	t.Helper()
	if err := c.take(t.Context()); err != nil || c.isHeld() != want {
		t.Fatalf("%s holds the claim: %t, want %t (%v)", c.name, c.isHeld(), want, err)
	}
}

func TestOneProcessHoldsClaim(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := new(sharedstate.Memory)
		a, b := newClaim(store, "a"), newClaim(store, "b")
		progress := report{Mark: remotewrite.Mark{Store: "s", Sent: 60}}
		mustTake(t, a, true)
		for range 36 {
			time.Sleep(pollEvery)
			if err := a.renew(t.Context(), progress); err != nil || !a.isHeld() {
				t.Fatalf("the claim was not renewed: %v", err)
			}
			mustTake(t, b, false)
		}
		if store.Writes() > 11 {
			t.Errorf("%d writes in three minutes", store.Writes())
		}

		time.Sleep(takeAfter)
		if a.isHeld() {
			t.Error("a claim lasts without a renewal")
		}
		mustTake(t, b, true)
		if err := a.release(t.Context(), report{}); err != nil {
			t.Fatal(err)
		}
		mustTake(t, a, false)
		if a.doc.report != progress {
			t.Errorf("the progress is %+v, want %+v", a.doc.report, progress)
		}

		if err := b.release(t.Context(), progress); err != nil {
			t.Fatal(err)
		}
		mustTake(t, a, true)
	})
}

// claimOf returns a new process's claim on a store with that content.
func claimOf(t *testing.T, content []byte) *claim {
	t.Helper()
	store := new(sharedstate.Memory)
	_, version, _ := store.Load(t.Context())
	if err := store.Save(t.Context(), content, version); err != nil {
		t.Fatal(err)
	}
	return newClaim(store, "a")
}

func TestClaimOfOtherContent(t *testing.T) {
	mustTake(t, claimOf(t, []byte("damaged")), true)
	later := claimOf(t, sharedstate.Compress([]byte(`{"format": 2, "mark": []}`)))
	if err := later.take(t.Context()); err == nil || later.isHeld() {
		t.Errorf("a later format was overwritten (%v)", err)
	}
}

// The holder must stop before another process takes over, so that two never send at once.
func TestClaimWithoutRenewal(t *testing.T) {
	for name, c := range map[string]struct {
		after               time.Duration
		wantHeld, wantTaken bool
	}{
		"a renewal is missed": {after: 2 * renewEvery, wantHeld: true},
		"the holder stops":    {after: holdFor},
		"the other waits":     {after: takeAfter - time.Second},
		"the other takes it":  {after: takeAfter, wantTaken: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				store := new(sharedstate.Memory)
				holder := newClaim(store, "a")
				restarted := newClaim(store, "a")
				mustTake(t, holder, true)
				mustTake(t, restarted, false)
				time.Sleep(c.after)
				mustTake(t, restarted, c.wantTaken)
				if holder.isHeld() != c.wantHeld {
					t.Errorf("the first process holds the claim: %t, want %t", holder.isHeld(), c.wantHeld)
				}
			})
		})
	}
}
