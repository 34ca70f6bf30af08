package promql

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/state/kubemetrics"
)

// The metrics that other packages supply to a [Journal].
const (
	Alerts               = "ALERTS"
	AlertsForState       = "ALERTS_FOR_STATE"
	HistoryLost          = "rollcall_history_lost_seconds"
	NotificationsFailing = "rollcall_notifications_failing"
	RuleSourcesFailing   = "rollcall_rule_sources_failing"
	RulesFailing         = "rollcall_rules_failing"
	SinkFailing          = "rollcall_sink_failing"
)

var suppliedHelp = map[string]string{
	Alerts:               "1 for each pending or firing alert.",
	AlertsForState:       "When the condition of a pending or firing alert began to hold, in Unix seconds.",
	HistoryLost:          "Seconds of the last hour for which no agent has the samples of a node any more.",
	NotificationsFailing: "1 if the last delivery to a receiver or an Alertmanager failed, otherwise 0.",
	RuleSourcesFailing:   "Files and PrometheusRule objects that fail to load.",
	RulesFailing:         "Rules whose last evaluation failed.",
	SinkFailing:          "1 if writing to a sink fails, otherwise 0.",
}

const (
	// journalSeconds and journalBytes limit the values that a journal keeps after they have ended.
	journalSeconds = 24 * 3600
	journalBytes   = 4 << 20
	// pastBytes is the memory of such a value without its labels.
	pastBytes = 96
	// journalAhead is how long current values last into the future, in seconds, as for kube_* series.
	journalAhead = 300
)

// A Supplier calls add with the current value of each of its series. The labels must be unique, and
// include the name of a supplied metric. The label namespace decides who sees a series, as for an alert.
type Supplier func(add func(labels.Labels, float64))

// A Journal records the values of suppliers in memory, so that queries of the recent past return what
// was true then. It is safe for concurrent use.
type Journal struct {
	// Begun, if not nil, delays the record until it returns true. Queries report the time before that as
	// missing. It must be set before the first use.
	Begun func() bool

	mu        sync.Mutex
	suppliers []Supplier
	// since is the start of the complete record, and read the time of the last reading, in Unix seconds.
	since, read int64
	current     map[labels.Labels]kubemetrics.Span // without their ends
	past        []pastValue                        // in the order of their ends
	bytes       int                                // of past
}

type pastValue struct {
	labels labels.Labels
	kubemetrics.Span
}

func (v *pastValue) size() int { return pastBytes + int(v.labels.ByteSize()) }

// NewJournal returns a journal without suppliers.
func NewJournal() *Journal { return &Journal{} }

// Add adds a supplier. It must not block or run queries. Its calls do not overlap.
func (j *Journal) Add(s Supplier) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.suppliers = append(j.suppliers, s)
}

// Run reads the suppliers at each interval until ctx ends. Queries read them too.
func (j *Journal) Run(ctx context.Context, interval time.Duration) {
	for tick := time.Tick(interval); ; {
		j.mu.Lock()
		j.update()
		j.mu.Unlock()
		select {
		case <-tick:
		case <-ctx.Done():
			return
		}
	}
}

// update reads the suppliers, at most once a second. It needs mu.
func (j *Journal) update() {
	now := time.Now().Unix()
	if j.Begun != nil && !j.Begun() {
		j.since = now + journalAhead
		return
	}
	if now <= j.read {
		return
	}
	if j.read == 0 {
		j.since = now
	}
	before := j.current
	j.read, j.current = now, make(map[labels.Labels]kubemetrics.Span, len(before))
	for _, supply := range j.suppliers {
		supply(func(l labels.Labels, v float64) {
			if span, ok := before[l]; ok && span.Value == v {
				j.current[l] = span
			} else {
				j.current[l] = kubemetrics.Span{Period: period.Period{From: now}, Value: v}
			}
		})
	}
	for l, span := range before {
		if j.current[l] != span {
			span.To = now
			ended := pastValue{l, span}
			j.past, j.bytes = append(j.past, ended), j.bytes+ended.size()
		}
	}
	for len(j.past) > 0 && (j.bytes > journalBytes || j.past[0].To < now-journalSeconds) {
		j.since, j.bytes = j.past[0].To, j.bytes-j.past[0].size()
		j.past[0], j.past = pastValue{}, j.past[1:]
	}
}

// spans returns the wanted series in a period, and the time before which the journal has none.
func (j *Journal) spans(p period.Period, wanted func(labels.Labels) bool) (_ map[labels.Labels][]kubemetrics.Span, since int64) {
	j.mu.Lock()
	j.update()
	values, since := slices.Clone(j.past), j.since
	for l, span := range j.current {
		span.To = j.read + journalAhead
		values = append(values, pastValue{l, span})
	}
	j.mu.Unlock() // Matching can be slow.
	found := map[labels.Labels][]kubemetrics.Span{}
	for _, v := range values {
		if v.From, v.To = max(v.From, p.From, since), min(v.To, p.To); !v.Empty() && wanted(v.labels) {
			found[v.labels] = append(found[v.labels], v.Span)
		}
	}
	return found, since
}

// suppliedMetrics returns the sorted names of the supplied metrics that match.
func (e *Evaluator) suppliedMetrics(ms []*labels.Matcher) (names []string) {
	for name := range suppliedHelp {
		if e.cfg.Journal != nil && matches(ms, nameLabel, name) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// eachSupplied calls each with the selector's series in the journal. A selector of these metrics alone
// gets a warning for the time before the journal.
func (q *querier) eachSupplied(ctx context.Context, m Selector, p period.Period, set *seriesSet, each spanFunc) error {
	if len(m.supplied) == 0 {
		return nil
	}
	visible, err := q.fleet.Policy().Scope(ctx).Alerts(ctx)
	if isHidden(err) {
		return nil
	}
	if err != nil {
		return err
	}
	found, since := q.cfg.Journal.spans(p, func(l labels.Labels) bool {
		return ctx.Err() == nil && slices.Contains(m.supplied, l.Get(nameLabel)) && visible(l.Get("namespace")) &&
			!slices.ContainsFunc(m.matchers, func(m *labels.Matcher) bool { return !m.Matches(l.Get(m.Name)) })
	})
	for _, l := range slices.SortedFunc(maps.Keys(found), labels.Compare) {
		if err := each(l, found[l]); err != nil {
			return err
		}
	}
	if p.From >= since || len(m.supplied) < m.families() {
		return ctx.Err()
	}
	var covered coverage.Coverage
	for _, name := range m.supplied {
		covered.Unwatched = append(covered.Unwatched, coverage.Absence{
			Kind: name, From: p.From, To: min(p.To, since), Why: coverage.WhyOnlyInMemory,
		})
	}
	return q.reportMissing(&covered, set)
}

// ownMetrics is like [Metadata], but includes the supplied metrics.
func ownMetrics() map[string]Description {
	all := Metadata()
	for name, help := range suppliedHelp {
		all[name] = Description{Type: "gauge", Help: help}
	}
	return all
}

// Metadata is like the function [Metadata], but includes the metrics of the journal, and the recording
// rules that the caller may see.
func (s *Session) Metadata() map[string]Description {
	all := Metadata()
	if s.evaluator.cfg.Journal != nil {
		all = ownMetrics()
	}
	for _, name := range s.evaluator.recordings.names() {
		all[name] = Description{Type: "unknown", Help: "Computed from a recording rule."}
	}
	return all
}
