// Package senders collects the agents' reports on their remote write, for the alerts and for the export. The reports
// arrive with the newest values; see package delegation.
package senders

import (
	"fmt"
	"maps"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/promql/journal"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/remotewrite/delegation"
)

const (
	// sink is the value of [journal.SinkLabel] for the agents.
	sink = "remote-write"
	// maxBacklogSeconds is the backlog above which an agent is late, as the export is.
	maxBacklogSeconds = 600
	// alertsFor is how long a report counts for alerts. It outlasts an agent's restart, which would otherwise reset them.
	alertsFor = 3 * time.Minute
	// keptFor is how long the last report of an agent that has gone is kept.
	keptFor = time.Hour
	// maxReason limits an agent's error, in characters.
	maxReason = 400
)

// A Report is an agent's last report.
type Report struct {
	delegation.Report
	Received time.Time
}

// A Tracker keeps the last report of each agent. It is safe for concurrent use.
type Tracker struct {
	unchanged func(node string) period.Set

	mu      sync.Mutex
	key     string
	reports map[string]Report // by node
	swept   time.Time
}

// New returns a tracker. unchanged returns [delegation.Request.Unchanged] for a node.
func New(unchanged func(node string) period.Set) *Tracker {
	return &Tracker{unchanged: unchanged, reports: map[string]Report{}}
}

// Assign makes further requests carry the key of the export. An empty key ends that.
func (t *Tracker) Assign(key string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.key = key
}

// Attach implements agents.RemoteWriteFunc.
func (t *Tracker) Attach(node string) (_ *delegation.Request, done func(*delegation.Report)) {
	t.mu.Lock()
	request := &delegation.Request{Key: t.key}
	t.mu.Unlock()
	if request.Key != "" {
		request.Time = time.Now().Unix()
		request.Unchanged = t.unchanged(node)
	}
	return request, func(r *delegation.Report) {
		if r != nil {
			t.record(node, *r)
		}
	}
}

func (t *Tracker) record(node string, r delegation.Report) {
	if r.Error != "" {
		r.Error = strings.ToValidUTF8(fmt.Sprintf("%.*s", maxReason, r.Error), "")
	}
	now := time.Now()
	t.mu.Lock()
	defer t.mu.Unlock()
	t.reports[node] = Report{r, now}
	if now.Sub(t.swept) > keptFor {
		t.swept = now
		maps.DeleteFunc(t.reports, func(_ string, r Report) bool { return now.Sub(r.Received) > keptFor })
	}
}

// Reports returns the last report of each agent, by node. The caller must not modify the claims.
func (t *Tracker) Reports() map[string]Report {
	t.mu.Lock()
	defer t.mu.Unlock()
	return maps.Clone(t.reports)
}

// Supply is a [journal.Supplier]. It supplies nothing while no agent has remote write.
func (t *Tracker) Supply(add func(labels.Labels, float64)) {
	s := t.summarize()
	if s.agents == 0 {
		return
	}
	add(labels.FromStrings(model.NameLabel, journal.SinkFailing, journal.SinkLabel, sink), float64(min(s.failing, 1)))
	add(labels.FromStrings(model.NameLabel, journal.RemoteWriteLate, journal.SinkLabel, sink), float64(s.late))
	if s.failing > 0 {
		add(labels.FromStrings(model.NameLabel, journal.RemoteWriteFailing, journal.ReasonLabel, s.firstNode+": "+s.firstError), float64(s.failing))
	}
}

// A summary counts the agents with a recent report. An agent that fails does not also count as late.
type summary struct {
	agents, failing, late int
	// firstNode is the failing node whose name sorts first, and firstError its error.
	firstNode, firstError string
}

func (t *Tracker) summarize() (s summary) {
	t.mu.Lock()
	defer t.mu.Unlock()
	oldest := time.Now().Add(-alertsFor)
	for node, r := range t.reports {
		if r.Received.Before(oldest) {
			continue
		}
		s.agents++
		switch {
		case r.Error != "":
			s.failing++
			if s.firstNode == "" || node < s.firstNode {
				s.firstNode, s.firstError = node, r.Error
			}
		case r.BacklogSeconds > maxBacklogSeconds:
			s.late++
		}
	}
	return s
}
