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
	// devices have the data of the programs.
	devices []*device
	// kubelets is the CPU that the programs' requests cost the kubelets, in millicores.
	kubelets float64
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
	devices   map[*device]deviceCounters // at the start
	began     time.Time
	elapsed   time.Duration // until the last reading
	readings  int
}

// A process is a measured process.
type process struct {
	pid         int
	first, last time.Duration // CPU time
	// resident and anonymous add up the readings, in KiB.
	resident, anonymous float64
}

// newMeter finds the processes in the sandbox, and starts the measurement.
func newMeter(t *testing.T, systems []system) *meter {
	m := &meter{t: t, systems: systems, processes: map[program][]*process{}, devices: map[*device]deviceCounters{}}
	for _, s := range systems {
		for _, d := range s.devices {
			d.writeBack()
			m.devices[d] = d.counters()
		}
		for _, p := range s.programs {
			m.processes[p] = m.find(p)
		}
	}
	m.began = time.Now()
	return m
}

func (m *meter) find(p program) (found []*process) {
	dirs, _ := filepath.Glob("/proc/[0-9]*") // The pattern is valid.
	for _, dir := range dirs {
		if p.matches(dir) {
			pid, _ := strconv.Atoi(filepath.Base(dir))
			found = append(found, &process{pid: pid, first: m.cpuClock(p, pid)})
		}
	}
	if len(found) != p.processes {
		m.t.Fatalf("found %d processes of %+v", len(found), p)
	}
	return found
}

// cpuClock returns the CPU time of a process. That clock is finer than the ticks in /proc.
func (m *meter) cpuClock(p program, pid int) time.Duration {
	var t unix.Timespec
	// MAKE_PROCESS_CPUCLOCK(pid, CPUCLOCK_SCHED) in linux/posix-timers_types.h.
	if err := unix.ClockGettime(int32(^pid)<<3|2, &t); err != nil {
		m.t.Fatalf("%s has ended: %v", p.name, err)
	}
	return time.Duration(t.Nano())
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
			p.last = m.cpuClock(program, p.pid)
			status := m.numbers(p.pid, "status")
			p.resident += status["VmRSS:"]
			p.anonymous += status["RssAnon:"]
		}
	}
}

// writeBack writes the dirty pages of all devices.
func (m *meter) writeBack() {
	for d := range m.devices {
		d.writeBack()
	}
}

// cpu returns the CPU time of a program up to the last reading.
func (m *meter) cpu(program program) (sum time.Duration) {
	for _, p := range m.processes[program] {
		sum += p.last - p.first
	}
	return sum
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
	flushes             float64 // thousands a day
}

func (m *meter) total(programs ...program) (sum total) {
	for _, program := range programs {
		sum.millicores += 1000 * m.cpu(program).Seconds() / m.elapsed.Seconds()
		for _, p := range m.processes[program] {
			sum.resident += p.resident / float64(m.readings) / 1024
			sum.anonymous += p.anonymous / float64(m.readings) / 1024
		}
	}
	return sum
}

// systemTotal is like total, and adds the kubelets and the devices.
func (m *meter) systemTotal(s system) total {
	sum := m.total(s.programs...)
	sum.millicores += s.kubelets
	for _, d := range s.devices {
		now := d.counters()
		sum.written += megabytesPerDay(now.bytes-m.devices[d].bytes, m.elapsed)
		sum.flushes += (now.flushes - m.devices[d].flushes) / 1000 * 24 / m.elapsed.Hours()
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
		"written to the devices, MB a day", "flushes, 1000 a day", "sent to other nodes, MB a day", "to and from the API server, MB a day",
	}}
	addRow := func(name string, cells []string, programs ...program) {
		rows = append(rows, slices.Concat([]string{name}, cells, trafficCells(traffics, programs)))
	}
	first := m.systemTotal(m.systems[0])
	for i, s := range m.systems {
		for _, p := range s.programs {
			addRow(fmt.Sprintf("%d × %s", p.processes, p.name), m.total(p).cells("%.1f"), p)
		}
		addRow("requests to the kubelets (estimated)", total{millicores: s.kubelets}.cells("%.1f"))
		sum := m.systemTotal(s)
		addRow("**"+s.name+"**", sum.cells("%.1f"), s.programs...)
		if i > 0 {
			addRow(m.systems[0].name+" ÷ "+s.name, first.dividedBy(sum).cells("%.2f"))
		}
	}
	return rows
}

func (t total) dividedBy(o total) total {
	return total{t.millicores / o.millicores, t.resident / o.resident, t.anonymous / o.anonymous, t.written / o.written, t.flushes / o.flushes}
}

func (t total) cells(format string) []string {
	return formatCells(format, t.millicores, t.resident, t.anonymous, t.written, t.flushes)
}

// formatCells leaves the cell of a value empty if that is 0, and so was not measured.
func formatCells(format string, values ...float64) []string {
	cells := make([]string, len(values))
	for i, value := range values {
		if value != 0 {
			cells[i] = fmt.Sprintf(format, value)
		}
	}
	return cells
}

// trafficCells returns the traffic of some programs together.
func trafficCells(traffics map[program]traffic, programs []program) []string {
	var sum traffic
	for _, p := range programs {
		sum.members += traffics[p].members
		sum.api += traffics[p].api
	}
	return formatCells("%.1f", sum.members, sum.api)
}
