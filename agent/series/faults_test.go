package series

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/rollcall-metrics/rollcall/agent/filestore"
	"github.com/rollcall-metrics/rollcall/agent/ring"
	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/testing/labelledtest"
	"github.com/rollcall-metrics/rollcall/pkg/testing/released"
)

func isWrite(op errorfs.Op) bool {
	return op.Kind.ReadOrWrite() == errorfs.OpIsWrite && op.Kind != errorfs.OpFileClose
}

func TestFailingDisk(t *testing.T) {
	for name, fault := range map[string]func(healed <-chan struct{}) error{
		"full":      func(<-chan struct{}) error { return syscall.ENOSPC },
		"read-only": func(<-chan struct{}) error { return syscall.EROFS },
		"hanging":   func(healed <-chan struct{}) error { <-healed; return nil },
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(t *testing.T, n *node) {
				n.collect(0, 20, "a")
				healed := make(chan struct{})
				n.inject(func(op errorfs.Op) error {
					if isWrite(op) {
						return fault(healed)
					}
					return nil
				})
				n.collect(20, 50, "a")
				n.expect(0, 99, line("a", 0, 50))
				n.expectCollected(0, 99, "enabled [0-50] stored [0-50]")
				ctx, cancel := context.WithTimeout(t.Context(), time.Second)
				defer cancel()
				if err, st := n.Flush(ctx), n.Status(); err == nil || len(st.Problems) != 1 {
					t.Errorf("error %v, problems %q", err, st.Problems)
				}

				n.fault.Store(nil)
				close(healed)
				n.collect(50, 51, "a")
				if st := n.Status(); len(st.Problems) > 0 || st.WaitingBytes > 0 {
					t.Errorf("status %+v", st)
				}
				n.powerLoss()
				n.expect(0, 99, line("a", 0, 51))
			})
		})
	}
}

func TestMemoryWithoutDisk(t *testing.T) {
	simulate(t, func(t *testing.T, n *node) {
		n.restart(func() { n.inject(func(errorfs.Op) error { return syscall.EROFS }) })
		n.collect(0, 16, "a")
		n.waiting[0].payload = append(n.waiting[0].payload, make([]byte, maxWaiting)...)
		n.collect(16, 31, "a")
		n.expect(0, 99, line("a", 15, 31))
		n.expectCollected(0, 99, "enabled [0-31] stored [15-31] "+whyLost)
	})
}

func TestUnreadableDisk(t *testing.T) {
	simulate(t, func(t *testing.T, n *node) {
		n.collect(0, 20, "a")
		n.inject(func(errorfs.Op) error { return syscall.EIO })
		_, err := n.Reader("a").Collections(t.Context(), period.Period{To: 1 << 40})
		if !errors.Is(err, syscall.EIO) || !errors.Is(n.selectErr(), syscall.EIO) {
			t.Errorf("errors %v and %v", err, n.selectErr())
		}
		n.fault.Store(nil)
		n.expect(0, 99, line("a", 0, 20))
	})
}

// A kill at any operation of a write leaves the old or the new version of the block.
func TestKillDuringWrite(t *testing.T) {
	simulate(t, func(t *testing.T, n *node) {
		n.collect(0, 14, "a")
		var disks []*vfs.MemFS
		n.inject(func(op errorfs.Op) error {
			for _, percent := range []int{0, 50, 100} {
				if isWrite(op) {
					disks = append(disks, n.disk.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: percent, RNG: rand.New(rand.NewPCG(1, uint64(len(disks))))}))
				}
			}
			return nil
		})
		n.collect(14, 15, "a")
		n.fault.Store(nil)
		seen := map[bool]int{}
		for _, disk := range disks {
			n.restart(func() { n.disk = disk })
			got := labelledtest.Describe(t, n.Reader("a"), start, 0, 9999)
			isNew := slices.Equal(got, []string{line("a", 0, 15)})
			if seen[isNew]++; isNew {
				n.expectCollected(0, 99, "enabled [0-15] stored [0-15]")
			} else {
				n.expect(0, 99, line("a", 0, 14))
				n.expectCollected(0, 99, "enabled [0-14] stored [0-14]")
			}
		}
		if len(seen) != 2 {
			t.Errorf("new versions after a kill: %v", seen)
		}
	})
}

func TestDamagedFile(t *testing.T) {
	for name, damage := range map[string]func([]byte) []byte{
		"head":      func(b []byte) []byte { b[60]++; return b },
		"section":   func(b []byte) []byte { b[len(b)-1]++; return b },
		"truncated": func(b []byte) []byte { return b[:len(b)-1] },
		"empty":     func([]byte) []byte { return nil },
	} {
		for when, restart := range map[string]bool{"while stopped": true, "while running": false} {
			t.Run(name+" "+when, func(t *testing.T) {
				simulate(t, func(t *testing.T, n *node) {
					n.collect(0, 45, "a")
					if path := n.files()[1]; restart {
						n.restart(func() { n.edit(path, damage) })
					} else if n.edit(path, damage); !errors.Is(n.selectErr(), ring.ErrDamaged) {
						t.Error("the query that finds the damage has not failed")
					}
					n.expect(0, 99, line("a", 0, 15, 30, 45))
					n.expectCollected(0, 99, "enabled [0-45] stored [0-15 30-45] "+whyLost)
				})
			})
		}
	}
}

func TestLaterFormat(t *testing.T) {
	simulate(t, func(t *testing.T, n *node) {
		id := filestore.ID{Kind: filestore.KindSeries, BlockID: ring.BlockID{Period: period.Period{From: start, To: start + 900}}}
		must(t, n.cfg.Own.Put(t.Context(), id, []byte("\x02 of a later version")))
		n.collect(15, 20, "a")
		n.expect(0, 99, line("a", 15, 20))
		n.expectCollected(0, 99, "enabled [15-20] stored [15-20]")
		if len(n.files()) != 2 {
			t.Errorf("files %q; the later version needs its block again", n.files())
		}
	})
}

func TestDiskOfAnotherNode(t *testing.T) {
	simulate(t, func(t *testing.T, n *node) {
		n.collect(0, 5, "a")
		n.restart(func() { n.name = "b" })
		n.collect(5, 6, "b")
		n.expect(0, 99, line("b", 5, 6))
		n.name = "a"
		n.expect(0, 99)
		n.expectCollected(0, 99, "")
	})
}

// Released agents use only the entries of the data directory that the ring has made. So they read the same
// history after a rollback if series add nothing else than their directory.
func TestReleasedAgentIgnoresSeries(t *testing.T) {
	simulate(t, func(t *testing.T, n *node) {
		r := ring.Open(ring.Config{Dir: "data", FS: n.disk, Resolution: 15 * time.Second, Retention: 24 * time.Hour}, quiet, prometheus.NewRegistry())
		for _, s := range released.History() {
			must(t, r.Append(s.At, s.Scrape))
		}
		must(t, r.Close())
		before, err := released.Contents(n.disk, "data/ring")
		must(t, err)
		n.Append(labelledtest.Batch(labelled.Proc, start, time.Minute, labelledtest.Sample("m", 1)))
		must(t, n.Flush(t.Context()))
		synctest.Wait()

		after, err := released.Contents(n.disk, "data/ring")
		must(t, err)
		names, err := n.disk.List("data")
		must(t, err)
		if slices.Sort(names); len(before) == 0 || !reflect.DeepEqual(before, after) || strings.Join(names, " ") != "LOCK ring series" {
			t.Errorf("the ring has changed, or the directory has %q", names)
		}
	})
}

func TestPowerLossTakesOnlyTheEndOfTheOpenBlock(t *testing.T) {
	simulate(t, func(t *testing.T, n *node) {
		n.restart(func() { n.skipsSyncs = true })
		for minute := range int64(29) {
			n.collect(minute, minute+1, "a", fmt.Sprint("z", minute, rand.Perm(400))) // The log has several pages.
		}
		whole := n.disk.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: 100, RNG: rand.New(rand.NewPCG(1, 1))})
		disks := []*vfs.MemFS{n.disk.CrashClone(vfs.CrashCloneCfg{}), whole}
		for seed := range uint64(20) {
			disks = append(disks, n.disk.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: 70, RNG: rand.New(rand.NewPCG(1, seed))}))
		}
		var ends []int64 // minutes
		for _, disk := range disks {
			n.restart(func() { n.disk = disk })
			got := labelledtest.Describe(t, n.Reader("a"), start, 0, 9999)
			end := int64(29)
			for end > 16 && !slices.Contains(got, line("a", 0, end)) {
				end--
			}
			n.expectCollected(0, 99, fmt.Sprintf("enabled [0-%d] stored [0-%[1]d]", end))
			ends = append(ends, end)
		}
		isTorn := func(end int64) bool { return end > 16 && end < 29 }
		if ends[0] != 16 || ends[1] != 29 || !slices.ContainsFunc(ends, isTorn) {
			t.Errorf("the series end at the minutes %v; want 16, 29 and some between them", ends)
		}
	})
}
