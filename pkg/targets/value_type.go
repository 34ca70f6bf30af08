package targets

import "strings"

// A ValueType describes how the samples of a metric change.
type ValueType uint8

const (
	// Untyped means that the type is not declared.
	Untyped ValueType = iota
	// Gauge is the type of a metric whose last sample is its value.
	Gauge
	// Counter is the type of a cumulative metric. That includes the count, the sum and the buckets of a histogram or a summary.
	Counter
)

// ValueType returns the type that is declared for the series with the metric's name.
func (m Metric) ValueType() ValueType {
	var suffix string
	if m.Family != "" {
		suffix = strings.TrimPrefix(m.Name, m.Family)
	}
	switch m.Type + suffix {
	case "counter", "counter_total", "histogram_count", "histogram_sum", "histogram_bucket", "summary_count", "summary_sum":
		return Counter
	case "gauge", "summary", "gaugehistogram_gcount", "gaugehistogram_gsum", "gaugehistogram_bucket":
		return Gauge
	}
	return Untyped // For example, NAME_total may follow the gauge NAME without a line TYPE of its own.
}
