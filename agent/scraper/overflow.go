package scraper

import (
	"bytes"
	"strings"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/agent/textformat"
	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// An overflow describes the rest of a response, from the first line that could not be added to the cache. It keeps no series.
// Its size decides which target gives way, and its names are the catalog of a target that is refused.
type overflow struct {
	cache *cache
	// renames is set if the name of a series may depend on its other labels.
	renames bool

	// uncached measures the series. It counts a series twice if two lines have it.
	uncached usage
	text     *textSketch
	// refusal is the [limitError] of the first line that is not acceptable, or nil.
	refusal error

	metrics metricSet
	// nameBytes is the part of [maxSpareNames] that the metrics take. partial is set if they lack a name.
	nameBytes int
	partial   bool
}

func newOverflow(c *cache, l *labeler) *overflow {
	return &overflow{cache: c, renames: l.mayRename(), uncached: usage{text: c.unchargedText}, text: newTextSketch(), metrics: metricSet{}}
}

// isHopeless reports whether the scrape will be refused, whatever follows.
func (o *overflow) isHopeless() bool {
	return o.refusal != nil || o.cache.account.neverFits(o.uncached)
}

// skip reports whether a line need not be relabelled, given its text before the value. It then counts the line.
func (o *overflow) skip(text []byte) bool {
	if !o.isHopeless() {
		return false
	}
	name, _, _ := bytes.Cut(text, []byte("{"))
	m := o.metrics[string(name)]
	if m == nil || o.renames {
		return o.partial
	}
	m.series++
	return true
}

// add adds a series, which the target has exposed under some name.
func (o *overflow) add(series labels.Labels, exposedName string, of *textformat.Family) {
	textBytes := o.addName(series.Get(model.NameLabel), exposedName, of)
	if o.isHopeless() {
		return
	}
	series.Range(func(l labels.Label) {
		textBytes += o.addText(l.Name) + o.addText(l.Value)
	})
	o.uncached = o.uncached.plus(usage{series: 1, labelBytes: labelBytes(series), text: textBytes})
}

// addText returns what a name or a value adds to the text of the target.
func (o *overflow) addText(text string) int {
	if o.cache.text.Has(text) {
		return 0
	}
	return o.text.add(text)
}

// refuse adds a line that exceeds a limit.
func (o *overflow) refuse(why error, exposedName string, of *textformat.Family) {
	if o.refusal == nil {
		o.refusal = why
	}
	if o.renames {
		o.partial = true
		return
	}
	o.addName(exposedName, exposedName, of)
}

// addName counts a series of a metric, and returns what the metric's help adds to the text of the target.
func (o *overflow) addName(name, exposedName string, of *textformat.Family) (textBytes int) {
	if m := o.metrics[name]; m != nil {
		m.series++
		return 0
	}
	if o.partial {
		return 0
	}
	m := &metric{Metric: describe(strings.Clone(name), exposedName, of), series: 1}
	size := metricBytes(m.Metric)
	if o.nameBytes+size > maxTargetNames || !o.cache.account.budget.reserveNames(size) {
		o.partial = true
		return 0
	}
	o.nameBytes += size
	o.metrics[m.Name] = m
	if o.cache.metrics[name] != nil {
		return 0
	}
	return m.textBytes()
}

// close returns the memory of the names to the budget.
func (o *overflow) close() {
	o.cache.account.budget.releaseNames(o.nameBytes)
	o.nameBytes = 0
}
