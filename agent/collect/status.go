package collect

import (
	"fmt"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
)

type metrics struct {
	success, duration, series, dropped *prometheus.GaugeVec
}

func newMetrics(reg prometheus.Registerer) *metrics {
	m := &metrics{
		success: prometheus.NewGaugeVec(prometheus.GaugeOpts{
			Name: "rollcall_source_success", Help: "1 if the last reading of a source succeeded, else 0.",
		}, []string{"source"}),
		duration: prometheus.NewGaugeVec(prometheus.GaugeOpts{
			Name: "rollcall_source_duration_seconds", Help: "Duration of the last reading of a source.",
		}, []string{"source"}),
		series: prometheus.NewGaugeVec(prometheus.GaugeOpts{
			Name: "rollcall_source_series", Help: "Series that were kept from the last reading of a source.",
		}, []string{"source"}),
		dropped: prometheus.NewGaugeVec(prometheus.GaugeOpts{
			Name: "rollcall_source_dropped_metrics", Help: "Metrics that were dropped from the last reading of a source, because of --max-series.",
		}, []string{"source"}),
	}
	reg.MustRegister(m.success, m.duration, m.series, m.dropped)
	return m
}

func (m *metrics) observe(b labelled.Batch, took time.Duration) {
	source, success := string(b.Source), 0.0
	if b.Err == nil {
		success = 1
	}
	m.success.WithLabelValues(source).Set(success)
	m.duration.WithLabelValues(source).Set(took.Seconds())
	m.series.WithLabelValues(source).Set(float64(len(b.Samples)))
	m.dropped.WithLabelValues(source).Set(float64(len(b.Dropped)))
}

// A status describes the last reading of a source.
type status struct {
	Source     labelled.Source `json:"source"`
	IntervalMs int64           `json:"intervalMs"`
	ReadAt     time.Time       `json:"readAt,omitzero"`
	TookMs     float64         `json:"tookMs"`
	Series     int             `json:"series"`
	Error      string          `json:"error,omitempty"`
	Omitted    []string        `json:"omitted,omitempty"`
	Dropped    []string        `json:"dropped,omitempty"`
}

type page struct {
	obs.Problems `json:"problems"`
	MaxSeries    int      `json:"maxSeries"`
	Sources      []status `json:"sources"`
}

// Page returns the debug page /debug/sources. It never waits for a source.
func (c *Collector) Page() obs.Page {
	return obs.Page{Name: "sources", Title: "The last reading of each source of labelled series", Data: c.page}
}

func (c *Collector) page() any {
	p := page{Problems: obs.Problems{}, MaxSeries: c.cfg.MaxSeries, Sources: []status{}}
	for _, r := range c.readers {
		s := r.status.Load()
		p.Sources = append(p.Sources, *s)
		if s.Error != "" {
			p.Problems = append(p.Problems, fmt.Sprintf("The source %s cannot be read: %s.", s.Source, s.Error))
		}
		for _, why := range s.Omitted {
			p.Problems = append(p.Problems, fmt.Sprintf("A part of the source %s is missing: %s.", s.Source, why))
		}
		if n := len(s.Dropped); n > 0 {
			p.Problems = append(p.Problems, fmt.Sprintf("The source %s exceeds its budget, so it lacks %s. Raise --max-series.",
				s.Source, obs.Some(s.Dropped, n)))
		}
	}
	return p
}
