package kubectl

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1/client"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
)

// physical excludes the devices that pass their I/O on to others, so that nothing counts twice.
const physical = `device!~"(/dev/)?(dm-|md|loop).*"`

// whereAndWhen matches the start of a warning about a source. If there is no data at all, only the
// reason after it matters.
var whereAndWhen = regexp.MustCompile(`^the result lacks series of source \w+ on .+? between \S+ and \S+: `)

// joinWarnings returns the warnings of a response as one text, which begins with those about a source.
func joinWarnings(warnings []string) string {
	var ofSources, others []string
	for _, w := range warnings {
		w = strings.TrimPrefix(w, "PromQL warning: ")
		if whereAndWhen.MatchString(w) {
			ofSources = append(ofSources, w)
		} else {
			others = append(others, w)
		}
	}
	return strings.Join(slices.Concat(ofSources, others), "; ")
}

// collected holds the throttling, the disk I/O or the dropped packets of a report. Their sources are optional, so a
// failure only adds a remark.
type collected struct {
	// Activity is by the name of a pod's container, or of a node's disk or network interface.
	Activity map[string]*activity `json:"activity,omitempty"`
	// ActivityNote explains what Activity lacks.
	ActivityNote string `json:"activityNote,omitempty"`
}

// An activity summarizes a container, a disk or a network interface over a period. A nil field is unknown.
type activity struct {
	// Throttled is the share of the CPU periods in which a container reached its limit.
	Throttled *float64 `json:"throttled,omitempty"`
	// Read and Written are in bytes.
	Read    *float64 `json:"read,omitempty"`
	Written *float64 `json:"written,omitempty"`
	// Busy is the share of the time in which a disk had requests in progress.
	Busy *float64 `json:"busy,omitempty"`
	// ReadLatency and WriteLatency are the mean durations of a disk's requests, in seconds.
	ReadLatency  *float64 `json:"readLatency,omitempty"`
	WriteLatency *float64 `json:"writeLatency,omitempty"`
	// DroppedIn and DroppedOut count the packets that a network interface has dropped.
	DroppedIn  *float64 `json:"droppedIn,omitempty"`
	DroppedOut *float64 `json:"droppedOut,omitempty"`
}

// A measure is a PromQL query for one field of activities.
type measure struct {
	query string
	set   func(a *activity, value *float64)
}

// readContainers reads those of a pod. node may be empty.
func (d *collected) readContainers(ctx context.Context, c *client.Client, namespace, pod, node string, p period) {
	matchers := fmt.Sprintf(`namespace=%q, pod=%q, container!=""`, namespace, pod)
	if node != "" {
		matchers += fmt.Sprintf(", node=%q", node)
	}
	increase := func(metric, more string) string {
		return fmt.Sprintf(`sum by (container) (increase(%s{%s%s}[%s]))`, metric, matchers, more, seconds(p.since))
	}
	d.read(ctx, c, p.end, "container", "CPU throttling or disk I/O", []measure{
		{increase("container_cpu_cfs_throttled_periods_total", "") + " / " + increase("container_cpu_cfs_periods_total", ""), func(a *activity, v *float64) { a.Throttled = v }},
		{increase("container_fs_reads_bytes_total", ", "+physical), func(a *activity, v *float64) { a.Read = v }},
		{increase("container_fs_writes_bytes_total", ", "+physical), func(a *activity, v *float64) { a.Written = v }},
	})
}

func (d *collected) readDisks(ctx context.Context, c *client.Client, node string, p period) {
	of := func(function, metric string) string {
		return fmt.Sprintf(`sum by (device) (%s(%s{node=%q, %s}[%s]))`, function, metric, node, physical, seconds(p.since))
	}
	mean := func(seconds, requests string) string {
		return of("increase", seconds) + " / " + of("increase", requests)
	}
	d.read(ctx, c, p.end, "device", "disk I/O", []measure{
		{of("increase", "node_disk_read_bytes_total"), func(a *activity, v *float64) { a.Read = v }},
		{of("increase", "node_disk_written_bytes_total"), func(a *activity, v *float64) { a.Written = v }},
		{of("rate", "node_disk_io_time_seconds_total"), func(a *activity, v *float64) { a.Busy = v }},
		{mean("node_disk_read_time_seconds_total", "node_disk_reads_completed_total"), func(a *activity, v *float64) { a.ReadLatency = v }},
		{mean("node_disk_write_time_seconds_total", "node_disk_writes_completed_total"), func(a *activity, v *float64) { a.WriteLatency = v }},
	})
	d.noteIfEmpty("No data on disk I/O in this period from the source proc.")
}

// readInterfaces reads the packets that a node's network interfaces have dropped.
func (d *collected) readInterfaces(ctx context.Context, c *client.Client, node string, p period) {
	increase := func(metric string) string {
		return fmt.Sprintf(`sum by (device) (increase(%s{node=%q, device!="lo"}[%s]))`, metric, node, seconds(p.since))
	}
	d.read(ctx, c, p.end, "device", "dropped packets", []measure{
		{increase("node_network_receive_drop_total"), func(a *activity, v *float64) { a.DroppedIn = v }},
		{increase("node_network_transmit_drop_total"), func(a *activity, v *float64) { a.DroppedOut = v }},
	})
	d.noteIfEmpty("No data on dropped packets in this period from the source host.")
}

// read runs queries whose series are named by a label. subject is for the note.
func (d *collected) read(ctx context.Context, c *client.Client, at time.Time, label, subject string, measures []measure) {
	d.Activity = map[string]*activity{}
	var lacks string
	for _, m := range measures {
		result, warnings, err := c.Query(ctx, m.query, at)
		if err != nil {
			lacks = cmp.Or(lacks, err.Error())
			break
		}
		lacks = cmp.Or(lacks, joinWarnings(warnings))
		for _, s := range result {
			if name := s.Labels[label]; !math.IsNaN(s.Value) && !math.IsInf(s.Value, 0) {
				d.Activity[name] = cmp.Or(d.Activity[name], new(activity))
				m.set(d.Activity[name], &s.Value)
			}
		}
	}
	switch {
	case lacks != "" && len(d.Activity) > 0:
		d.ActivityNote = fmt.Sprintf("Some data on %s is missing: %s.", subject, lacks)
	case lacks != "":
		d.ActivityNote = fmt.Sprintf("No data on %s: %s.", subject, whereAndWhen.ReplaceAllString(lacks, ""))
	}
}

// noteIfEmpty sets the note if there is neither data nor a known reason for that.
func (d *collected) noteIfEmpty(note string) {
	if len(d.Activity) == 0 && d.ActivityNote == "" {
		d.ActivityNote = note
	}
}

// collectedTable returns the activities, without the columns that none of them has.
func (d *collected) collectedTable(title, since string) table {
	t := table{columns: []column{
		{title: title}, {title: "CPU THROTTLED, " + since, rank: never}, {title: "DISK READ, " + since, rank: never}, {title: "WRITTEN", rank: never}, {title: "BUSY", rank: never},
		{title: "READ LATENCY", rank: never}, {title: "WRITE LATENCY", rank: never}, {title: "PACKETS DROPPED IN, " + since, rank: never}, {title: "OUT", rank: never},
	}}
	share := func(v float64) string { return fmt.Sprintf("%.0f%%", 100*v) }
	size := func(v float64) string { return obs.Bytes(int64(v)) }
	latency := func(v float64) string { return fmt.Sprintf("%.1fms", 1000*v) }
	whole := func(v float64) string { return fmt.Sprintf("%.0f", v) }
	for _, name := range slices.Sorted(maps.Keys(d.Activity)) {
		a, row := d.Activity[name], []string{name}
		add := func(v *float64, format func(float64) string) {
			cell := "-"
			if v != nil {
				cell, t.columns[len(row)].rank = format(*v), 0
			}
			row = append(row, cell)
		}
		add(a.Throttled, share)
		add(a.Read, size)
		add(a.Written, size)
		add(a.Busy, share)
		add(a.ReadLatency, latency)
		add(a.WriteLatency, latency)
		add(a.DroppedIn, whole)
		add(a.DroppedOut, whole)
		t.rows = append(t.rows, row)
	}
	return t
}

func (d *collected) collectedNotes() []string {
	if d.ActivityNote == "" {
		return nil
	}
	return []string{d.ActivityNote}
}
