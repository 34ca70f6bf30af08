package node

import (
	"flag"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/rollcall-metrics/rollcall/agent/collect"
	"github.com/rollcall-metrics/rollcall/pkg/labelled"
)

var update = flag.Bool("update", false, "rewrite the golden files")

const resolution = 15 * time.Second

// newHost returns a source whose file systems all have one size, except /nfs, which calls nfs.
func newHost(dirs Dirs, nfs func() error) *Host {
	h := NewHost(dirs, "n", resolution)
	h.filesystems.statfs = func(path string, stat *syscall.Statfs_t) error {
		*stat = syscall.Statfs_t{Bsize: 4096, Blocks: 100, Bfree: 50, Bavail: 40, Files: 30, Ffree: 20}
		if path == dirs.HostRoot+"/nfs" {
			return nfs()
		}
		return nil
	}
	return h
}

// readBoth reads both sources, without the series that do not come from files.
func readBoth(t *testing.T, dirs Dirs) values {
	got := read(t, NewProc(dirs, "n", resolution), time.Now())
	maps.Copy(got, read(t, newHost(dirs, func() error { return syscall.EACCES }), time.Now()))
	maps.DeleteFunc(got, func(series string, _ float64) bool { return strings.Contains(series, "timex") })
	return got
}

func TestGolden(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		got := readBoth(t, newRoot(t))
		var text strings.Builder
		for _, series := range slices.Sorted(maps.Keys(got)) {
			text.WriteString(line(series, got[series]))
		}
		if *update {
			write(t, "testdata/series.golden", text.String())
		}
		if want, err := os.ReadFile("testdata/series.golden"); err != nil || string(want) != text.String() {
			t.Errorf("the series differ from testdata/series.golden (%v); run with -update and review:\n%s", err, &text)
		}
		for _, f := range labelled.Families() {
			ours := f.Source == labelled.Proc || f.Source == labelled.Host
			if ours && !strings.Contains(f.Name, "timex") && !strings.Contains(text.String(), f.Name+"{") {
				t.Errorf("the catalogue lists %s, which no source reads", f.Name)
			}
		}
	})
}

func TestBadFileOmitsOnlyItsPart(t *testing.T) {
	const missing = "missing"
	tests := []struct{ file, content, part, lost string }{
		{"proc/pressure/io", missing, "pressure", "node_pressure_"},
		{"proc/pressure/cpu", "", "pressure", "node_pressure_"},
		{"proc/loadavg", "1 x", "loadavg", "node_load"},
		{"proc/meminfo", "", "meminfo", "node_memory_"},
		{"proc/meminfo", "MemTotal:\n", "meminfo", "node_memory_"},
		{"proc/vmstat", "pgfault 1\npgmajfault -\n", "vmstat", "node_vmstat_"},
		{"proc/diskstats", "8 0 sda x\n", "diskstats", "node_disk_"},
		{"proc/mdstat", "md0 : active\n", "mdadm", "node_md_"},
		{"proc/sys/fs/file-nr", "1", "filefd", "node_filefd_"},
		{"proc/1/mountinfo", "1 0 8:1 / / rw - ext4 /dev/sda1 rw\n2 1 0:9\n", "filesystem", "node_filesystem_"},
		{"proc/1/net/snmp", "Tcp: InSegs\nTcp: 1 2\n", "netstat", "node_netstat_"},
		{"proc/1/net/dev", "\n\neth0: 1\n", "netdev", "node_network_receive_ node_network_transmit_"}, // procfs panics
		{"proc/1/net/stat/nf_conntrack", missing, "conntrack", "node_nf_conntrack_"},
	}
	for _, tt := range tests {
		t.Run(tt.file, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				dirs := newRoot(t)
				want := readBoth(t, dirs)
				for series := range want {
					if strings.HasSuffix(series, `success{collector="`+tt.part+`"}`) {
						want[series] = 0
					}
					if slices.ContainsFunc(strings.Fields(tt.lost), func(p string) bool { return strings.HasPrefix(series, p) }) {
						delete(want, series)
					}
				}
				if path := filepath.Join(dirs.HostRoot, tt.file); tt.content != missing {
					write(t, path, tt.content)
				} else if err := os.Remove(path); err != nil {
					t.Fatal(err)
				}
				got := readBoth(t, dirs)
				for series, v := range want {
					got.expect(t, series, v)
				}
				if len(got) != len(want) {
					t.Errorf("got %d series, want %d", len(got), len(want))
				}
			})
		})
	}
}

// A lastBatch is a store that keeps the newest batch.
type lastBatch struct{ labelled.Batch }

func (l *lastBatch) Append(b labelled.Batch) { l.Batch = b }

func TestBatchNamesTheMetricsOfAFailedPart(t *testing.T) {
	collectProc := func(dirs Dirs) (present map[string]bool, dropped []string) {
		var store lastBatch
		sources := []collect.Source{NewProc(dirs, "n", resolution)}
		collect.New(collect.Config{Node: "n"}, sources, &store, slog.New(slog.DiscardHandler), prometheus.NewRegistry()).Collect(t.Context(), time.Now())
		present = map[string]bool{}
		for _, s := range store.Samples {
			present[s.Labels.Get("__name__")] = true
		}
		return present, store.Dropped
	}
	for file, content := range map[string]string{
		"stat": "", "diskstats": "8 0 sda x\n", "sys/fs/file-nr": "1", "loadavg": "1 x", "mdstat": "md0 : active\n", "meminfo": "",
		"pressure/cpu": "", "vmstat": "pgfault -\n",
	} {
		dirs := newRoot(t)
		before, _ := collectProc(dirs)
		write(t, filepath.Join(dirs.Proc, file), content)
		after, dropped := collectProc(dirs)
		maps.DeleteFunc(before, func(metric string, _ bool) bool { return after[metric] })
		if lost := slices.Sorted(maps.Keys(before)); len(lost) == 0 || !slices.Equal(dropped, lost) {
			t.Errorf("%s: the batch names %v, but lacks %v", file, dropped, lost)
		}
	}

	dirs := newRoot(t)
	if err := os.RemoveAll(filepath.Join(dirs.Proc, "pressure")); err != nil {
		t.Fatal(err)
	}
	if _, dropped := collectProc(dirs); len(dropped) > 0 {
		t.Errorf("a kernel without pressure lacks %v", dropped)
	}
}

func TestCPUCountersDoNotFall(t *testing.T) {
	dirs := newRoot(t)
	p := NewProc(dirs, "n", resolution)
	for _, step := range []struct {
		stat         string
		idle, iowait float64
	}{
		{"cpu0 0 0 0 1000 500", 10, 5},
		{"cpu0 0 0 0 999 400", 10, 5},
		{"cpu0 0 0 0 1100 600", 11, 6},
		{"cpu0 0 0 0 100 200", 1, 2}, // the core was plugged in again
	} {
		write(t, dirs.Proc+"/stat", step.stat+"\n")
		got := read(t, p, time.Now())
		got.expect(t, `node_cpu_seconds_total{cpu="0", mode="idle"}`, step.idle)
		got.expect(t, `node_cpu_seconds_total{cpu="0", mode="iowait"}`, step.iowait)
	}
}

func expectError(t *testing.T, source collect.Source, want string) {
	t.Helper()
	err := source.Read(t.Context(), collect.NewSamples(collect.Config{}, source.Spec(), time.Now()))
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want an error with %q", err, want)
	}
}

func TestWrongDirectories(t *testing.T) {
	empty := Dirs{Proc: t.TempDir(), HostRoot: t.TempDir()}
	expectError(t, NewProc(empty, "n", resolution), "--proc-dir")
	expectError(t, NewHost(empty, "n", resolution), "--host-root")
}

func TestHostRefusesAPodsProc(t *testing.T) {
	for name, change := range map[string]func(proc string){
		"agent": func(proc string) {
			if err := os.Symlink("1", proc+"/self"); err != nil {
				t.Fatal(err)
			}
		},
		"sandbox": func(proc string) { write(t, proc+"/1/comm", "pause\n") },
		"container": func(proc string) {
			write(t, proc+"/1/mountinfo", "1 0 8:1 /log /dev/termination-log rw - ext4 /dev/sda1 rw\n")
		},
	} {
		dirs := newRoot(t)
		change(dirs.Proc)
		t.Run(name, func(t *testing.T) { expectError(t, NewHost(dirs, "n", resolution), errPod.Error()) })
	}
}

func TestHungMount(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		calls, release := make(chan struct{}, 10), make(chan struct{})
		h := newHost(newRoot(t), func() error {
			calls <- struct{}{}
			<-release
			return nil
		})
		began := time.Now()
		for range 5 {
			got := read(t, h, time.Now())
			got.expect(t, `node_filesystem_device_error{device="server:/export", device_error="mountpoint timeout", fstype="nfs4", mountpoint="/nfs"}`, 1)
			got.expect(t, `node_filesystem_size_bytes{device="/dev/sda1", fstype="ext4", mountpoint="/"}`, 409600)
		}
		if waited := time.Since(began); len(calls) != 1 || waited != h.filesystems.timeout {
			t.Errorf("got %d calls and a wait of %v, want one call and one timeout", len(calls), waited)
		}
		close(release)
		synctest.Wait()
		read(t, h, time.Now()).expect(t, `node_filesystem_size_bytes{device="server:/export", fstype="nfs4", mountpoint="/nfs"}`, 409600)
	})
}

func TestTooManyMounts(t *testing.T) {
	dirs := newRoot(t)
	var mounts strings.Builder
	for i := range maxMounts + 1 {
		mounts.WriteString("1 0 8:1 / /" + strings.Repeat("x", i) + " rw - ext4 /dev/sda1 rw\n")
	}
	write(t, dirs.Proc+"/1/mountinfo", mounts.String())
	got := read(t, newHost(dirs, nil), time.Now())
	got.expect(t, `node_host_scrape_collector_success{collector="filesystem"}`, 0)
	got.expect(t, `node_network_up{device="eth0"}`, 1)
}
