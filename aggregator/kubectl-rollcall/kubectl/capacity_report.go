package kubectl

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
)

// allGroup names the row of all nodes, and that of all namespaces.
const allGroup = "(all)"

// A capacityReport shows the nodes, whether the requests fit them, and the hours of namespaces.
type capacityReport struct {
	Since string `json:"since"`
	apiv1.Capacity
	verdict

	coverage     coverage
	period       period
	periodRemark string
	now          time.Time
}

// groups returns all nodes, and then their groups. Nodes must not be nil.
func (r *capacityReport) groups() []apiv1.NodeGroup {
	all := r.Nodes.All
	all.Name = allGroup
	return append([]apiv1.NodeGroup{all}, r.Nodes.Groups...)
}

func (r *capacityReport) tables() []table {
	if r.Nodes == nil {
		return []table{r.hoursTable()}
	}
	hours := r.hoursTable()
	hours.needsHeader = true
	return []table{r.amountsTable(), r.largestTable(), r.verdictTable(), hours}
}

func (r *capacityReport) amountsTable() table {
	title := "REQUESTED is the value at the end of the period. MEAN USED is " + r.period.text(r.now) + "."
	t := table{title: title, columns: []column{
		{title: "GROUP"}, {title: "NODES"}, {title: "PODS", rank: 2},
		{title: "CORES"}, {title: "REQUESTED"}, {title: "MEAN USED"}, {title: "REQUESTED, " + r.Since, rank: 3}, {title: "USED, " + r.Since, rank: onlyWide},
		{title: "MEMORY"}, {title: "REQUESTED"}, {title: "MEAN USED"}, {title: "REQUESTED, " + r.Since, rank: 3}, {title: "USED, " + r.Since, rank: onlyWide},
	}}
	cells := func(of apiv1.ResourceCapacity, format func(float64) string) []string {
		return []string{
			amountCell(of.Allocatable, format), shareCell(of.Requested, of.Allocatable, format), amountCell(of.MeanUsed, format),
			graph(coarsen(of.RequestedPoints)), graph(coarsen(of.UsedPoints)),
		}
	}
	for _, g := range r.groups() {
		counts := []string{g.Name, strconv.Itoa(g.Nodes), strconv.Itoa(g.Pods)}
		t.rows = append(t.rows, slices.Concat(counts, cells(g.CPU, coresText), cells(g.Memory, gibibytesText)))
	}
	return t
}

func (r *capacityReport) largestTable() table {
	t := table{title: "The largest pod that still fits:", needsHeader: true, columns: []column{
		{title: "GROUP"}, {title: "MOST CPU"}, {title: "ON", rank: 1}, {title: "MOST MEMORY"}, {title: "ON", rank: 1},
	}}
	for _, g := range r.groups() {
		cells := func(pod *apiv1.LargestPod) []string {
			switch {
			case pod != nil: // Both are rounded down, so that a pod with these requests fits.
				return []string{millicores(new(int64(pod.CPU))) + ", " + mebibytes(new(int64(pod.Memory))), pod.Node}
			case g.Fit.Verdict == apiv1.FitUnknown:
				return []string{"-", "-"}
			}
			return []string{"no room", "-"}
		}
		t.rows = append(t.rows, slices.Concat([]string{g.Name}, cells(g.Fit.MostCPU), cells(g.Fit.MostMemory)))
	}
	return t
}

// verdictTable has the trend of all nodes, and of each group whose requests grow.
func (r *capacityReport) verdictTable() table {
	t := table{needsHeader: true, columns: []column{{title: "GROUP"}, {title: "VERDICT"}, {title: "DETAIL", text: true}}}
	for i, g := range r.groups() {
		text := closedNodes(g) + g.Fit.Text
		grows := g.CPU.Growth != nil || g.Memory.Growth != nil
		if i == 0 || grows {
			text += " " + g.Trend
		}
		t.rows = append(t.rows, []string{g.Name, string(g.Fit.Verdict), text})
	}
	return t
}

// closedNodes returns a sentence and a space if some nodes of a group take no pods, and otherwise "".
func closedNodes(g apiv1.NodeGroup) string {
	closed := g.Nodes - g.Schedulable
	if closed == 0 {
		return ""
	}
	return fmt.Sprintf("Cordoned or not ready: %d of %s. CORES and MEMORY include that room, but the verdict does not. ", closed, obs.Count(g.Nodes, "node"))
}

// hoursTable lists the items with the most requested CPU first.
func (r *capacityReport) hoursTable() table {
	t := table{title: "The hours " + r.period.text(r.now) + ":", columns: []column{
		{title: strings.ToUpper(cmp.Or(r.Hours.Label, "namespace"))}, {title: "NAMESPACES", rank: when(r.Hours.Label != "", 1)},
		{title: "CORE-HOURS REQUESTED"}, {title: "USED"}, {title: "GIB-HOURS REQUESTED"}, {title: "USED"},
	}}
	items := slices.Clone(r.Hours.Items)
	slices.SortStableFunc(items, func(a, b apiv1.ResourceHours) int { return cmp.Compare(b.RequestedCoreHours, a.RequestedCoreHours) })
	if len(items) > 1 {
		sum := r.Hours.Sum
		sum.Name = allGroup
		items = append(items, sum)
	}
	for _, item := range items {
		t.rows = append(t.rows, hoursCells(item, 2))
	}
	return t
}

func hoursCells(item apiv1.ResourceHours, decimals int) []string {
	cells := []string{item.Name, strconv.Itoa(item.Namespaces)}
	for _, hours := range []float64{item.RequestedCoreHours, item.UsedCoreHours, item.RequestedGiBHours, item.UsedGiBHours} {
		cells = append(cells, strconv.FormatFloat(hours, 'f', decimals, 64))
	}
	return cells
}

func (r *capacityReport) records() [][]string {
	if r.Nodes == nil || r.Hours.Label != "" {
		rows := [][]string{{"name", "namespaces", "requestedCoreHours", "usedCoreHours", "requestedGibHours", "usedGibHours"}}
		for _, item := range r.Hours.Items {
			rows = append(rows, hoursCells(item, -1))
		}
		return rows
	}
	rows := [][]string{{
		"group", "nodes", "schedulable", "pods", "cpuAllocatable", "cpuRequested", "cpuMeanUsed", "memoryAllocatable", "memoryRequested", "memoryMeanUsed",
		"mostCpuPodCpu", "mostCpuPodMemory", "mostMemoryPodCpu", "mostMemoryPodMemory", "verdict", "detail", "trend",
	}}
	for _, g := range r.groups() {
		row := []string{g.Name, strconv.Itoa(g.Nodes), strconv.Itoa(g.Schedulable), strconv.Itoa(g.Pods)}
		for _, of := range []apiv1.ResourceCapacity{g.CPU, g.Memory} {
			row = append(row, plainAmount(of.Allocatable), plainAmount(of.Requested), plainAmount(of.MeanUsed))
		}
		for _, pod := range []*apiv1.LargestPod{g.Fit.MostCPU, g.Fit.MostMemory} {
			if pod == nil {
				row = append(row, "", "")
			} else {
				row = append(row, plainAmount(&pod.CPU), plainAmount(&pod.Memory))
			}
		}
		rows = append(rows, append(row, string(g.Fit.Verdict), g.Fit.Text, g.Trend))
	}
	return rows
}

func (r *capacityReport) remarks() []string {
	lines := []string{r.periodRemark, r.NodesError}
	if r.Nodes != nil {
		lines = append(lines, r.Nodes.Notes...)
		lines = append(lines, labelHint("--node-label", r.Nodes.Label, r.Nodes.Labels))
	}
	lines = append(lines, r.Hours.Notes...)
	lines = append(lines, labelHint("--namespace-label", r.Hours.Label, r.Hours.Labels))
	lines = slices.DeleteFunc(lines, func(line string) bool { return line == "" })
	return append(lines, r.coverage.remarks(r.now.Location())...)
}

// labelHint offers the labels for a flag, unless one of them is chosen.
func labelHint(flag, chosen string, labels []string) string {
	if len(labels) == 0 || slices.Contains(labels, chosen) {
		return ""
	}
	return fmt.Sprintf("Labels for %s: %s.", flag, obs.Some(labels, len(labels)))
}

// coarsen returns at most [graphCells] points. Each is the highest of the points that it stands for.
func coarsen(points []*float64) []*float64 {
	cells := make([]*float64, min(len(points), graphCells))
	for i, p := range points {
		cell := &cells[i*len(cells)/len(points)]
		if *cell == nil || (p != nil && *p > **cell) {
			*cell = p
		}
	}
	return cells
}

func coresText(millicores float64) string { return fmt.Sprintf("%.1f", millicores/1000) }

func gibibytesText(bytes float64) string { return fmt.Sprintf("%.1fGi", bytes/(1<<30)) }

func amountCell(v *float64, format func(float64) string) string {
	if v == nil {
		return "-"
	}
	return format(*v)
}

// shareCell formats an amount with its share of a whole.
func shareCell(v, whole *float64, format func(float64) string) string {
	if v == nil || whole == nil {
		return amountCell(v, format)
	}
	return fmt.Sprintf("%s %.0f%%", format(*v), 100**v/max(1, *whole))
}

// plainAmount formats an amount for CSV. It returns "" for an unknown value.
func plainAmount(v *float64) string {
	if v == nil {
		return ""
	}
	return strconv.FormatFloat(*v, 'f', -1, 64)
}
