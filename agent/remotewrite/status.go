package remotewrite

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
)

type metrics struct {
	samples  *prometheus.CounterVec
	failures prometheus.Counter
	newest   prometheus.Gauge
	skipped  *prometheus.CounterVec
	valid    prometheus.Gauge

	// The followers have these in place of newest and skipped.
	sourceNewest  *prometheus.GaugeVec
	sourceSkipped *prometheus.CounterVec
}

func newMetrics(reg prometheus.Registerer) *metrics {
	m := &metrics{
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
		sourceNewest: prometheus.NewGaugeVec(prometheus.GaugeOpts{
			Name: "rollcall_remote_write_source_newest_seconds", Help: "Time up to which the series of a source were sent to the store, in Unix seconds.",
		}, []string{"source"}),
		sourceSkipped: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "rollcall_remote_write_source_skipped_seconds_total", Help: "Seconds of a source's history that were not sent, or only in part, by reason.",
		}, []string{"source", "reason"}),
	}
	m.zeroSkipped()
	m.samples.WithLabelValues("written")
	m.samples.WithLabelValues("refused")
	reg.MustRegister(m.samples, m.failures, m.newest, m.skipped, m.valid, m.sourceNewest, m.sourceSkipped)
	return m
}

// of returns the metrics of a source's follower.
func (m *metrics) of(source labelled.Source) *metrics {
	own := *m
	own.newest = m.sourceNewest.WithLabelValues(string(source))
	own.skipped = m.sourceSkipped.MustCurryWith(prometheus.Labels{"source": string(source)})
	own.zeroSkipped()
	return &own
}

func (m *metrics) zeroSkipped() {
	for _, reason := range []string{skipInitial, skipMax, skipExpired, skipTooOld, skipUnreadable} {
		m.skipped.WithLabelValues(reason)
	}
}

// A status holds the data of /debug/remotewrite.
type status struct {
	obs.Problems `json:"problems"`
	URL          string `json:"url"`
	progress
	// Sources has the progress of each source whose series are sent.
	Sources map[labelled.Source]progress `json:"sources,omitempty"`
}

// A progress describes how far one Sender is.
type progress struct {
	// Protocol is the protocol version currently in use.
	Protocol string `json:"protocol"`
	// SentUntil is the last slot that was sent completely. Newest is the newest slot in the
	// history. Each is absent if there is none.
	SentUntil *time.Time `json:"sentUntil,omitempty"`
	Newest    *time.Time `json:"newest,omitempty"`
	// Written and Refused count samples since the agent started.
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

// logSettings logs problems with the settings.
func (s *Sender) logSettings() {
	if len(s.unknown) > 0 {
		s.logger.Warn("unknown environment variables are ignored", "names", s.unknown)
	}
	if s.invalid != nil {
		s.logger.Error("remote write is off because its settings are invalid", "err", joined(s.invalid))
		return
	}
	s.metrics.valid.Set(1)
}

// joined returns the text of joined errors on one line.
func joined(err error) string { return strings.ReplaceAll(err.Error(), "\n", "; ") }

// recordSamples counts samples that the store has responded to.
func (s *Sender) recordSamples(written, refused int) {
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
	s.failing.Store(err != nil)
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
	newest, _, _ := s.feed.newest(ctx) // step reports the error
	s.mu.Lock()
	defer s.mu.Unlock()
	s.status.Protocol = s.version.String()
	s.status.SentUntil, s.status.Newest = unix(s.mark.Sent), unix(newest)
}

// Page returns the page /debug/remotewrite. If s is nil, the page names the setting that turns
// remote write on.
func (s *Sender) Page() obs.Page {
	return obs.Page{Name: "remotewrite", Title: "Remote write", Data: s.data}
}

func (s *Sender) data() any {
	if s == nil {
		return map[string]string{"state": "off: --remote-write-url (REMOTE_WRITE_URL) is empty"}
	}
	p := status{URL: s.status.URL, Problems: []string{}}
	p.progress = s.report("Sending", &p.Problems)
	if s.invalid != nil {
		p.Error = joined(s.invalid)
		p.Problems = append(p.Problems, fmt.Sprintf("Nothing is sent: %s. Correct this and restart the agents.", p.Error))
	}
	if len(s.unknown) > 0 {
		p.Problems = append(p.Problems, fmt.Sprintf("Unknown environment variables are ignored: %s. The agent's --help lists the known ones.", strings.Join(s.unknown, ", ")))
	}
	p.Sources = map[labelled.Source]progress{}
	for _, source := range slices.Sorted(maps.Keys(s.followers)) {
		p.Sources[source] = s.followers[source].report("Sending the series of "+string(source), &p.Problems)
	}
	return p
}

// report returns the sender's progress, and appends its problems. activity names what the sender does.
func (s *Sender) report(activity string, problems *obs.Problems) progress {
	s.mu.Lock()
	p := s.status.progress
	p.Skipped = maps.Clone(p.Skipped)
	s.mu.Unlock()
	if err := s.log.Err(); err != nil {
		p.Error = err.Error()
		problem := fmt.Sprintf("%s has failed since %s: %v.", activity, s.log.Since().UTC().Format(time.RFC3339), err)
		if r := remedy(err); r != "" {
			problem += " " + r
		}
		*problems = append(*problems, problem)
	}
	if err := s.markLog.Err(); err != nil {
		problem := fmt.Sprintf("After a restart, the agent will resend samples that the store already has: %v. See /debug/ring.", err)
		*problems = append(*problems, problem)
	}
	return p
}
