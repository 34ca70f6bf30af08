package clusterlog

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
	"go.uber.org/goleak"

	"github.com/rollcall-metrics/rollcall/agent/ring"
	"github.com/rollcall-metrics/rollcall/pkg/copies"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const budget, retention = 100, 24 * time.Hour

// An agent is a running store.
type agent struct {
	*Store
	t *testing.T
}

func start(t *testing.T, disk vfs.FS) agent {
	s := Open(Config{FS: disk, Dir: "cluster", Budget: budget, Retention: retention})
	go s.Run(t.Context())
	return agent{s, t}
}

// write writes to a file a second after the previous write.
func (a agent) write(name string, offset int64, text string, want error) {
	a.t.Helper()
	time.Sleep(time.Second)
	if err := a.Write(a.t.Context(), name, offset, strings.NewReader(text)); !errors.Is(err, want) {
		a.t.Fatalf("write to %s: got %v, want %v", name, err, want)
	}
}

// expect checks the files, newest first, as name=contents.
func (a agent) expect(want ...string) {
	a.t.Helper()
	synctest.Wait()
	var got []string
	for _, f := range a.Files() {
		var text strings.Builder
		if err := a.Read(f.Name, &text); err != nil {
			a.t.Fatal(err)
		}
		got = append(got, f.Name+"="+text.String())
	}
	if !slices.Equal(got, want) || a.Files() == nil {
		a.t.Fatalf("got %q, want %q", got, want)
	}
}

func TestWriteAndDelete(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := vfs.NewCrashableMem()
		a := start(t, disk)
		a.expect()
		a.write("a", 1, "x", copies.ErrOffset)
		a.write("../a", 0, "x", fs.ErrInvalid)
		a.write("a", 0, "old", nil)
		a.write("a", 0, "12", nil)
		a.write("b", 0, "x", nil)
		a.write("a", 1, "x", copies.ErrOffset)
		a.write("a", 2, "3", nil)
		a.expect("a=123", "b=x")
		start(t, disk.CrashClone(vfs.CrashCloneCfg{})).write("a", 2, "3", nil)
		a.Sync(t.Context())
		start(t, disk.CrashClone(vfs.CrashCloneCfg{})).write("a", 3, "4", nil)
		a.cfg.SyncWrites = true
		a.write("a", 3, "4", nil)
		start(t, disk.CrashClone(vfs.CrashCloneCfg{})).write("a", 4, "5", nil)

		if err := errors.Join(a.Delete(t.Context(), "a"), a.Delete(t.Context(), "../cluster")); err != nil {
			t.Fatal(err)
		}
		a.expect("b=x")
		if err := a.Read("a", io.Discard); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("a deleted file: %v", err)
		}
	})
}

// A fullFS has room for one more byte.
type fullFS struct{ vfs.FS }

func (fullFS) GetDiskUsage(string) (vfs.DiskUsage, error) {
	return vfs.DiskUsage{AvailBytes: ring.MinFree + 1}, nil
}

func TestFailedWriteKeepsTheFile(t *testing.T) {
	for name, tt := range map[string]struct {
		disk vfs.FS
		body func() io.Reader
	}{
		"too large": {vfs.NewMem(), func() io.Reader { return strings.NewReader(strings.Repeat("x", budget/2+1)) }},
		"full disk": {fullFS{vfs.NewMem()}, func() io.Reader { return strings.NewReader("xx") }},
		"cut short": {vfs.NewMem(), func() io.Reader { return iotest.TimeoutReader(strings.NewReader("xx")) }},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				a := start(t, tt.disk)
				a.write("a", 0, "1", nil)
				for offset := range int64(2) {
					if a.Write(t.Context(), "a", offset, tt.body()) == nil {
						t.Errorf("no error at offset %d", offset)
					}
					a.expect("a=1")
				}
			})
		})
	}
}

func TestMaxFile(t *testing.T) {
	for name, tt := range map[string]struct{ maxDisk, want int64 }{
		"an eighth of the disk limit": {896 << 20, 112 << 20},
		"at the cap":                  {1 << 30, 128 << 20},
		"above the cap":               {2 << 30, 128 << 20},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := Open(Config{FS: vfs.NewMem(), Dir: "cluster", Budget: Budget(tt.maxDisk), Retention: retention})
				if got := s.MaxFile(); got != tt.want {
					t.Errorf("a file may take %d bytes, want %d", got, tt.want)
				}
			})
		})
	}
}

func TestEvictionAndExpiry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, half := start(t, vfs.NewMem()), strings.Repeat("x", budget/2)
		a.write("a", 0, half, nil)
		a.write("b", 0, half, nil)
		a.write("c", 0, "x", nil)
		a.expect("c=x", "b="+half)
		for i := range copies.MaxClusterFiles {
			a.write(fmt.Sprint(i), 0, "", nil)
		}
		if files := a.Files(); len(files) != copies.MaxClusterFiles || files[len(files)-1].Name != "0" {
			t.Errorf("files %v", files)
		}
		time.Sleep(retention - time.Hour)
		a.write("d", 0, "x", nil)
		time.Sleep(3 * time.Hour)
		a.expect("d=x")
	})
}

func TestSharedDirectory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := vfs.NewMem()
		old, next := start(t, disk), start(t, disk)
		old.write("a", 0, "1", nil)
		next.write("a", 1, "2", copies.ErrOffset)
		next.write("b", 0, "12", nil)
		next.expect("b=12", "a=1")
	})
}

func TestUnreadableDirectory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := vfs.NewMem()
		start(t, disk).write("a", 0, "1", nil)
		var healed atomic.Bool
		a := start(t, errorfs.Wrap(disk, errorfs.InjectorFunc(func(errorfs.Op) error {
			if healed.Load() {
				return nil
			}
			return syscall.EIO
		})))
		a.write("b", 0, "1", syscall.EIO)
		if a.Files() != nil {
			t.Error("the agent reports that it can store files")
		}
		healed.Store(true)
		time.Sleep(retryEvery)
		a.expect("a=1")
	})
}

func TestHangingDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		release := make(chan struct{})
		defer close(release)
		s := Open(Config{Dir: "cluster", FS: errorfs.Wrap(vfs.NewMem(), errorfs.InjectorFunc(func(errorfs.Op) error {
			<-release
			return nil
		}))})
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		s.Run(ctx)
		if err := s.Write(ctx, "a", 0, strings.NewReader("1")); !errors.Is(err, context.DeadlineExceeded) || s.Files() != nil {
			t.Errorf("error %v, files %v", err, s.Files())
		}
	})
}
