package kubectl

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/rollcall-metrics/rollcall/aggregator/scrape/monitor"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

const (
	// targetsPerMonitor is the number of a monitor's targets that the list shows, unless it is wide. Replicas usually
	// fail for the same reason.
	targetsPerMonitor = 5
	// largestMetrics is the number of metrics that a table shows, unless it is wide.
	largestMetrics = 10
)

const aboutProbes = "For a Probe, up and down describe the prober. The metric probe_success has the result for each site."

func (r *targetReport) tables() []table {
	return []table{r.monitorTable(), r.targetTable(), r.metricTable()}
}

// sentences joins texts of the API, which are phrases.
func sentences(texts ...string) string {
	var all []string
	for _, text := range texts {
		if text != "" {
			all = append(all, sentence(text))
		}
	}
	return strings.Join(all, " ")
}

func (r *targetReport) monitorTable() table {
	hasUnknown := slices.ContainsFunc(r.Monitors, func(p *scrapePool) bool { return p.Unknown > 0 })
	t := table{columns: []column{
		{title: "NAMESPACE"}, {title: "MONITOR"}, {title: "UP"}, {title: "DOWN"},
		{title: "UNKNOWN", rank: onlyWide}, {title: "SERIES"}, {title: "NOTE", text: true},
	}}
	if hasUnknown {
		t.columns[4].rank = 1
	}
	for _, p := range r.Monitors {
		t.rows = append(t.rows, []string{
			cmp.Or(p.Namespace, "-"), p.label, strconv.Itoa(p.Up), strconv.Itoa(p.Down), strconv.Itoa(p.Unknown), strconv.Itoa(p.Series), p.note(),
		})
	}
	return t
}

// note explains why the monitor lacks targets, and how Rollcall departs from it.
func (p *scrapePool) note() string {
	var heading string
	switch {
	case len(p.Reasons) == 0:
	case p.Refused:
		heading = "Refused: "
	case p.Targets == 0:
		heading = "No targets: "
	default:
		heading = "Not scraped: "
	}
	notes := sentences(p.Notes...)
	if notes != "" {
		notes = " Note: " + notes
	}
	return strings.TrimSpace(heading + sentences(p.Reasons...) + notes)
}

// note explains why the target is not up, and which of its samples are not stored.
func (t *scrapeTarget) note() string {
	if t.Health == targets.HealthUnknown && t.Error == "" {
		return "The first scrape is still to come."
	}
	return sentences(append([]string{t.Error}, t.Notes...)...)
}

// shown returns the targets of a monitor that the table has, and the number of those that it omits for brevity.
func (r *targetReport) shown(p *scrapePool) (all []scrapeTarget, omitted int) {
	if r.detailed || r.wide {
		return p.Listed, 0
	}
	all = slices.DeleteFunc(slices.Clone(p.Listed), func(t scrapeTarget) bool { return t.Health == targets.HealthUp && len(t.Notes) == 0 })
	n := min(len(all), targetsPerMonitor)
	return all[:n], len(all) - n
}

func (r *targetReport) targetTable() table {
	detail := onlyWide
	if r.detailed {
		detail = 2
	}
	t := table{columns: []column{
		{title: "NAMESPACE", rank: when(r.namespace == "", 1)}, {title: "POD"}, {title: "MONITOR", rank: 4},
		{title: "STATE"}, {title: "SERIES", rank: detail}, {title: "SCRAPED", rank: detail}, {title: "TOOK", rank: detail},
		{title: "INTERVAL", rank: onlyWide}, {title: "NODE", rank: onlyWide}, {title: "URL", rank: onlyWide}, {title: "LABELS", rank: onlyWide},
		{title: "NOTE", text: true},
	}}
	for _, p := range r.Monitors {
		shown, _ := r.shown(p)
		for _, one := range shown {
			scraped, took := "-", "-"
			if !one.LastScrape.IsZero() {
				scraped = clock(one.LastScrape.Unix(), r.now)
				took = fmt.Sprintf("%.0fms", math.Ceil(1000*one.Seconds))
			}
			state := one.Health
			note := one.note()
			if p.Kind == monitor.Probe { // The row has the name of the site, but the agent scrapes the prober.
				state = "prober " + state
			}
			if !r.wide && (r.detailed || one.Health == targets.HealthDown) { // A URL is too long for a column.
				note = strings.TrimSuffix(one.URL+": "+note, ": ")
			}
			t.rows = append(t.rows, []string{
				one.Namespace, one.name(), p.label, state, strconv.Itoa(one.Series), scraped, took,
				one.Interval, cmp.Or(one.ScrapedBy, one.Node, "-"), one.URL, one.Labels.String(), note,
			})
			if one.Pod == "" {
				t.columns[1].title = "TARGET"
			}
		}
	}
	return t
}

// metricTable adds up the largest metrics of each monitor's targets.
func (r *targetReport) metricTable() table {
	type key struct {
		pool   *scrapePool
		metric string
	}
	series := map[key]int{}
	for _, p := range r.Monitors {
		for _, t := range p.Listed {
			for _, c := range t.Largest {
				series[key{p, c.Metric}] += c.Series
			}
		}
	}
	largest := slices.SortedFunc(maps.Keys(series), func(a, b key) int {
		return cmp.Or(series[b]-series[a], cmp.Compare(a.metric, b.metric), cmp.Compare(a.pool.Name, b.pool.Name))
	})
	if !r.wide {
		largest = largest[:min(len(largest), largestMetrics)]
	}
	t := table{columns: []column{
		{title: "METRIC"}, {title: "SERIES"}, {title: "NAMESPACE", rank: 2}, {title: "MONITOR"},
	}}
	for _, k := range largest {
		t.rows = append(t.rows, []string{k.metric, strconv.Itoa(series[k]), cmp.Or(k.pool.Namespace, "-"), k.pool.label})
	}
	return t
}

func (r *targetReport) remarks() (lines []string) {
	if !r.Enabled {
		return []string{scrapingOff}
	}
	if len(r.Monitors) == 0 {
		lines = append(lines, "There is no monitor in "+scope(r.namespace)+".")
	}
	omitted := 0
	for _, p := range r.Monitors {
		_, n := r.shown(p)
		omitted += n
	}
	if omitted > 0 && r.tabular {
		lines = append(lines, fmt.Sprintf("Not listed: %s with a note. Name a monitor to see all its targets.", obs.Count(omitted, "further target")))
	}
	if r.tabular && slices.ContainsFunc(r.Monitors, (*scrapePool).probesSites) {
		lines = append(lines, aboutProbes)
	}
	for _, warning := range r.Warnings {
		lines = append(lines, "Warning: "+sentence(warning))
	}
	for _, text := range slices.Concat(r.Notes, r.LeftOut) {
		lines = append(lines, sentence(text))
	}
	return lines
}

func (p *scrapePool) probesSites() bool { return p.Kind == monitor.Probe && p.Targets > 0 }

// records has a row for each target, and for each monitor without one.
func (r *targetReport) records() [][]string {
	rows := [][]string{{"scrape_pool", "monitor_note", "namespace", "pod", "node", "url", "state", "series", "scraped", "seconds", "note"}}
	for _, p := range r.Monitors {
		if len(p.Listed) == 0 {
			rows = append(rows, []string{p.Name, p.note(), p.Namespace, "", "", "", "", "", "", "", ""})
		}
		for _, t := range p.Listed {
			var scraped, seconds string
			if !t.LastScrape.IsZero() {
				scraped = unix(t.LastScrape.Unix())
				seconds = strconv.FormatFloat(t.Seconds, 'f', -1, 64)
			}
			rows = append(rows, []string{p.Name, p.note(), t.Namespace, t.Pod, t.Node, t.URL, t.Health, strconv.Itoa(t.Series), scraped, seconds, t.note()})
		}
	}
	return rows
}
