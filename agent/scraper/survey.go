package scraper

import (
	"bytes"
	"strings"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/agent/textformat"
	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// A survey describes the rest of a response, from the first line that could not be added to the cache. It keeps no series.
// Its size decides which target gives way, and its names are the catalog of a target that is refused.
type survey struct {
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

func newSurvey(c *cache, l *labeler) *survey {
	return &survey{cache: c, renames: l.mayRename(), uncached: usage{text: c.unchargedText}, text: newTextSketch(), metrics: metricSet{}}
}

// isHopeless reports whether the scrape will be refused, whatever follows.
func (s *survey) isHopeless() bool { return s.refusal != nil || s.cache.account.neverFits(s.uncached) }

// skip reports whether a line need not be relabelled, given its text before the value. It then counts the line.
func (s *survey) skip(text []byte) bool {
	if !s.isHopeless() {
		return false
	}
	name, _, _ := bytes.Cut(text, []byte("{"))
	m := s.metrics[string(name)]
	if m == nil || s.renames {
		return s.partial
	}
	m.series++
	return true
}

// add adds a series, which the target has exposed under some name.
func (s *survey) add(series labels.Labels, exposedName string, of *textformat.Family) {
	textBytes := s.addName(series.Get(model.NameLabel), exposedName, of)
	if s.isHopeless() {
		return
	}
	series.Range(func(l labels.Label) {
		textBytes += s.addText(l.Name) + s.addText(l.Value)
	})
	s.uncached = s.uncached.plus(usage{series: 1, labelBytes: labelBytes(series), text: textBytes})
}

// addText returns what a name or a value adds to the text of the target.
func (s *survey) addText(text string) int {
	if s.cache.text.Has(text) {
		return 0
	}
	return s.text.add(text)
}

// refuse adds a line that exceeds a limit.
func (s *survey) refuse(why error, exposedName string, of *textformat.Family) {
	if s.refusal == nil {
		s.refusal = why
	}
	if s.renames {
		s.partial = true
		return
	}
	s.addName(exposedName, exposedName, of)
}

// addName counts a series of a metric, and returns what the metric's help adds to the text of the target.
func (s *survey) addName(name, exposedName string, of *textformat.Family) (textBytes int) {
	if m := s.metrics[name]; m != nil {
		m.series++
		return 0
	}
	if s.partial {
		return 0
	}
	m := &metric{Metric: describe(strings.Clone(name), exposedName, of), series: 1}
	size := metricBytes(m.Metric)
	if s.nameBytes+size > maxTargetNames || !s.cache.account.budget.reserveNames(size) {
		s.partial = true
		return 0
	}
	s.nameBytes += size
	s.metrics[m.Name] = m
	if s.cache.metrics[name] != nil {
		return 0
	}
	return m.textBytes()
}

// close returns the memory of the names to the budget.
func (s *survey) close() {
	s.cache.account.budget.releaseNames(s.nameBytes)
	s.nameBytes = 0
}
