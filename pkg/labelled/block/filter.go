package block

import (
	"cmp"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
)

// A Key identifies a series. The zero Key precedes all others.
type Key struct {
	Metric string
	Labels labels.Labels // with the metric's name
}

// Compare orders keys by metric, and then by labels.
func (k Key) Compare(other Key) int {
	if k.Metric != other.Metric {
		return cmp.Compare(k.Metric, other.Metric)
	}
	return labels.Compare(k.Labels, other.Labels)
}

// A Filter selects series.
type Filter struct {
	Matchers []*labels.Matcher
	// From and Until limit the keys to [From, Until). Until is nil if there is no upper limit. The caller of
	// Select may lower it while it receives a series.
	From  Key
	Until *Key
	// Skip, if not nil, omits further series. It must not retain the list.
	Skip func(labelled.Source, []labels.Label) bool
}

func (f *Filter) matchesMetric(name string) bool {
	for _, m := range f.Matchers {
		if m.Name == metricLabel && !m.Matches(name) {
			return false
		}
	}
	return name >= f.From.Metric && (f.Until == nil || name <= f.Until.Metric)
}

// matches checks the labels other than the metric's name. get returns the value of a label.
func (f *Filter) matches(get func(name string) string) bool {
	for _, m := range f.Matchers {
		if m.Name != metricLabel && !m.Matches(get(m.Name)) {
			return false
		}
	}
	return true
}

// spans reports whether a key lies within the limits.
func (f *Filter) spans(k Key) bool { return k.Compare(f.From) >= 0 && !f.endsBefore(k) }

// endsBefore reports whether a key lies beyond the upper limit.
func (f *Filter) endsBefore(k Key) bool { return f.Until != nil && k.Compare(*f.Until) >= 0 }
