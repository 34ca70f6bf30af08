package changelog

import (
	"fmt"
	"math"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/rollcall-metrics/rollcall/pkg/copies"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
)

type metrics struct {
	updates *prometheus.CounterVec
	invalid prometheus.Counter
}

func newMetrics(s *Store, reg prometheus.Registerer) metrics {
	m := metrics{
		updates: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "rollcall_changes_updates_total",
			Help: "Updates of the node's change log by result: ok, gap (the aggregator must send its whole log), failed (the aggregator keeps the changes).",
		}, []string{"result"}),
		invalid: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "rollcall_changes_invalid_blocks_total", Help: "Reads of a block of a change log that has an unknown format or invalid contents.",
		}),
	}
	for _, result := range []string{"ok", "gap", "failed"} {
		m.updates.WithLabelValues(result)
	}
	reg.MustRegister(m.updates, m.invalid, prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "rollcall_changes_bytes", Help: "Size of the node's change log on disk.",
	}, func() float64 { return float64(s.files().Bytes) }))
	return m
}

// files describes the files of the own node's log.
func (s *Store) files() copies.Copy {
	for _, c := range s.cfg.Own.Copies() {
		if c.Node == s.cfg.Node {
			return c
		}
	}
	return copies.Copy{}
}

// Page returns the debug page /debug/changes. It never waits for the disk.
func (s *Store) Page() obs.Page {
	return obs.Page{Name: "changes", Title: "The node's change log", Data: s.page}
}

type page struct {
	obs.Problems `json:"problems"`
	BudgetBytes  int64       `json:"budgetBytes"`
	UsedBytes    int64       `json:"usedBytes"`
	Blocks       []pageBlock `json:"blocks"`
}

type pageBlock struct {
	From     time.Time `json:"from"`
	To       time.Time `json:"to"`
	Restored bool      `json:"restored,omitempty"`
}

func (s *Store) page() any {
	files := s.files()
	p := page{Problems: obs.Problems{}, BudgetBytes: s.cfg.Own.Budget(), UsedBytes: files.Bytes, Blocks: []pageBlock{}}
	for _, b := range s.blocks(s.cfg.Node, period.Period{To: math.MaxInt64}) {
		p.Blocks = append(p.Blocks, pageBlock{From: time.Unix(b.id.From, 0).UTC(), To: time.Unix(b.id.To, 0).UTC(), Restored: b.files == s.cfg.Copies})
	}
	if err := s.failure.Load(); err != nil && *err != nil {
		p.Problems = append(p.Problems, fmt.Sprintf("Changes stay in the aggregators' memory, because this agent cannot %v. Check the volume of --data-dir.", *err))
	}
	if files.EvictedBefore > time.Now().Add(-s.cfg.Retention).Unix() {
		p.Problems = append(p.Problems, "The oldest changes were deleted for lack of room. Raise --max-disk.")
	}
	return p
}
