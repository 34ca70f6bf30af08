package eval

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

// maxSources limits the sources of an operation or a report. It leaves room for later versions.
const maxSources = 32

// whyLost is the reason for time in which a source was on, and of which no series were found.
const whyLost = "the source was on, but no agent that responded has its series; they were lost, or exceeded --max-series-disk"

// whyUnwritten is the reason for the time that [Report.unwritten] returns.
const whyUnwritten = "the node stopped scraping abruptly, as in a crash, so its last scrapes may be lost"

// whyUnsynced is the reason for the series that a power loss may have taken.
const whyUnsynced = "the node lost power, so its last readings may not have reached the disk"

// A Report describes the input from which a node computed its records. If the request reads no sources,
// only Watched is set.
type Report struct {
	// Period is the time that the report describes. It is a few minutes wider than the operations.
	Period      period.Period         `json:"period,omitzero"`
	Collections []labelled.Collection `json:"collections,omitempty"`
	// Sampled, Resolution and Copy are those of the [Node].
	Sampled    period.Set    `json:"sampled,omitempty"`
	Resolution time.Duration `json:"resolution,omitempty"`
	Copy       bool          `json:"copy,omitempty"`
	// Ended is set by the aggregator to [Request.Ended].
	Ended int64 `json:"-"`
	// Enabled is set by the aggregator. It has the time in which each source is known to have been on.
	Enabled map[labelled.Source]period.Set `json:"-"`
	// Unsynced is set by the aggregator. It is the time whose series a power loss may have taken.
	Unsynced period.Set `json:"-"`
	// Watched is the time that the change log covers, if the request has a join.
	Watched period.Set `json:"watched,omitempty"`
	// Origins has, by the index of an operation, a hash for each target whose series it has aggregated. It is set only if
	// the result is wrong when another node has the same series.
	Origins map[int][]uint64 `json:"origins,omitempty"`
	// Skipped has the indexes of the operations that did not run, because of [Operation.OnlyEnabled].
	Skipped []int `json:"skipped,omitempty"`
	// Deferred has the indexes of the operations that need another request; see [Request.Shared].
	Deferred []int `json:"deferred,omitempty"`
	// Slow has the deferred operations that only lacked time. They may share another request; see [Request.Repeated]. Agents up to
	// 9bb9f453 report none.
	Slow []int `json:"slow,omitempty"`
	// Scrapes is set if the node has applied [Operation.Checked].
	Scrapes *Scrapes `json:"scrapes,omitempty"`
}

// An Outcome describes how the nodes have run an operation.
type Outcome struct {
	Coverage coverage.Coverage
	// Holes lets a cache restore the coverage of some steps.
	Holes coverage.Holes
	// Disabled has the result of [Report.Disabled] for each node that has responded, unless it is empty.
	// It names nodes even if the caller may not see them, and so does Skipped.
	Disabled map[string]map[labelled.Source]period.Set
	// Skipped lists the nodes that returned nothing because of [Operation.OnlyEnabled], sorted by name.
	Skipped []string
	// Moved is set if two nodes may have the same origin. The caller must then compute their series from the points.
	Moved bool
	// SharedOrigins has those origins, sorted. It is nil if they are too many, and any series may then have moved.
	SharedOrigins []uint64
	// Coarse is set if any [Miss] is. The holes then cannot be narrowed.
	Coarse bool
}

// Bytes estimates the memory of the outcome.
func (o *Outcome) Bytes() int64 {
	const disabledBytes, skippedBytes = 448, 16 // for each node
	return o.Coverage.Bytes() + o.Holes.Bytes() + int64(len(o.Disabled)*disabledBytes+cap(o.Skipped)*skippedBytes)
}

// ParseReport decodes and validates a report from the network.
func ParseReport(b []byte) (r Report, _ error) {
	if err := r.decode(b); err != nil {
		return Report{}, fmt.Errorf("malformed report on its sources: %w", err)
	}
	valid := len(r.Collections) <= maxSources && r.Resolution >= 0 && r.Resolution <= maxInterval
	r.Sampled = period.Of(r.Sampled...)
	r.Watched = period.Of(r.Watched...)
	for i := range r.Collections {
		c := &r.Collections[i]
		valid = valid && c.Interval >= 0 && c.Interval <= maxInterval
		c.Enabled = period.Of(c.Enabled...)
		c.Stored = period.Of(c.Stored...)
		c.Final = period.Of(c.Final...)
		for metric, periods := range c.Dropped {
			c.Dropped[metric] = period.Of(periods...)
		}
	}
	if !valid || r.Scrapes != nil && !r.Scrapes.normalize() {
		return Report{}, errors.New("its report has too many sources or targets, or an interval out of range")
	}
	return r, nil
}

func (r *Report) setOrigins(operation int, hashes []uint64) {
	if len(hashes) == 0 {
		return
	}
	if r.Origins == nil {
		r.Origins = map[int][]uint64{}
	}
	r.Origins[operation] = hashes
}

func (r *Report) collection(source labelled.Source) labelled.Collection {
	return collectionOf(r.Collections, source)
}

// collectionOf returns the collection of a source, which is zero if there is none.
func collectionOf(all []labelled.Collection, source labelled.Source) labelled.Collection {
	if i := slices.IndexFunc(all, func(c labelled.Collection) bool { return c.Source == source }); i >= 0 {
		return all[i]
	}
	return labelled.Collection{}
}

// holes divides the time in p that a collection does not describe. uncopied is the end of a copy, whose
// series arrive later than its other samples. In disabled, the source was off. Neither includes a hole
// without samples.
//
// A hole as short as a restart of the agent, or as the wait for the next reading, is ignored. The exception
// is the end of a copy whose node has not departed: that node may return with the missing reading.
func (r *Report) holes(c *labelled.Collection, p period.Period) (disabled, uncopied period.Set) {
	for _, hole := range period.Of(r.Period).Subtract(c.Enabled) {
		sampled := r.Sampled.Within(hole).Seconds()
		short := len(c.Enabled) > 0 && sampled <= r.longestWait(c)
		endsCopy := len(c.Enabled) > 0 && r.Copy && hole.To == r.Period.To
		switch {
		case sampled == 0:
		case short && (!endsCopy || r.Ended != 0):
		case endsCopy && (short || sampled <= seconds(Reach(r.Resolution))):
			uncopied = append(uncopied, hole)
		default:
			disabled = append(disabled, hole)
		}
	}
	return disabled.Within(p), uncopied.Within(p)
}

// unwritten returns the time in which the node may have had scraped samples that it never wrote: the slot
// after each end of scraping that was not a clean stop. It omits what the operation does not depend on.
//
// A crash also loses a scrape that was running during the last write. Its samples are dated before that slot, so
// their time is not reported.
func (r *Report) unwritten(c *labelled.Collection, o *Operation) (all period.Set) {
	if c.Source != labelled.Scrape {
		return nil
	}
	start, _ := o.bounds()
	firstStep := (start + o.Lookback.Milliseconds()) / 1000
	// Enabled includes the pause of a restart, and Stored omits the time in which the targets were in doubt.
	for _, run := range slices.Concat(c.Enabled, c.Stored) {
		isLast := run.To == c.Enabled.Bounds().To
		lost := period.Period{From: run.To, To: run.To + seconds(labelled.ScrapeSlot)}
		switch {
		case run.To == r.Period.To: // The run continues after the report.
		case endsCleanly(c.Final, run.To):
		case isLast && r.Ended == 0 && time.Since(time.Unix(run.To, 0)) < Reach(r.Resolution): // The agent may still be running.
		case r.Ended != 0 && o.Window == 0 && firstStep > max(r.Ended, lost.To+seconds(r.Resolution)):
			// After the end of the node, a plain selector has none of its series, whatever their last samples were.
		default:
			all = all.Union(period.Set{lost})
		}
	}
	return all.Subtract(c.Stored).Within(o.Period())
}

// longestWait returns how long an agent may run before it reads a source, in seconds.
func (r *Report) longestWait(c *labelled.Collection) int64 {
	return seconds(c.Interval*3/2 + r.Resolution)
}

// lost returns the time in which a source was on, and which its collection lacks. It omits the wait for an
// agent's first reading. A real loss that is no longer than that wait is therefore not reported.
func (r *Report) lost(source labelled.Source, c *labelled.Collection) period.Set {
	wait := r.longestWait(c)
	if len(c.Enabled) == 0 { // The source's interval is unknown.
		wait = seconds(Reach(r.Resolution))
	}
	elapsed := period.Period{From: r.Period.From, To: min(r.Period.To, time.Now().Unix())}
	return slices.DeleteFunc(r.Enabled[source].Within(elapsed).Subtract(c.Enabled), func(p period.Period) bool {
		return p.To-p.From <= wait
	})
}

// Disabled returns the time of an operation in which each of its sources was not enabled. It omits the
// sources that were enabled whenever the node took samples.
func (r *Report) Disabled(o *Operation) (all map[labelled.Source]period.Set) {
	for _, source := range o.Sources {
		if disabled, _ := r.holes(new(r.collection(source)), o.Period()); len(disabled) > 0 {
			if all == nil {
				all = map[labelled.Source]period.Set{}
			}
			all[source] = disabled
		}
	}
	return all
}

// Complete reports whether all sources of an operation are stored throughout its period, apart from the
// wait for the next reading.
func (r *Report) Complete(o *Operation) bool {
	p := o.Period()
	return !slices.ContainsFunc(o.Sources, func(source labelled.Source) bool {
		c := r.collection(source)
		due := period.Period{From: p.From, To: min(p.To, time.Now().Add(-c.Interval*3/2).Unix())}
		due.From = min(due.From, due.To-1)
		return !c.Stored.Contains(period.Of(due))
	})
}

// IsStored reports whether all metrics of an operation's sources are stored throughout its period. Nothing is then
// uncollected or disabled.
func (r *Report) IsStored(o *Operation) bool {
	needed := period.Set{o.Period()}
	return !slices.ContainsFunc(o.Sources, func(source labelled.Source) bool {
		c := r.collection(source)
		return len(c.Dropped) > 0 || !c.Stored.Contains(needed) || !c.Enabled.Contains(needed)
	})
}

// Unstored returns the time of an operation in which any of its sources is not stored.
func (r *Report) Unstored(o *Operation) (all period.Set) {
	for _, source := range o.Sources {
		all = all.Union(period.Of(o.Period()).Subtract(r.collection(source).Stored))
	}
	return all
}

// Uncollected returns the periods within served for which an operation lacks series of a node, and the time of
// its unwritten scrapes. whyOff replaces the usual reason for a source that was not enabled, unless it is empty.
func (r *Report) Uncollected(o *Operation, node string, served period.Set, whyOff string) (all []coverage.Absence) {
	p := o.Period()
	served = served.Within(p)
	for _, source := range o.Sources {
		addAs := func(periods period.Set, a coverage.Absence) {
			a.Source, a.Node = string(source), node
			for _, q := range periods.Intersect(served) {
				a.From, a.To = q.From, q.To
				all = append(all, a)
			}
		}
		add := func(periods period.Set, why, detail string) { addAs(periods, coverage.Absence{Why: why, Err: detail}) }
		c := r.collection(source)
		disabled, uncopied := r.holes(&c, p)
		// Even a short pause between the collections of two agents may lose a scrape or a stale marker.
		if source == labelled.Scrape && len(c.Enabled) > 0 {
			add(period.Of(c.Enabled.Bounds()).Subtract(c.Enabled).Subtract(disabled), "the agent was not scraping, or its last series were not copied", "")
		}
		// The node may have scraped after its last sample, so this time need not be in served. What is both
		// enabled and served gets its reason below.
		for _, q := range r.unwritten(&c, o).Subtract(c.Enabled.Intersect(served)) {
			all = append(all, coverage.Absence{Source: string(source), Node: node, From: q.From, To: q.To, Why: whyUnwritten})
		}
		if len(c.Enabled) > 0 { // Such a hole may be as short as the wait for a reading.
			add(r.Unsynced.Subtract(c.Enabled), whyUnsynced, "")
			disabled = disabled.Subtract(r.Unsynced)
		}
		if len(disabled) > 0 {
			lost := r.lost(source, &c).Intersect(disabled)
			add(lost.Intersect(r.Sampled), cmp.Or(whyOff, whyLost), "")
			disabled = disabled.Subtract(lost)
		}
		switch {
		case o.Optional || len(disabled) == 0:
		case whyOff != "":
			add(disabled.Intersect(r.Sampled), whyOff, "")
		case len(c.Enabled) == 0 && r.Sampled.Seconds() <= seconds(Reach(r.Resolution)): // The store has no record before the first reading.
			why := "the source was off, or the new agent had not read it yet; if that lasts, " + remedy(source)
			addAs(disabled.Intersect(r.Sampled), coverage.Absence{Why: why, Off: true, MayBeUnread: true})
		default: // Only the blocks of the same run record that a source was on, and all may have been evicted.
			why := "the source was off, or its series exceeded --max-series-disk or were lost; if it is off, " + remedy(source)
			addAs(disabled.Intersect(r.Sampled), coverage.Absence{Why: why, Off: true})
		}
		add(uncopied.Intersect(r.Sampled), "the copy of the node's series ends earlier", "")
		add(c.Enabled.Subtract(c.Stored), "the agent could not read or store the source", c.Why)
		for _, metric := range slices.Sorted(maps.Keys(c.Dropped)) {
			if labelled.FamilyOf(metric) != nil && o.Matchers.Match(model.NameLabel, metric) {
				add(c.Dropped[metric], metric+whyDropped, "")
			}
		}
	}
	return all
}

// Off returns an absence for each part of off in which the node has not read the source. off is time without
// samples in which the register records the source as disabled. [Report.Uncollected] reports a disabled source
// only for time with samples.
func (r *Report) Off(source labelled.Source, node string, off period.Set) (all []coverage.Absence) {
	for _, p := range off.Subtract(r.collection(source).Enabled) {
		all = append(all, coverage.Absence{Source: string(source), Node: node, From: p.From, To: p.To, Off: true, Why: "the source was off; " + remedy(source)})
	}
	return all
}

// whyDropped is the rest of a sentence about a metric in [labelled.Collection.Dropped].
const whyDropped = " could not be read, or exceeded the agent's budget; see the agent's log and --max-series"

// remedy returns how to turn on a source.
func remedy(source labelled.Source) string {
	switch source {
	case labelled.Host:
		return "set the Helm value sources.host"
	case labelled.Scrape:
		return "set the Helm value scrape.enabled"
	case labelled.Cadvisor, labelled.Kubelet:
		return "set the Helm value sources.kubeletMetrics"
	}
	return "start the agents with --sources=" + string(source)
}
