package scraper

import (
	"maps"
	"math"
	"slices"
	"strings"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/model/value"

	"github.com/rollcall-metrics/rollcall/agent/textformat"
	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/block"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

const (
	// maxConfinedSpareLines is the share of a confined target in [maxSpareLines], in bytes.
	maxConfinedSpareLines = 64 << 10
)

// A cache holds the series of a target's last successful scrape, and those of the current one. It finds them by the text
// of their lines, because relabelling takes most of the time of a scrape.
type cache struct {
	account *account
	scrape  uint32 // the number of the current request

	lines  textformat.Lines[line]
	series map[labels.Labels]*series
	// ordered has the series in the order of their creation. The store finds them fastest if that never changes.
	ordered []*series
	metrics metricSet
	text    block.Text
	// unchargedText is the part of text that belongs to a series without room, in bytes.
	unchargedText int
	// spareBytes is the memory of the lines that are not charged to the account.
	spareBytes int
	// pruned has the series that the current scrape has removed, and that need a stale marker.
	pruned []labels.Labels
	// metricsChanged is set whenever a metric is added or removed.
	metricsChanged bool
	// hasRenamed is set if a line has had that verdict with the current settings.
	hasRenamed bool
}

// A line is the result of relabelling the text before a sample's value.
type line struct {
	series *series // nil if the line is dropped
	spare  bool    // it counts towards spareBytes
}

type series struct {
	labels labels.Labels
	metric *metric
	// t and v are the latest sample, and seen is its scrape. t is in Unix milliseconds.
	t    int64
	v    float64
	seen uint32
	// timed is set if the target has set t.
	timed bool
	// stored is set once a sample is in the store. open is set while the series needs a stale marker when it ends.
	stored, open bool
	// hasLine is set while the cache has a line of the series that is not spare.
	hasLine bool
}

func newCache(a *account) *cache {
	return &cache{account: a, series: map[labels.Labels]*series{}, metrics: metricSet{}}
}

// addSeries adds a new series, which the target has exposed under some name. It returns nil if the budget has no room.
func (c *cache) addSeries(l labels.Labels, exposedName string, of *textformat.Family) *series {
	name := l.Get(model.NameLabel)
	m := c.metrics[name]
	before := c.text.Bytes
	c.text.Add(l)
	more := usage{series: 1, labelBytes: labelBytes(l), text: c.text.Bytes - before}
	if m == nil {
		m = &metric{Metric: describe(strings.Clone(name), exposedName, of)}
		more.text += m.textBytes()
	}
	if !c.account.grow(more) {
		c.unchargedText = c.text.Bytes - before
		return nil
	}
	c.metricsChanged = c.metricsChanged || m.series == 0
	s := &series{labels: l, metric: m}
	c.series[l], c.metrics[m.Name] = s, m
	c.ordered = append(c.ordered, s)
	m.series++
	return s
}

// describe returns the description of a metric that was exposed under some name, after the comments of a family.
func describe(name, exposedName string, of *textformat.Family) targets.Metric {
	suffix, ok := strings.CutPrefix(exposedName, string(of.Name))
	if !ok || !slices.Contains([]string{"", "_bucket", "_count", "_created", "_gcount", "_gsum", "_info", "_sum", "_total"}, suffix) {
		return targets.Metric{Name: name}
	}
	m := targets.Metric{Name: name, Type: string(of.Type), Help: strings.ToValidUTF8(string(of.Help), "")}
	if family, ok := strings.CutSuffix(name, suffix); ok && suffix != "" {
		m.Family = family
	}
	return m
}

// addLine caches a line if there is room. The budget of a series includes one line that is no longer than its labels.
func (c *cache) addLine(l *textformat.NewLine[line], s *series) {
	if s != nil && !s.hasLine && len(l.Text) <= int(s.labels.ByteSize()) {
		s.hasLine = true
		l.Remember(line{series: s})
		return
	}
	size := len(l.Text) + textformat.LineOverhead
	confinedIsFull := c.account.namespace.confined && c.spareBytes+size > maxConfinedSpareLines
	if confinedIsFull || c.account.budget.spareLines.Load()+int64(size) > maxSpareLines {
		return
	}
	c.addSpare(size)
	l.Remember(line{series: s, spare: true})
}

// releaseLine returns the room of a line that is no longer cached.
func (c *cache) releaseLine(text string, l line) {
	if l.spare {
		c.addSpare(-len(text) - textformat.LineOverhead)
	} else {
		l.series.hasLine = false
	}
}

func (c *cache) addSpare(bytes int) {
	c.spareBytes += bytes
	c.account.budget.spareLines.Add(int64(bytes))
}

// forgetLines makes the next scrape relabel all lines.
func (c *cache) forgetLines() {
	c.hasRenamed = false
	c.lines.ForgetFunc(func(line) bool { return true }, c.releaseLine)
}

// prune removes the series and the lines that a complete response has lacked.
func (c *cache) prune() {
	missing := false
	for _, s := range c.ordered {
		if s.seen == c.scrape {
			continue
		}
		missing = true
		if s.open {
			c.pruned = append(c.pruned, s.labels)
		}
	}
	if missing {
		c.removeSeries(func(s *series) bool { return s.seen != c.scrape }, true)
	}
	c.lines.ForgetMissing(c.releaseLine)
}

// commit ends a successful scrape after [cache.prune]. It appends its samples, and a stale marker at the time t for each
// series that it lacked. A series whose target sets its times gets a marker only if endsTimed is set.
func (c *cache) commit(samples []labelled.Sample, t int64, endsTimed bool) []labelled.Sample {
	for _, s := range c.ordered {
		samples = append(samples, labelled.Sample{Labels: s.labels, T: s.t, V: s.v})
		s.stored = true
		s.open = !s.timed || endsTimed
	}
	return c.appendPruned(samples, t)
}

// abort ends a scrape that has failed. It appends a stale marker at the time t for each series. The stored ones stay
// in the cache, and a target keeps its share of the budget while it is down.
func (c *cache) abort(samples []labelled.Sample, t int64) []labelled.Sample {
	for _, s := range c.ordered {
		samples = s.appendEnd(samples, t)
	}
	c.removeUnstored()
	return c.appendPruned(samples, t)
}

// appendPruned appends a stale marker at the time t for each pruned series, unless a second request has returned it.
func (c *cache) appendPruned(samples []labelled.Sample, t int64) []labelled.Sample {
	for _, l := range c.pruned {
		if c.series[l] == nil {
			samples = append(samples, staleMarker(l, t))
		}
	}
	c.pruned = nil
	return samples
}

// removeUnstored removes the series that the current scrape has added.
func (c *cache) removeUnstored() {
	c.removeSeries(func(s *series) bool { return !s.stored }, false)
	c.lines.ForgetFunc(func(l line) bool { return l.series != nil && !l.series.stored }, c.releaseLine)
}

// open returns the series that need a stale marker when they end.
func (c *cache) open() []labels.Labels {
	all := make([]labels.Labels, 0, len(c.series)+len(targets.ScrapeMetrics()))
	for _, s := range c.ordered {
		if s.open {
			all = append(all, s.labels)
		}
	}
	return all
}

// release empties the cache after [cache.abort].
func (c *cache) release() {
	c.account.release()
	c.addSpare(-c.spareBytes)
	*c = *newCache(c.account)
	c.metricsChanged = true
}

// appendEnd appends a stale marker at the time t, if the series needs one.
func (s *series) appendEnd(samples []labelled.Sample, t int64) []labelled.Sample {
	if !s.open {
		return samples
	}
	s.open = false
	return append(samples, staleMarker(s.labels, t))
}

func staleMarker(series labels.Labels, t int64) labelled.Sample {
	return labelled.Sample{Labels: series, T: t, V: math.Float64frombits(value.StaleNaN)}
}

// removeSeries removes some series, and lowers the account to the others. See [account.shrinkTo] for stored.
func (c *cache) removeSeries(remove func(*series) bool, stored bool) {
	rest, before := usage{}, len(c.series)
	c.text = block.Text{}
	c.unchargedText = 0
	for _, s := range c.ordered {
		if remove(s) {
			delete(c.series, s.labels)
			s.metric.series--
			c.metricsChanged = c.metricsChanged || s.metric.series == 0
			continue
		}
		c.text.Add(s.labels)
		rest = rest.plus(usage{series: 1, labelBytes: labelBytes(s.labels)})
	}
	c.ordered = slices.DeleteFunc(c.ordered, remove)
	maps.DeleteFunc(c.metrics, func(_ string, m *metric) bool { return m.series == 0 })
	if len(c.series) < before/2 { // A map keeps the memory of deleted elements.
		c.series, c.metrics = maps.Collect(maps.All(c.series)), maps.Collect(maps.All(c.metrics))
		c.ordered = slices.Clone(c.ordered)
	}
	rest.text = c.text.Bytes
	for _, m := range c.metrics {
		rest.text += m.textBytes()
	}
	c.account.shrinkTo(rest, stored)
}
