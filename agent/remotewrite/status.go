package remotewrite

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/rollcall-metrics/rollcall/pkg/process/cli"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/remotewrite"
)

// sourceMetrics are the metrics that followers have in place of the summary's progress.
type sourceMetrics struct {
	newest  *prometheus.GaugeVec
	skipped *prometheus.CounterVec
}

func newSourceMetrics(reg prometheus.Registerer) sourceMetrics {
	m := sourceMetrics{
		newest: prometheus.NewGaugeVec(prometheus.GaugeOpts{
			Name: "rollcall_remote_write_source_newest_seconds", Help: "Time up to which the series of a source were sent to the store, in Unix seconds.",
		}, []string{"source"}),
		skipped: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "rollcall_remote_write_source_skipped_seconds_total", Help: "Seconds of a source's history that were not sent, or only in part, by reason.",
		}, []string{"source", "reason"}),
	}
	reg.MustRegister(m.newest, m.skipped)
	return m
}

// of returns the metrics of a follower.
func (m sourceMetrics) of(name string, shared *remotewrite.Metrics) *remotewrite.Metrics {
	own := prometheus.Labels{"source": name}
	return shared.WithProgress(m.newest.With(own), m.skipped.MustCurryWith(own))
}

// A status holds the data of /debug/remotewrite.
type status struct {
	obs.Problems `json:"problems"`
	URL          string `json:"url"`
	remotewrite.Progress
	// Sources has the progress of each source whose series are sent, and of each job of the export.
	Sources map[string]remotewrite.Progress `json:"sources,omitempty"`
}

// logSettings logs problems with the settings.
func (s *Sender) logSettings() {
	if unknown := s.cfg.Unknown(); len(unknown) > 0 {
		s.log.Warn("unknown environment variables are ignored", "names", unknown)
	}
	if s.invalid != nil {
		s.log.Error("remote write is off because its settings are invalid", "err", joined(s.invalid))
	}
}

// joined returns the text of joined errors on one line.
func joined(err error) string { return strings.ReplaceAll(err.Error(), "\n", "; ") }

// Page returns the page /debug/remotewrite. If s is nil, the page names the setting that turns
// remote write on.
func (s *Sender) Page() obs.Page {
	return obs.Page{Name: "remotewrite", Title: "Remote write", Data: s.data}
}

func (s *Sender) data() any {
	if s == nil {
		return map[string]string{"state": "off: --remote-write-url (REMOTE_WRITE_URL) is empty"}
	}
	p := status{URL: cli.Redact(s.cfg.URL), Problems: []string{}}
	p.Progress = s.summary.Report("Sending", &p.Problems)
	if s.invalid != nil {
		p.Error = joined(s.invalid)
		p.Problems = append(p.Problems, fmt.Sprintf("Nothing is sent: %s. Correct this and restart the agents.", p.Error))
	}
	if unknown := s.cfg.Unknown(); len(unknown) > 0 {
		p.Problems = append(p.Problems, fmt.Sprintf("Unknown environment variables are ignored: %s. The agent's --help-all lists the known ones.", strings.Join(unknown, ", ")))
	}
	p.Sources = map[string]remotewrite.Progress{}
	for _, name := range slices.Sorted(maps.Keys(s.followers)) {
		if f := s.followers[name]; f.job == nil || f.job.isClaimed() {
			p.Sources[name] = f.Report("Sending the series of "+name, &p.Problems)
		}
	}
	return p
}
