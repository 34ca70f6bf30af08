package filestore

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/rollcall-metrics/rollcall/agent/ring"
	"github.com/rollcall-metrics/rollcall/pkg/model"
)

var middleBlock = fmt.Sprintf("copies/n/samples-%d-%d-2", start+block, start+2*block)

func TestEveryDamagedByteIsFound(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node, holder := newAgent(t, "n", ample).sample(0, 9), newAgent(t, "holder", ample)
		holder.mustFetch("n", node)
		good := holder.disk.read(t, middleBlock)
		for i := range good {
			flipped := slices.Clone(good)
			flipped[i] ^= 1
			for _, damaged := range [][]byte{flipped, good[:i]} {
				holder.restart(func() { holder.disk.write(t, middleBlock, damaged) })
				synctest.Wait()
				if got := holder.claimed("n"); len(got) != 6 {
					t.Fatalf("damage at byte %d: the slots %v are reported", i, got)
				}
				holder.mustFetch("n", node)
				holder.has("n", 0, 9)
			}
		}
	})
}

func TestQueryFindsDamage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node, holder := newAgent(t, "n", ample).sample(0, 9), newAgent(t, "holder", ample)
		stop := holder.follow(node)
		b := holder.disk.read(t, middleBlock)
		b[len(b)-1]++
		holder.disk.write(t, middleBlock, b)
		got, err := holder.slots("n")
		if !errors.Is(err, ring.ErrDamaged) || len(got) != 6 || !slices.Equal(got, holder.claimed("n")) {
			t.Errorf("slots %v, %v; reported %v", got, err, holder.claimed("n"))
		}
		node.sample(9, 10)
		if err := stop(); !errors.Is(err, errIncomplete) {
			t.Errorf("the transfer ended with %v", err)
		}
		holder.mustFetch("n", node)
		holder.has("n", 0, 10)
	})
}

func TestTornLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node, holder := newAgent(t, "n", ample), newAgent(t, "holder", ample)
		stop := holder.follow(node)
		var log []byte
		var ends []int
		for i := range int64(3) {
			node.sample(i, i+1)
			synctest.Wait()
			log = holder.disk.read(t, "copies/n/"+holder.disk.list("copies/n")[0])
			ends = append(ends, len(log))
		}
		must(t, stop())
		for n := range len(log) + 1 {
			holder.restart(func() {
				must(t, holder.disk.RemoveAll("copies/n"))
				holder.disk.write(t, "copies/n/7.log", log[:n])
			})
			whole, _ := slices.BinarySearch(ends, n+1)
			holder.has("n", 0, int64(whole))
		}
	})
}

// Each operation on the holder's disk fails in turn, once or from then on.
func TestDiskFaults(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for at, reached := int64(1), true; reached; at++ {
			for _, lasting := range []bool{false, true} {
				node, holder := newAgent(t, "n", ample).sample(0, 4), newAgent(t, "holder", ample)
				var ops atomic.Int64
				holder.disk.inject(func(errorfs.Op) error {
					if n := ops.Add(1); n == at || lasting && n > at {
						return syscall.EIO
					}
					return nil
				})
				stop := holder.follow(node)
				for i := int64(4); i < 8; i++ {
					node.sample(i, i+1)
					synctest.Wait()
				}
				_ = stop()
				reached = ops.Load() >= at
				holder.disk.heal()
				if got, err := holder.slots("n"); err != nil || !slices.Equal(got, holder.claimed("n")) {
					t.Fatalf("fault %d: slots %v, %v; reported %v", at, got, err, holder.claimed("n"))
				}
				holder.mustFetch("n", node)
				holder.has("n", 0, 8)
				holder.restart(func() {})
				holder.has("n", 0, 8)
				if names := holder.disk.list("copies/n"); len(names) != 4 || len(holder.disk.list("copies")) != 2 {
					t.Fatalf("fault %d: files %v, %v", at, names, holder.disk.list("copies"))
				}
			}
		}
	})
}

func TestUnreadableFileIsKeptAtFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		holder := newAgent(t, "holder", ample)
		holder.mustFetch("n", newAgent(t, "n", ample).sample(0, 9))
		holder.disk.inject(func(op errorfs.Op) error {
			if op.Path == middleBlock && op.Kind == errorfs.OpFileReadAt {
				return syscall.EIO
			}
			return nil
		})
		for _, want := range []int{9, 6} {
			if _, err := holder.slots("n"); !errors.Is(err, syscall.EIO) || len(holder.claimed("n")) != want {
				t.Errorf("%v; reported %v, want %d slots", err, holder.claimed("n"), want)
			}
			time.Sleep(unreadableFor)
		}
	})
}

func TestUnreadableFileAtStart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		holder := newAgent(t, "holder", ample)
		holder.mustFetch("n", newAgent(t, "n", ample).sample(3, 9))
		holder.disk.inject(func(op errorfs.Op) error {
			if strings.HasSuffix(op.Path, "-1") && op.Kind == errorfs.OpFileReadAt {
				return syscall.EIO
			}
			return nil
		})
		holder.restart(func() {})
		if err := holder.Err(); !errors.Is(err, syscall.EIO) {
			t.Errorf("at first: %v", err)
		}
		time.Sleep(unreadableFor + retryEvery)
		holder.has("n", 6, 9)
	})
}

func TestHangingDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node, holder := newAgent(t, "n", ample).sample(0, 4), newAgent(t, "holder", ample).sample(0, 2)
		stop, release := holder.follow(node), make(chan struct{})
		holder.disk.inject(func(errorfs.Op) error { <-release; return nil })
		node.sample(4, 12)
		synctest.Wait()
		// Any of these would deadlock if it waited for the disk.
		must(t, holder.Hold("m", "grant"))
		holder.Expire(start)
		holder.Drop("m")
		holder.has("holder", 0, 2)
		if got := holder.claimed("n"); len(got) != 4 || holder.Budget() != ample || len(holder.Want("n").Have) != 2 {
			t.Errorf("reported %v", got)
		}
		close(release)
		_ = stop()
		holder.mustFetch("n", node)
		holder.has("n", 0, 12)
	})
}

// FuzzReceive passes frames with valid checksums, and raw bytes, as a stream and as files.
func FuzzReceive(f *testing.F) {
	node := newAgent(f, "n", ample).sample(0, 1)
	follower := node.cfg.Ring.Follow()
	first, _, _, _ := follower.Next()
	node.sample(1, 2)
	second, id, _, _ := follower.Next()
	table, _, err := node.cfg.Ring.Export(id)
	must(f, err)
	f.Add(uint16(binary.BigEndian.Uint32(table)), table[8:], first, second, newFrame(ID{kindSamples, id}, table))
	f.Add(uint16(0), []byte{}, second, first, newFrame(ID{"../x", id}, nil))

	holder := newAgent(f, "holder", ample)
	f.Fuzz(func(t *testing.T, index uint16, table, first, second, raw []byte) {
		head := binary.BigEndian.AppendUint32(nil, uint32(index))
		head = binary.BigEndian.AppendUint32(head, crc32.Checksum(table[:min(int(index), len(table))], castagnoli))
		block := newFrame(ID{kindSamples, id}, append(head, table...))
		log := slices.Concat(newFrame(ID{Kind: kindRecord}, first), newFrame(ID{Kind: kindRecord}, second))
		query := func(s *Store) {
			h, _ := s.History("n")
			for _, q := range []model.Query{{}, {Pods: true, Metrics: model.AllMetrics}, {Pods: true, Volumes: true}} {
				q.To = 1 << 40
				for _, err := range h.Chunks(t.Context(), q) {
					_ = err // invalid input may cause errors, but no panic
				}
				_, _ = h.Pods(t.Context(), q)
			}
		}
		cfg, d := holder.cfg, newDisk()
		cfg.FS = d
		s := Open(cfg, holder.log)
		must(t, s.Hold("n", "grant"))
		for _, stream := range [][]byte{block, log, raw} {
			_ = s.Receive(t.Context(), "n", bytes.NewReader(stream), nil)
			query(s)
		}
		must(t, s.Close())
		if names := append(d.list(""), d.list("copies")...); strings.Join(names, " ") != "copies .lock n" || d.used("copies") > ample {
			t.Errorf("files %v", names)
		}
		d.write(t, "copies/n/1.log", slices.Concat(log, raw))
		d.write(t, middleBlock, raw)
		d.write(t, "copies/n/state", raw)
		s = Open(cfg, holder.log)
		must(t, s.Err())
		query(s)
		must(t, s.Close())
	})
}
