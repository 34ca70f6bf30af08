package register

import (
	"errors"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/rollcall-metrics/rollcall/aggregator/sharedstate"
)

// A Status describes the register's store.
type Status struct {
	// Synced is the time of the last successful exchange with the store. It is zero if there was none.
	Synced time.Time
	// Bytes is the size of the stored form.
	Bytes int
	// Err is the reason why the last exchange failed. It is nil if no store is configured.
	Err error
}

// Status returns the state of the store.
func (r *Register) Status() Status {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.status
}

func (r *Register) setStatus(err error, size int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.store != nil {
		r.status.Err, r.status.Bytes = err, size
	}
	if err == nil {
		r.status.Synced = time.Now()
	}
}

func (r *Register) register(reg prometheus.Registerer) {
	r.writes = prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "rollcall_register_writes_total", Help: "Writes of the register of nodes to its ConfigMap, by result: ok, conflict or failed.",
	}, []string{"result"})
	for _, result := range []string{"ok", "conflict", "failed"} {
		r.writes.WithLabelValues(result)
	}
	reg.MustRegister(r.writes, prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "rollcall_register_nodes", Help: "Nodes in the register, running or departed.",
	}, func() float64 { return float64(len(r.View().Nodes())) }), prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "rollcall_register_stored_bytes", Help: "Size of the register in its ConfigMap, or 0 if it is only in memory.",
	}, func() float64 {
		if s := r.Status(); s.Err == nil {
			return float64(s.Bytes)
		}
		return 0
	}))
}

func (r *Register) countWrite(err error) {
	result := "failed"
	switch {
	case err == nil:
		result = "ok"
	case errors.Is(err, sharedstate.ErrConflict):
		result = "conflict"
	}
	r.writes.WithLabelValues(result).Inc()
}
