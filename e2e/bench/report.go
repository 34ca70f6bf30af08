package main

import (
	"fmt"
	"io"
	"math"
	"strconv"
	"strings"
	"sync"

	"github.com/rollcall-metrics/rollcall/e2e/bench/container"
)

// A rollcallUsage is the usage of the aggregator and of one agent in a cluster.
type rollcallUsage struct {
	nodes             int // with an agent
	aggregator, agent container.Usage
}

// A peerUsage is the usage of a peer.
type peerUsage struct {
	peer
	container.Usage
}

// A comparison is the usage of Rollcall and its peers for the same work.
type comparison struct {
	work string
	// steady work is reported in millicores, other work in milliseconds of CPU time.
	steady   bool
	rollcall rollcallUsage
	peers    []peerUsage
}

// A sizing is the usage of Rollcall in a cluster of one size.
type sizing struct {
	pods int // per node
	rollcallUsage
	heldCopies int     // by one agent
	disk       float64 // MiB, of one agent
}

// A report collects results. It is safe for concurrent use.
type report struct {
	mu          sync.Mutex
	comparisons []comparison
	sizings     []sizing
	tables      string
}

func (r *report) addComparison(c comparison) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.comparisons = append(r.comparisons, c)
}

func (r *report) addSizing(s sizing) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.sizings = append(r.sizings, s)
}

func (r *report) addTable(header []string, rows [][]string) { r.addText(table(header, rows)) }

func (r *report) addText(markdown string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.tables += markdown
}

// ratioRow returns a row with two values and the ratio of the second to the first.
func ratioRow(name string, base, other float64) []string {
	return []string{name, number(base), number(other), fmt.Sprintf("%.2f", other/base)}
}

// flush writes the results since the last call as a section of Markdown.
func (r *report) flush(w io.Writer, heading string) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	text := "## " + heading + "\n\n" + r.sizingTable() + r.comparisonTable() + r.tables
	r.sizings, r.comparisons, r.tables = nil, nil, ""
	_, err := io.WriteString(w, text)
	return err
}

func (r *report) comparisonTable() string {
	var rows [][]string
	for _, c := range r.comparisons {
		cpu := quantity{"CPU, ms", container.Usage.Milliseconds}
		if c.steady {
			cpu = millicores
		}
		for _, q := range []quantity{cpu, memory} {
			central := q.of(c.rollcall.aggregator)
			total := central
			if c.rollcall.nodes > 0 {
				total += float64(c.rollcall.nodes) * q.of(c.rollcall.agent)
			}
			for _, p := range c.peers {
				theirs := q.of(p.Usage)
				rows = append(rows, []string{c.work, q.name, number(central), number(total), p.name, number(theirs), number(central / theirs), number(total / theirs)})
			}
		}
	}
	return table([]string{"work", "measure", "aggregator", "with all agents", "peer", "peer's usage", "aggregator ÷ peer", "all ÷ peer"}, rows)
}

// A quantity is one aspect of a usage.
type quantity struct {
	name string
	of   func(container.Usage) float64
}

// The quantities of steady work.
var (
	millicores = quantity{"CPU, millicores", container.Usage.Millicores}
	memory     = quantity{"memory, MiB", container.Usage.MiB}
	writes     = quantity{"written to disk, MB a day", container.Usage.WrittenPerDay}
)

func (r *report) sizingTable() string {
	var rows [][]string
	for _, s := range r.sizings {
		rows = append(rows, []string{
			strconv.Itoa(s.nodes), strconv.Itoa(s.pods), number(s.aggregator.Millicores()), number(s.aggregator.MiB()),
			number(s.agent.Millicores()), number(s.agent.MiB()), number(s.disk), strconv.Itoa(s.heldCopies),
		})
	}
	return table([]string{"nodes", "pods per node", "aggregator, millicores", "aggregator, MiB", "agent, millicores", "agent, MiB", "agent's disk, MiB", "copies on the agent"}, rows)
}

// table returns a Markdown table followed by an empty line, or nothing if there are no rows.
func table(header []string, rows [][]string) string {
	if len(rows) == 0 {
		return ""
	}
	line := func(cells []string) string { return "| " + strings.Join(cells, " | ") + " |\n" }
	text := line(header) + strings.Repeat("|---", len(header)) + "|\n"
	for _, row := range rows {
		text += line(row)
	}
	return text + "\n"
}

// number formats x with at least two significant digits.
func number(x float64) string {
	if x == 0 {
		return "0"
	}
	return fmt.Sprintf("%.*f", max(0, 1-int(math.Floor(math.Log10(math.Abs(x))))), x)
}
