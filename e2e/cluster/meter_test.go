package main

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// A meter measures the processes of Rollcall and its peers, on all nodes and beside them.
//
// Memory is the resident set, and not the working set of a cgroup. The pages of a program are charged to
// the cgroup that first reads them, which differs between a pod and a process beside the cluster.
type meter struct {
	t         *testing.T
	began     time.Time
	processes []*process
	readings  int
}

// A process is a measured process.
type process struct {
	program string
	pid     int
	// before and cpu are its CPU time at the start and at the last reading.
	before, cpu time.Duration
	// resident and anonymous add up the readings, in KiB.
	resident, anonymous float64
}

// newMeter finds the processes of the sandbox, and starts the measurement.
func newMeter(t *testing.T) *meter {
	m := &meter{t: t, began: time.Now()}
	dirs, err := filepath.Glob("/proc/[0-9]*")
	if err != nil {
		t.Fatal(err)
	}
	for _, dir := range dirs {
		line, _ := os.ReadFile(dir + "/cmdline") // The process may have ended.
		program, _, _ := strings.Cut(string(line), "\x00")
		p := &process{program: filepath.Base(program)}
		if slices.Contains(slices.Concat(ownPrograms(), peerPrograms()), p.program) {
			p.pid, _ = strconv.Atoi(filepath.Base(dir))
			p.before = m.cpuTime(p)
			m.processes = append(m.processes, p)
		}
	}
	return m
}

func ownPrograms() []string { return []string{"rollcall-aggregator", "rollcall-agent"} }

func peerPrograms() []string {
	return []string{"prometheus", "kube-state-metrics", "metrics-server", nodeExporter}
}

// cpuTime reads the CPU clock of a process, which is finer than the ticks in /proc.
func (m *meter) cpuTime(p *process) time.Duration {
	var t unix.Timespec
	// MAKE_PROCESS_CPUCLOCK(pid, CPUCLOCK_SCHED) in linux/posix-timers_types.h.
	if err := unix.ClockGettime(int32(^p.pid)<<3|2, &t); err != nil {
		m.t.Fatalf("%s has ended: %v", p.program, err)
	}
	return time.Duration(t.Nano())
}

// read takes one reading of each process.
func (m *meter) read() {
	m.readings++
	for _, p := range m.processes {
		p.cpu = m.cpuTime(p)
		status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", p.pid))
		if err != nil {
			m.t.Fatal(err)
		}
		for line := range strings.Lines(string(status)) {
			var name string
			var kib float64
			_, _ = fmt.Sscan(line, &name, &kib) // Other lines have no number.
			switch name {
			case "VmRSS:":
				p.resident += kib
			case "RssAnon:":
				p.anonymous += kib
			}
		}
	}
}

// A total is the mean usage of some processes together.
type total struct {
	processes int
	// resident and anonymous are in MiB.
	millicores, resident, anonymous float64
}

func (m *meter) total(elapsed time.Duration, programs ...string) (sum total) {
	for _, p := range m.processes {
		if slices.Contains(programs, p.program) {
			sum.processes++
			sum.millicores += 1000 * (p.cpu - p.before).Seconds() / elapsed.Seconds()
			sum.resident += p.resident / float64(m.readings) / 1024
			sum.anonymous += p.anonymous / float64(m.readings) / 1024
		}
	}
	return sum
}

// report returns a Markdown table. It must be called right after the last reading.
func (m *meter) report(nodes int) string {
	elapsed := time.Since(m.began)
	text := "| program | processes | CPU, millicores | resident memory, MiB | of which anonymous |\n|---|---|---|---|---|\n"
	row := func(name string, programs ...string) total {
		sum := m.total(elapsed, programs...)
		text += fmt.Sprintf("| %s | %d | %.1f | %.0f | %.0f |\n", name, sum.processes, sum.millicores, sum.resident, sum.anonymous)
		return sum
	}
	for _, program := range slices.Concat(ownPrograms(), peerPrograms()) {
		row(program, program)
	}
	ours, theirs := row("Rollcall", ownPrograms()...), row("its peers", peerPrograms()...)
	if ours.processes != 2+nodes || theirs.processes != 3+nodes {
		m.t.Errorf("found %d processes of Rollcall and %d of its peers, want %d and %d", ours.processes, theirs.processes, 2+nodes, 3+nodes)
	}
	return text + fmt.Sprintf("| ratio | | %.2f | %.2f | %.2f |\n", ours.millicores/theirs.millicores, ours.resident/theirs.resident, ours.anonymous/theirs.anonymous)
}
