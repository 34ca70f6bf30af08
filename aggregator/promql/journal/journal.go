// Package journal provides the series that the aggregator supplies itself. It keeps the recent values of those about
// its own health and its checks, and reads ALERTS from the history of alerts.
package journal

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/process/sleep"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/report/problems"
	"github.com/rollcall-metrics/rollcall/pkg/state/kubemetrics"
)

// The metrics that other packages supply to a [Journal].
const (
	Alerts               = "ALERTS"
	AlertsForState       = "ALERTS_FOR_STATE"
	APIServerDown        = "rollcall_apiserver_down"
	CertificateDeadline  = "rollcall_certificate_deadline_timestamp_seconds"
	CertificateUnusable  = "rollcall_certificate_unusable"
	CheckFailing         = "rollcall_check_failing"
	CutOff               = "rollcall_aggregator_cut_off"
	ExportDelay          = "rollcall_export_delay_seconds"
	HistoryLost          = "rollcall_history_lost_seconds"
	MonitorRefused       = "rollcall_monitor_refused"
	NotificationsFailing = "rollcall_notifications_failing"
	RemoteWriteFailing   = "rollcall_remote_write_failing_nodes"
	RemoteWriteLate      = "rollcall_remote_write_late_nodes"
	RequestsFailing      = "rollcall_workload_requests_failing"
	RolloutRegressed     = "rollcall_workload_rollout_regressed"
	RetentionNeed        = "rollcall_retention_need_ratio"
	RuleSourcesFailing   = "rollcall_rule_sources_failing"
	RulesFailing         = "rollcall_rules_failing"
	RulesNotEvaluated    = "rollcall_rules_not_evaluated"
	SinkFailing          = "rollcall_sink_failing"
	WatchFailing         = "rollcall_watch_failing"
	WorkloadDown         = "rollcall_workload_down"
)

// Help has the description of each of these metrics. Callers must not modify it.
var Help = map[string]string{
	Alerts:               "1 for each pending or firing alert.",
	AlertsForState:       "When the condition of a pending or firing alert began to hold, in Unix seconds.",
	APIServerDown:        "1 while no aggregator can reach the API server, or while that is not ready, otherwise 0.",
	CertificateDeadline:  "When clients of the authenticated port will stop accepting its certificate, in Unix seconds, if that is at most a month away.",
	CertificateUnusable:  "1 while the user's own certificate for the authenticated port is missing or invalid, otherwise 0.",
	CheckFailing:         "1 for each failure of the control plane, flapping node, workload whose pods are refused, and overdue CronJob.",
	CutOff:               "1 while this aggregator cannot reach the API server, although another one can.",
	ExportDelay:          "Age of the last minute that the export has delivered to the store of remote write, in seconds, rounded down to minutes.",
	HistoryLost:          "Seconds of the last hour for which no agent has the samples of a node any more.",
	MonitorRefused:       "1 for each monitor that is refused, or that has an endpoint of which all targets are refused.",
	NotificationsFailing: "1 while a receiver or an Alertmanager accepts no notification, otherwise 0.",
	RemoteWriteFailing:   "Agents that cannot send by remote write, or whose samples the store rejects, with the reason of the first.",
	RemoteWriteLate:      "Agents whose remote write works, but is more than ten minutes behind.",
	RequestsFailing:      "1 for each workload of which many requests have failed for some minutes.",
	RolloutRegressed:     "1 for each workload whose last rollout has raised errors or latency.",
	RetentionNeed:        "Share of a limit that the whole retention is expected to take, if that is 0.9 or more. At least 1 if the limit has been reached.",
	RuleSourcesFailing:   "Files and PrometheusRule objects that fail to load.",
	RulesFailing:         "Rules whose last evaluation failed.",
	RulesNotEvaluated:    "Rules of a PrometheusRule or a file that are not evaluated, because they need series that they cannot get.",
	SinkFailing:          "1 if writing to a sink fails, otherwise 0.",
	WatchFailing:         "1 for each resource that cannot be listed or watched, although the API server is reachable.",
	WorkloadDown:         "For a workload whose status is absent or outdated, 1 if it has no ready pod. 0 if it has one, although its status says otherwise.",
}

// The labels of these metrics.
const (
	AggregatorLabel  = "aggregator"
	CertificateLabel = "certificate"
	CheckLabel       = "check"
	KindLabel        = "kind"
	LimitLabel       = "limit"
	NameLabel        = "name"
	NamespaceLabel   = "namespace"
	NodeLabel        = "node"
	ReasonLabel      = "reason"
	ReceiverLabel    = "receiver"
	ResourceLabel    = "resource"
	SinkLabel        = "sink"
)

// HasLabel reports whether the series of one of these metrics can have a label.
func HasLabel(metric, label string) bool {
	switch metric {
	case Alerts, AlertsForState:
		return true
	case CertificateDeadline:
		return label == CertificateLabel
	case CheckFailing:
		return label == CheckLabel || label == NodeLabel || HasLabel(WorkloadDown, label)
	case CutOff:
		return label == AggregatorLabel
	case WatchFailing:
		return label == ResourceLabel
	case HistoryLost:
		return label == NodeLabel
	case MonitorRefused, RulesNotEvaluated:
		return slices.Contains([]string{NamespaceLabel, KindLabel, NameLabel}, label)
	case NotificationsFailing:
		return label == ReceiverLabel
	case RequestsFailing, RolloutRegressed, WorkloadDown:
		return slices.Contains([]string{NamespaceLabel, problems.WorkloadKindLabel, problems.WorkloadLabel}, label)
	case RetentionNeed:
		return label == LimitLabel
	case RemoteWriteFailing:
		return label == ReasonLabel
	case RemoteWriteLate, SinkFailing:
		return label == SinkLabel
	}
	return false
}

const (
	// maxSeconds and maxBytes limit the values that a journal keeps after they have ended.
	maxSeconds = 24 * 3600
	maxBytes   = 4 << 20
	// pastBytes is the memory of such a value without its labels.
	pastBytes = 96
	// ahead is how long current values last into the future, in seconds, as for kube_* series.
	ahead = 300
)

// Undecided is the value of a series that is unknown at present. Queries omit it, and report its time as missing.
// No supplied metric is negative.
const Undecided = -1

// WhyUndecided returns the reason why a metric can be [Undecided].
func WhyUndecided(metric string) string {
	if metric == MonitorRefused || metric == RulesNotEvaluated {
		return coverage.WhyUnlisted
	}
	return coverage.WhyUndecided
}

// A Supplier calls add with the current value of each of its series. The labels must be unique, and
// include the name of a supplied metric. The label namespace decides who sees a series, as for an alert.
type Supplier func(add func(labels.Labels, float64))

// A Journal records the values of suppliers in memory, so that queries of the recent past return what
// was true then. It is safe for concurrent use.
type Journal struct {
	// Begun, if not nil, delays the record until it returns true. Queries report the time before that as
	// missing. It must be set before the first use.
	Begun func() bool

	alerts AlertHistory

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

// New returns a journal without suppliers.
func New(alerts AlertHistory) *Journal { return &Journal{alerts: alerts} }

// Add adds a supplier. It must not block or run queries. Its calls do not overlap.
func (j *Journal) Add(s Supplier) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.suppliers = append(j.suppliers, s)
}

// Run reads the suppliers at each interval until ctx ends. Queries read them too.
func (j *Journal) Run(ctx context.Context, interval time.Duration) {
	for {
		j.mu.Lock()
		j.update()
		j.mu.Unlock()
		if !sleep.UntilTick(ctx, interval) {
			return
		}
	}
}

// update reads the suppliers, at most once a second. It needs mu.
func (j *Journal) update() {
	now := time.Now().Unix()
	if j.Begun != nil && !j.Begun() {
		j.since = now + ahead
		return
	}
	if now <= j.read {
		return
	}
	if j.read == 0 {
		j.since = now
	}
	before := j.current
	j.read = now
	j.current = make(map[labels.Labels]kubemetrics.Span, len(before))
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
			j.past = append(j.past, ended)
			j.bytes += ended.size()
		}
	}
	for len(j.past) > 0 && (j.bytes > maxBytes || j.past[0].To < now-maxSeconds) {
		j.since = j.past[0].To
		j.bytes -= j.past[0].size()
		j.past[0] = pastValue{}
		j.past = j.past[1:]
	}
}

// spans returns the wanted series of the suppliers in a period, and the time before which the journal has none.
func (j *Journal) spans(p period.Period, wanted func(labels.Labels) bool) (_ Series, since int64) {
	j.mu.Lock()
	j.update()
	values := slices.Clone(j.past)
	since = j.since
	for l, span := range j.current {
		span.To = j.read + ahead
		values = append(values, pastValue{l, span})
	}
	j.mu.Unlock() // Matching can be slow.
	found := Series{}
	for _, v := range values {
		v.From = max(v.From, p.From, since)
		v.To = min(v.To, p.To)
		if !v.Empty() && wanted(v.labels) {
			found[v.labels] = append(found[v.labels], v.Span)
		}
	}
	return found, since
}
