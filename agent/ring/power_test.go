package ring

import (
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/period"
)

// The records of this node fill many blocks of Pebble's log, and more than one of its files.
func TestTornLogEndsTheHistory(t *testing.T) {
	mem := vfs.NewCrashableMem()
	r := open(t, config(Crashable{mem}))
	rng := rand.New(rand.NewPCG(1, 2))
	all := slots(t0, 80)
	losses := 0
	for i, slot := range all {
		scrape := at(slot, 200)
		for _, g := range scrape.Groups[1:] {
			for j := range g.Samples {
				g.Samples[j].Set(model.CPU, rng.Uint64N(1<<60))
			}
		}
		if err := r.Append(slot, scrape); err != nil {
			t.Fatal(err)
		}
		percent := []int{0, 60, 90, 100}[i%4]
		crashed := open(t, config(mem.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: percent, RNG: rng})))
		if s := crashed.Status(); s.Error != "" || len(s.SetAside) > 0 {
			t.Fatalf("slot %d with %d%% of the unsynced pages: %+v", i, percent, s)
		}
		end := t0 + 15*int64(len(read(t, crashed, forever)))
		least := model.BlockOf(slot)
		if percent == 100 {
			least = slot + 15
		}
		if end < least || !slices.Equal(crashed.Periods(), period.Of(period.Period{From: t0, To: end})) {
			t.Fatalf("slot %d with %d%% of the unsynced pages: the ring has %v, want all up to %d", i, percent, crashed.Periods(), least)
		}
		if end <= slot {
			losses++
		}
		if err := crashed.Close(); err != nil {
			t.Fatal(err)
		}
	}
	if losses == 0 {
		t.Error("each slot was synced")
	}
}

func TestPowerLossIsDetected(t *testing.T) {
	for name, c := range map[string]struct{ stops, reboots, syncs, lost bool }{
		"kill":                  {},
		"power loss":            {reboots: true, lost: true},
		"power loss with syncs": {reboots: true, syncs: true},
		"shutdown":              {reboots: true, stops: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				mem := vfs.NewCrashableMem()
				cfg := config(Crashable{mem})
				cfg.Boot = "first"
				cfg.SyncWrites = c.syncs
				r := open(t, cfg)
				all := slots(time.Now().Unix(), 62)
				mustAppend(t, r, all...)
				end := r.Abandon
				if c.stops {
					end = r.Close
				}
				if err := end(); err != nil {
					t.Fatal(err)
				}
				if c.reboots {
					cfg.Boot = "second"
					cfg.FS = mem.CrashClone(vfs.CrashCloneCfg{})
				}
				var want period.Set
				if c.lost {
					want = period.Set{{From: all[60], To: all[60] + 75}}
					all = all[:60]
				}
				for range 2 { // A later agent still reports the loss.
					r = open(t, cfg)
					checkHolds(t, r, all...)
					if got := r.PowerLosses(); !slices.Equal(got, want) {
						t.Errorf("the losses are %v, want %v", got, want)
					}
					if err := r.Close(); err != nil {
						t.Fatal(err)
					}
				}
			})
		})
	}
}
