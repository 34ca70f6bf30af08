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

// A system is a set of programs that do a job together.
type system struct {
	name     string
	programs []program
}

// A program describes the processes of one executable.
type program struct {
	name string
	// If set, argument is a part of their command line, and namespace is that of their pods.
	argument, namespace string
	processes           int
}

// matches reports whether a directory in /proc belongs to the program.
func (p program) matches(dir string) bool {
	line, _ := os.ReadFile(dir + "/cmdline") // The process may have ended.
	path, arguments, _ := strings.Cut(string(line), "\x00")
	if filepath.Base(path) != p.name || !strings.Contains(arguments, p.argument) {
		return false
	}
	if p.namespace == "" {
		return true
	}
	namespace, _ := os.ReadFile(dir + "/root/var/run/secrets/kubernetes.io/serviceaccount/namespace")
	return string(namespace) == p.namespace
}

// A meter measures processes on all nodes and beside them.
//
// Memory is the resident set, and not the working set of a cgroup. The pages of a program are charged to
// the cgroup that first reads them, which differs between a pod and a process beside the cluster.
type meter struct {
	t         *testing.T
	systems   []system
	processes map[program][]*process
	began     time.Time
	elapsed   time.Duration // until the last reading
	readings  int
}

// A process is a measured process.
type process struct {
	pid         int
	first, last counters
	// resident and anonymous add up the readings, in KiB.
	resident, anonymous float64
}

type counters struct {
	cpu time.Duration
	// written is in bytes. The kernel counts a whole page each time that one becomes dirty.
	written float64
}

// newMeter finds the processes in the sandbox, and starts the measurement.
func newMeter(t *testing.T, systems []system) *meter {
	m := &meter{t: t, systems: systems, processes: map[program][]*process{}, began: time.Now()}
	for _, s := range systems {
		for _, p := range s.programs {
			m.processes[p] = m.find(p)
		}
	}
	return m
}

func (m *meter) find(p program) (found []*process) {
	dirs, _ := filepath.Glob("/proc/[0-9]*") // The pattern is valid.
	for _, dir := range dirs {
		if p.matches(dir) {
			pid, _ := strconv.Atoi(filepath.Base(dir))
			found = append(found, &process{pid: pid, first: m.counters(p, pid)})
		}
	}
	if len(found) != p.processes {
		m.t.Fatalf("found %d processes of %+v", len(found), p)
	}
	return found
}

// counters reads the counters of a process. Its CPU clock is finer than the ticks in /proc.
func (m *meter) counters(p program, pid int) counters {
	var t unix.Timespec
	// MAKE_PROCESS_CPUCLOCK(pid, CPUCLOCK_SCHED) in linux/posix-timers_types.h.
	if err := unix.ClockGettime(int32(^pid)<<3|2, &t); err != nil {
		m.t.Fatalf("%s has ended: %v", p.name, err)
	}
	return counters{time.Duration(t.Nano()), m.numbers(pid, "io")["write_bytes:"]}
}

// numbers returns the first number in each line of a file in /proc, by the line's first word.
func (m *meter) numbers(pid int, file string) map[string]float64 {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/%s", pid, file))
	if err != nil {
		m.t.Fatal(err)
	}
	all := map[string]float64{}
	for line := range strings.Lines(string(text)) {
		var name string
		var value float64
		_, _ = fmt.Sscan(line, &name, &value) // Some lines have no number.
		all[name] = value
	}
	return all
}

// read takes one reading of each process.
func (m *meter) read() {
	m.readings++
	m.elapsed = time.Since(m.began)
	for program, processes := range m.processes {
		for _, p := range processes {
			p.last = m.counters(program, p.pid)
			status := m.numbers(p.pid, "status")
			p.resident += status["VmRSS:"]
			p.anonymous += status["RssAnon:"]
		}
	}
}

// A traffic is the IP packets of a program, in MB a day.
type traffic struct {
	// members is what it sends to agents and aggregators on other nodes.
	members float64
	// api is what it sends to the API server, and receives from it.
	api float64
}

// A total is the mean usage of some processes together.
type total struct {
	millicores          float64
	resident, anonymous float64 // MiB
	written             float64 // MB a day
}

func (m *meter) total(programs ...program) (sum total) {
	for _, program := range programs {
		for _, p := range m.processes[program] {
			sum.millicores += 1000 * (p.last.cpu - p.first.cpu).Seconds() / m.elapsed.Seconds()
			sum.resident += p.resident / float64(m.readings) / 1024
			sum.anonymous += p.anonymous / float64(m.readings) / 1024
			sum.written += megabytesPerDay(p.last.written-p.first.written, m.elapsed)
		}
	}
	return sum
}

func megabytesPerDay(bytes float64, elapsed time.Duration) float64 {
	return bytes / 1e6 * 24 / elapsed.Hours()
}

// usageColumns is the number of a table's columns up to the memory. Those after it need a whole block.
const usageColumns = 4

// table returns the usage of each program and system, and the ratios of the first system to the others.
// The cells of traffic are empty for programs that are not in the map.
func (m *meter) table(title string, traffics map[program]traffic) [][]string {
	rows := [][]string{{
		title, "CPU, millicores", "resident memory, MiB", "of which anonymous",
		"written to disk, MB a day", "sent to other nodes, MB a day", "to and from the API server, MB a day",
	}}
	row := func(name string, programs ...program) []string {
		return slices.Concat([]string{name}, m.total(programs...).cells("%.1f"), trafficCells(traffics, programs))
	}
	first := m.total(m.systems[0].programs...)
	for i, s := range m.systems {
		for _, p := range s.programs {
			rows = append(rows, row(fmt.Sprintf("%d × %s", p.processes, p.name), p))
		}
		rows = append(rows, row("**"+s.name+"**", s.programs...))
		if i > 0 {
			sum := m.total(s.programs...)
			ratio := total{first.millicores / sum.millicores, first.resident / sum.resident, first.anonymous / sum.anonymous, first.written / sum.written}
			rows = append(rows, slices.Concat([]string{m.systems[0].name + " ÷ " + s.name}, ratio.cells("%.2f"), []string{"", ""}))
		}
	}
	return rows
}

func (t total) cells(format string) (cells []string) {
	for _, value := range []float64{t.millicores, t.resident, t.anonymous, t.written} {
		cells = append(cells, fmt.Sprintf(format, value))
	}
	return cells
}

// trafficCells returns the traffic of some programs together.
func trafficCells(traffics map[program]traffic, programs []program) []string {
	var sum traffic
	for _, p := range programs {
		t, counted := traffics[p]
		if !counted {
			return []string{"", ""}
		}
		sum.members += t.members
		sum.api += t.api
	}
	return []string{fmt.Sprintf("%.1f", sum.members), fmt.Sprintf("%.1f", sum.api)}
}
