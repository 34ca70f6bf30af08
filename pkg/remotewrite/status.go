package remotewrite

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"strconv"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
)

// Metrics are the metrics of remote write. Successive senders of a process share them.
type Metrics struct {
	samples  *prometheus.CounterVec
	failures prometheus.Counter
	newest   prometheus.Gauge
	skipped  *prometheus.CounterVec
	valid    prometheus.Gauge
}

// NewMetrics registers the metrics.
func NewMetrics(reg prometheus.Registerer) *Metrics {
	m := &Metrics{
		samples: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "rollcall_remote_write_samples_total", Help: "Samples that the store has responded to, by result (written, refused). Those refused are not sent again.",
		}, []string{"result"}),
		failures: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "rollcall_remote_write_failures_total", Help: "Attempts to send that failed and are repeated.",
		}),
		newest: prometheus.NewGauge(prometheus.GaugeOpts{
			Name: "rollcall_remote_write_newest_slot_seconds", Help: "Slot up to which everything was sent to the store, in Unix seconds.",
		}),
		skipped: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "rollcall_remote_write_skipped_seconds_total", Help: "Seconds of history that were not sent, or only in part, by reason.",
		}, []string{"reason"}),
		valid: prometheus.NewGauge(prometheus.GaugeOpts{
			Name: "rollcall_remote_write_settings_valid", Help: "1 if the settings of remote write are valid, 0 if they keep it from running.",
		}),
	}
	m.zeroSkipped()
	m.samples.WithLabelValues("written")
	m.samples.WithLabelValues("refused")
	reg.MustRegister(m.samples, m.failures, m.newest, m.skipped, m.valid)
	return m
}

// WithProgress returns metrics that share all but a sender's progress with m. skipped has the one label reason.
func (m *Metrics) WithProgress(newest prometheus.Gauge, skipped *prometheus.CounterVec) *Metrics {
	own := *m
	own.newest = newest
	own.skipped = skipped
	own.zeroSkipped()
	return &own
}

// SetValid records whether the settings are valid. [NewSender] calls it, and so must a process that has no sender yet.
func (m *Metrics) SetValid(valid bool) {
	if valid {
		m.valid.Set(1)
	} else {
		m.valid.Set(0)
	}
}

func (m *Metrics) zeroSkipped() {
	for _, reason := range []string{skipInitial, skipMax, skipExpired, skipTooOld, skipUnreadable} {
		m.skipped.WithLabelValues(reason)
	}
}

// Progress describes how far one Sender is.
type Progress struct {
	// Protocol is the protocol version currently in use.
	Protocol string `json:"protocol"`
	// SentUntil is the last slot that was sent completely. Newest is the newest slot in the
	// history. Each is absent if there is none.
	SentUntil *time.Time `json:"sentUntil,omitempty"`
	Newest    *time.Time `json:"newest,omitempty"`
	// Written and Refused count samples since the sender started.
	Written int `json:"written"`
	Refused int `json:"refused"`
	// Skipped counts the seconds of history that were not sent, by reason.
	Skipped map[string]int64 `json:"skippedSeconds,omitempty"`
	Error   string           `json:"error,omitempty"`
}

// unix converts a slot to a time, and 0 to nil.
func unix(slot int64) *time.Time {
	if slot == 0 {
		return nil
	}
	t := time.Unix(slot, 0).UTC()
	return &t
}

// recordSamples counts samples that the store has responded to.
func (s *Sender) recordSamples(written, refused int) {
	s.untried = false
	s.metrics.samples.WithLabelValues("written").Add(float64(written))
	s.metrics.samples.WithLabelValues("refused").Add(float64(refused))
	s.mu.Lock()
	defer s.mu.Unlock()
	s.status.Written += written
	s.status.Refused += refused
}

// recordSkipped reports that the history after from and up to to is not sent. Until the sender
// has caught up, it logs only when the reason changes.
func (s *Sender) recordSkipped(from, to int64, reason string) {
	if to <= from {
		return
	}
	if reason != s.skipped {
		level := slog.LevelWarn
		if reason == skipInitial {
			level = slog.LevelInfo
		}
		s.logger.Log(context.Background(), level, "remote write skips history", "reason", reason, "from", time.Unix(from+1, 0).UTC(), "to", time.Unix(to, 0).UTC())
	}
	s.skipped = reason
	s.metrics.skipped.WithLabelValues(reason).Add(float64(to - from))
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.status.Skipped == nil {
		s.status.Skipped = map[string]int64{}
	}
	s.status.Skipped[reason] += to - from
}

// recordAttempt records the result of an attempt.
func (s *Sender) recordAttempt(ctx context.Context, err error) {
	if errors.Is(err, ErrNotYet) {
		err = nil
	}
	s.failing.Store(err != nil)
	s.troubles.recordAttempt(err)
	if err != nil {
		s.metrics.failures.Inc()
	}
	err = cmp.Or(err, s.refused)
	kind := ""
	if a, ok := errors.AsType[*responseError](err); ok { // its text may name another series each time
		kind = "status " + strconv.Itoa(a.status)
	}
	s.log.SetKind(kind, err)
	s.metrics.newest.Set(float64(s.mark.Sent))
	s.newest, _, _ = s.feed.Newest(ctx) // step reports the error
	s.mu.Lock()
	defer s.mu.Unlock()
	s.status.Protocol = s.version.String()
	s.status.SentUntil, s.status.Newest = unix(s.mark.Sent), unix(s.newest)
}

// Err returns why nothing can be sent now, or why the store rejected samples of the last batch, or nil.
func (s *Sender) Err() error { return cmp.Or(s.invalid, s.log.Err()) }

// Position returns the last slot that was sent completely, and the seconds of history that follow it. Both are 0 until they are known.
func (s *Sender) Position() (sent, backlog int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.status.SentUntil == nil {
		return 0, 0
	}
	sent = s.status.SentUntil.Unix()
	if s.status.Newest == nil {
		return sent, 0
	}
	return sent, max(s.status.Newest.Unix()-sent, 0)
}

// Report returns the sender's progress, and appends its problems. activity names what the sender does.
// The caller reports problems of the settings; see [Config.Validate] and [Config.Unknown].
func (s *Sender) Report(activity string, problems *obs.Problems) Progress {
	s.mu.Lock()
	p := s.status
	p.Skipped = maps.Clone(p.Skipped)
	s.mu.Unlock()
	if err := s.log.Err(); err != nil {
		p.Error = err.Error()
		problem := fmt.Sprintf("%s has failed since %s: %v.", activity, s.log.Since().UTC().Format(time.RFC3339), err)
		if r := remedy(err); r != "" {
			problem += " " + r
		}
		if errors.Is(err, errRead) {
			problem += s.seeStoragePage()
		}
		*problems = append(*problems, problem)
	}
	if err := s.markLog.Err(); err != nil {
		problem := fmt.Sprintf("After a restart, samples that the store already has will be sent again: %v.%s", err, s.seeStoragePage())
		*problems = append(*problems, problem)
	}
	return p
}

// seeStoragePage returns a sentence to append to a problem of the feed or the marks, or "".
func (s *Sender) seeStoragePage() string {
	if s.storagePage == "" {
		return ""
	}
	return " See " + s.storagePage + "."
}
