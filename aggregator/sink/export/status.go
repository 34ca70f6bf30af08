package export

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/promql/journal"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/process/cli"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/remotewrite"
	"github.com/rollcall-metrics/rollcall/pkg/remotewrite/delegation"
)

// maxDelay is the delay above which RollcallExportBehind begins to hold.
const maxDelay = 10 * time.Minute

// delay returns the age of the last minute that the store has completely. Before the first, it is the age of the exporter.
func (e *Exporter) delay(doc *document) time.Duration {
	if doc.Mark.Sent == 0 {
		return time.Since(e.created)
	}
	return time.Since(time.Unix(doc.Mark.Sent, 0))
}

// Supply is a [journal.Supplier]. Its values come from the shared document, so all aggregators raise the same alerts.
func (e *Exporter) Supply(add func(labels.Labels, float64)) {
	doc := e.shared.Load()
	delay := e.delay(doc).Truncate(time.Minute)
	add(labels.FromStrings(model.NameLabel, journal.ExportDelay), max(delay.Seconds(), 0))
	var failing float64
	isRecent := doc.Error != "" && delay <= maxDelay // One alert is enough for an outage.
	if isRecent || e.invalid != nil {
		failing = 1
	}
	add(labels.FromStrings(model.NameLabel, journal.SinkFailing, journal.SinkLabel, "export"), failing)
}

// A status is the content of /debug/export.
type status struct {
	obs.Problems `json:"problems"`
	URL          string `json:"url"`
	// Sender names the aggregator that holds the claim.
	Sender    string     `json:"sender"`
	SentUntil *time.Time `json:"sentUntil,omitempty"`
	// Progress is set only on the sender.
	Progress *remotewrite.Progress `json:"progress,omitempty"`
	// NotExported lists the recording rules and the states that the store does not get.
	NotExported []omission `json:"notExported"`
}

type omission struct {
	What string `json:"what"`
	Why  string `json:"why"`
}

// Page returns /debug/export.
func (e *Exporter) Page() obs.Page {
	return obs.Page{Name: "export", Title: "Export", Data: func() any { return e.status() }}
}

func (e *Exporter) status() status {
	doc := e.shared.Load()
	s := status{Problems: []string{}, URL: cli.Redact(e.cfg.Store.URL), Sender: doc.Holder}
	problem := func(format string, args ...any) { s.Problems = append(s.Problems, fmt.Sprintf(format, args...)) }
	if doc.Mark.Sent != 0 {
		s.SentUntil = new(time.Unix(doc.Mark.Sent, 0).UTC())
	}
	if e.invalid != nil {
		problem("Nothing is exported: %s. Correct this and restart the aggregators.", strings.ReplaceAll(e.invalid.Error(), "\n", "; "))
	}
	if err := e.claimLog.Err(); err != nil {
		problem("This aggregator cannot export: %v.", err)
	}
	if delay := e.delay(doc); delay > maxDelay {
		problem("The export is %v behind.", delay.Truncate(time.Minute))
	}
	if doc.Incomplete != "" {
		problem("The last export was incomplete: %s.", doc.Incomplete)
	}
	now := time.Now().Unix()
	omitted := newPlan(&e.cfg, e.env, delegation.MinutesIn(now-2*minute, now-minute), nodeWork{}).omitted
	if t := e.term.Load(); t != nil {
		s.Progress = new(t.sender.Report("Exporting", &s.Problems))
		last := t.feed.outcome()
		s.SentUntil = cmp.Or(s.Progress.SentUntil, s.SentUntil) // The mark is saved with the next batch.
		if last.awaited != "" {
			problem("The export waits up to %v for missing data: %s.", maxWait, last.awaited)
		}
		maps.Copy(omitted, last.failedRules)
	} else if doc.Error != "" {
		problem("%s has reported: %s. Its own page has the details.", doc.Holder, doc.Error)
	}
	s.NotExported = []omission{}
	for _, subject := range slices.Sorted(maps.Keys(omitted)) {
		s.NotExported = append(s.NotExported, omission{subject, omitted[subject]})
	}
	return s
}
