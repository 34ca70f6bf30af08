package series

import (
	"fmt"
	"math"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/rollcall-metrics/rollcall/agent/filestore"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
)

type metrics struct{ failed, lost, invalid prometheus.Counter }

func newMetrics(s *Store, reg prometheus.Registerer) metrics {
	counter := func(name, help string) prometheus.Counter {
		return prometheus.NewCounter(prometheus.CounterOpts{Name: name, Help: help})
	}
	m := metrics{
		failed:  counter("rollcall_series_write_failures_total", "Failed attempts to write labelled series to disk. The series stay in memory for the next attempt."),
		lost:    counter("rollcall_series_lost_blocks_total", "Blocks of labelled series that were dropped from memory before they could be written."),
		invalid: counter("rollcall_series_invalid_blocks_total", "Reads of a block of labelled series that has an unknown format or is damaged."),
	}
	reg.MustRegister(m.failed, m.lost, m.invalid, prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "rollcall_series_bytes", Help: "Size of the node's labelled series on disk.",
	}, func() float64 {
		bytes, _ := s.cfg.Own.Series(s.cfg.Node)
		return float64(bytes)
	}))
	return m
}

// Page returns the debug page /debug/series. It never waits for the disk.
func (s *Store) Page() obs.Page {
	return obs.Page{Name: "series", Title: "The storage of labelled series", Data: func() any { return s.Status() }}
}

// A Status describes the storage of the own node's series.
type Status struct {
	obs.Problems `json:"problems"`
	BudgetBytes  int64 `json:"budgetBytes"`
	UsedBytes    int64 `json:"usedBytes"`
	// OpenSeries counts the series of the open block. WaitingBytes is the size of the closed blocks in memory.
	OpenSeries   int           `json:"openSeries"`
	WaitingBytes int           `json:"waitingBytes"`
	Blocks       []BlockStatus `json:"blocks"`
}

// A BlockStatus describes a block.
type BlockStatus struct {
	From     time.Time `json:"from"`
	To       time.Time `json:"to"`
	InMemory bool      `json:"inMemory,omitempty"`
	Restored bool      `json:"restored,omitempty"`
}

// Status returns the store's status. It never waits for the disk.
func (s *Store) Status() Status {
	used, evictedBefore := s.cfg.Own.Series(s.cfg.Node)
	st := Status{Problems: obs.Problems{}, BudgetBytes: s.cfg.Own.Budget(), UsedBytes: used, Blocks: []BlockStatus{}}
	for _, at := range (&reader{store: s, node: s.cfg.Node}).blocks(period.Period{To: math.MaxInt64}) {
		st.Blocks = append(st.Blocks, BlockStatus{
			From: time.Unix(at.id.From, 0).UTC(), To: time.Unix(at.id.To, 0).UTC(), InMemory: at.files == nil, Restored: at.files == s.cfg.Copies,
		})
	}
	if evictedBefore > time.Now().Add(-s.cfg.Retention).Unix() {
		st.Problems = append(st.Problems, "The oldest series were deleted for lack of room. Raise --max-series-disk.")
	}
	s.mu.RLock()
	defer s.mu.RUnlock()
	st.WaitingBytes = s.waitingBytes()
	if s.open != nil {
		st.OpenSeries = s.open.Len()
	}
	if s.failure != nil {
		st.Problems = append(st.Problems, fmt.Sprintf("New series stay in memory, because this agent cannot %v. Check the volume of --data-dir.", s.failure))
	} else if len(s.waiting) > 1 {
		st.Problems = append(st.Problems, "New series stay in memory, because the disk does not respond. Check the volume of --data-dir.")
	}
	return st
}

// DiskIsShort reports whether the own node's series would exceed their budget within the retention, at their average growth.
// It is false until a quarter of the budget is in use, because an open block is several times as large as a closed one.
// It never waits for the disk.
func (s *Store) DiskIsShort() bool {
	usage := s.cfg.Own.Usage()
	if usage.Bytes < usage.Budget/4 {
		return false
	}
	var seconds int64
	for _, id := range s.cfg.Own.Blocks(s.cfg.Node, filestore.KindSeries) {
		seconds += id.To - id.From
	}
	return float64(usage.Bytes)*s.cfg.Retention.Seconds() > float64(usage.Budget)*float64(seconds)
}
