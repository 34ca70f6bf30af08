package kubectl

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/report/health"
	"github.com/rollcall-metrics/rollcall/pkg/report/top"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// usages is a report of the usage of entities.
type usages struct {
	// At is the end of the period and the time of the Now values. Since is its length.
	At    string `json:"at"`
	Since string `json:"since"`
	// Items have CPU in millicores and memory in bytes.
	Items []entity `json:"items"`
	// PeakStep, P95Step and StatesError are those of [top.Result].
	PeakStep    int64  `json:"peakStep,omitempty"`
	P95Step     int64  `json:"p95Step,omitempty"`
	StatesError string `json:"statesError,omitempty"`
	verdict

	of       top.Level
	period   period
	order    order
	now      time.Time
	coverage coverage
	// total is the number of items before the limit was applied.
	total int
	// where describes the selection, for messages.
	where string
	// unknown holds the requested names whose data is missing, for messages.
	unknown []string
	// namespaces is true if the table has a namespace column.
	namespaces bool
	// searched is true if the user looks for names, which may be gone.
	searched bool
}

// objects implements [objectList].
func (u *usages) objects() (all []namedObject) {
	kinds := map[top.Level]state.Kind{
		top.Nodes: state.KindNode, top.Namespaces: state.KindNamespace, top.Pods: state.KindPod, top.Containers: state.KindPod,
	}
	for _, e := range u.Items {
		all = append(all, namedObject{cmp.Or(kinds[u.of], e.Kind), e.Namespace, cmp.Or(e.Pod, e.Name)})
	}
	return all
}

// cover sets the report's coverage.
func (u *usages) cover(c coverage) { u.coverage, u.verdict = c, c.verdict() }

// named reports whether name is that of the entity or of its pod. A workload's name may have its kind, and a pod's its namespace.
func (e entity) named(name string) bool {
	prefix, rest, found := strings.Cut(name, "/")
	switch {
	case !found:
		return name == cmp.Or(e.Pod, e.Name)
	case e.Kind == "":
		return prefix == e.Namespace && rest == cmp.Or(e.Pod, e.Name)
	}
	return rest == e.Name && strings.EqualFold(string(parseKind(prefix)), string(e.Kind))
}

// keep removes the items that are not named, unless names is empty. It fails if one of the names
// does not exist.
func (u *usages) keep(kind string, names []string) error {
	if len(names) == 0 {
		return nil
	}
	for _, name := range names {
		if slices.ContainsFunc(u.Items, func(e entity) bool { return e.named(name) }) {
			continue
		}
		if err := u.coverage.checkAbsent(kind, name); err != nil {
			return err
		}
		u.unknown = append(u.unknown, "the "+kind+" "+name)
	}
	u.Items = slices.DeleteFunc(u.Items, func(e entity) bool { return !slices.ContainsFunc(names, e.named) })
	if kind == "node" {
		u.cover(u.coverage.ofNodes(names))
	}
	return nil
}

// sorted returns the usage that orders the items.
func (u *usages) sorted(e entity) usage {
	if u.order.metric == top.Memory {
		return e.Memory
	}
	return e.CPU
}

// orderEnded sorts the items without a current value, which come last, by their means.
func (u *usages) orderEnded() {
	first := slices.IndexFunc(u.Items, func(e entity) bool { return u.sorted(e).Now == nil })
	if first < 0 || u.order.by != top.Last || u.order.metric == top.Name {
		return
	}
	none := new(int64(-1))
	slices.SortStableFunc(u.Items[first:], func(a, b entity) int {
		return cmp.Compare(*cmp.Or(u.sorted(b).Mean, none), *cmp.Or(u.sorted(a).Mean, none))
	})
}

func (u *usages) remarks() (lines []string) {
	empty := u.unknown
	if len(u.Items)+len(empty) == 0 {
		empty = []string{u.where}
	}
	for _, selection := range empty {
		lines = append(lines, u.coverage.empty(selection, u.period.text(u.now)))
	}
	if step := time.Duration(u.PeakStep) * time.Second; step > watchEvery {
		lines = append(lines, fmt.Sprintf("P95, HIGHEST and CHANGE may be those of means over %s.", obs.Duration(step)))
	}
	if step := time.Duration(u.P95Step) * time.Second; step > watchEvery {
		lines = append(lines, fmt.Sprintf("P95 is that of means over %s.", obs.Duration(step)))
	}
	if u.hasBound(top.CPU) || u.hasBound(top.Memory) {
		lines = append(lines, "The highest usage lies between HIGHEST and AT MOST. A shorter period or one namespace narrows that.")
	}
	if u.StatesError != "" {
		lines = append(lines, "Restarts and OOM kills may be missing: "+u.StatesError)
	}
	return append(lines, u.coverage.remarks(u.now.Location())...)
}

// hasBound reports whether some item may have exceeded its highest known value of a metric.
func (u *usages) hasBound(metric top.Sort) bool {
	return slices.ContainsFunc(u.Items, func(e entity) bool {
		if metric == top.Memory {
			return e.Memory.HighestAtMost != nil
		}
		return e.CPU.HighestAtMost != nil
	})
}

// The ranks of the optional columns of usage.
const (
	rankHighest = iota + 1
	rankPeakTime
	rankLastSeen
	rankGraph
	rankOtherHighest
	rankKills
	rankMean
	rankPods
	rankP95
	rankOtherGraph
	rankNode
)

func (u *usages) tables() []table { return []table{u.table()} }

func (u *usages) table() table {
	some := func(has func(entity) bool) bool { return slices.ContainsFunc(u.Items, has) }
	ended, restarted := some(func(e entity) bool { return e.LastSeen != 0 }), some(func(e entity) bool { return e.Restarts+e.OOMKills > 0 })
	lastSeen := when(ended, rankLastSeen)
	if u.searched {
		lastSeen = 0
	}
	ready := readyColumn(u.Items, func(e entity) *health.Readiness { return e.Readiness })
	ready.rank = when(u.of == top.Pods || u.of == top.Workloads, ready.rank)
	t := table{columns: slices.Concat(
		[]column{
			{title: "NAMESPACE", rank: when(u.namespaces, 0)},
			{title: "POD", rank: when(some(func(e entity) bool { return e.Pod != "" }), 0)},
			{title: "NAME"},
			{title: "PODS", rank: when(u.of == top.Namespaces || u.of == top.Workloads, rankPods)},
		},
		u.columns(top.CPU), u.columns(top.Memory),
		[]column{
			{title: "RESTARTS", rank: when(restarted, rankKills)},
			{title: "OOM KILLS", rank: when(restarted, rankKills)},
			{title: "LAST SEEN", rank: lastSeen},
			{title: "NODE", rank: when(some(func(e entity) bool { return e.Node != "" }), rankNode)},
			ready,
		},
	)}
	for _, e := range u.Items {
		name := reference(e.Kind, e.Name)
		if e.Gone {
			name += " (gone)"
		}
		t.rows = append(t.rows, slices.Concat(
			[]string{e.Namespace, e.Pod, name, strconv.Itoa(e.Pods)},
			u.cells(e.CPU, millicores), u.cells(e.Memory, mebibytes),
			[]string{strconv.Itoa(e.Restarts), strconv.Itoa(e.OOMKills), clock(e.LastSeen, u.now), cmp.Or(e.Node, "-"), readyCell(e.Readiness)},
		))
	}
	return t
}

// columns returns the columns of a metric. The statistic that orders the items is always shown.
func (u *usages) columns(metric top.Sort) []column {
	name, sorted := strings.ToUpper(string(metric)), metric == u.order.metric || metric == top.CPU && u.order.metric == top.Name
	rank := func(of top.Statistic, otherwise int) int {
		if sorted && u.order.by == of {
			return 0
		}
		return otherwise
	}
	highest, graph, peaks := rankHighest, rankOtherGraph, u.order.by == top.Peak || u.order.by == top.Change
	if peaks { // the time and the shape of the peak matter more
		highest = rankOtherHighest
	}
	if sorted {
		graph = rankGraph
	}
	return []column{
		{title: name},
		{title: name + "%", rank: when(u.of == top.Nodes, 0)},
		{title: "MEAN", rank: rank(top.Mean, rankMean)},
		{title: "P95", rank: rankP95},
		{title: "HIGHEST", rank: rank(top.Peak, highest)},
		{title: "AT MOST", rank: when(u.hasBound(metric), cmp.Or(rank(top.Peak, highest), rankHighest))},
		{title: "CHANGE", rank: rank(top.Change, never)},
		{title: "PEAK AT", rank: when(sorted && peaks, rankPeakTime)},
		{title: name + ", " + u.Since, rank: graph},
	}
}

func (u *usages) cells(v usage, format func(*int64) string) []string {
	return []string{
		format(v.Now), percent(v.Percent), format(v.Mean), format(v.P95), format(v.Highest), format(v.HighestAtMost),
		format(v.Change), clock(v.HighestAt, u.now), v.graph,
	}
}

func (u *usages) records() [][]string {
	rows := [][]string{{
		"namespace", "name", "cpu", "cpuMean", "cpuP95", "cpuHighest", "memory", "memoryMean", "memoryP95", "memoryHighest",
		"cpuChange", "cpuHighestAt", "cpuPercent", "memoryChange", "memoryHighestAt", "memoryPercent", "kind", "pod", "node", "lastSeen", "restarts", "oomKills",
		"cpuHighestAtMost", "memoryHighestAtMost", "readyPods", "desiredPods",
	}}
	for _, e := range u.Items {
		row := []string{e.Namespace, e.Name}
		for _, v := range []usage{e.CPU, e.Memory} {
			row = append(row, plain(v.Now), plain(v.Mean), plain(v.P95), plain(v.Highest))
		}
		for _, v := range []usage{e.CPU, e.Memory} {
			row = append(row, plain(v.Change), unix(v.HighestAt), plain(v.Percent))
		}
		row = append(row, string(e.Kind), e.Pod, e.Node, unix(e.LastSeen), u.incidents(e.Restarts), u.incidents(e.OOMKills))
		row = append(row, plain(e.CPU.HighestAtMost), plain(e.Memory.HighestAtMost))
		row = append(row, readyFields(e.Readiness)...)
		rows = append(rows, row)
	}
	return rows
}

// incidents formats a number of restarts or kills for CSV. It returns "" if none are known, but there may be some.
func (u *usages) incidents(n int) string {
	if n == 0 && (u.StatesError != "" || u.of == top.Nodes) {
		return ""
	}
	return strconv.Itoa(n)
}
