package alerts

import (
	"cmp"
	"context"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/alert"
	"github.com/rollcall-metrics/rollcall/aggregator/alert/history"
	"github.com/rollcall-metrics/rollcall/aggregator/alert/rule"
	"github.com/rollcall-metrics/rollcall/aggregator/silence"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/report/problems"
)

// A Manager holds the state of rules. [alert.Manager] implements it.
type Manager interface {
	Groups(alert.Visible) []alert.GroupStatus
	Alerts(alert.Visible) []alert.Alert
}

// A Source serves the rules and alerts of one port. It is safe for concurrent use.
type Source struct {
	Policy query.Policy
	Config alert.Config
	// Manager is not used if Config turns alerts off.
	Manager Manager
	// Index holds the silences. It is nil if alerts are off.
	Index *silence.Index
	// Restored, if not nil, reports whether Manager has tried to read the alerts from before the start.
	Restored func() bool
	// Incomplete, if not nil, is [alert.Manager.Incomplete].
	Incomplete func() bool
	// Past has the history of alerts. It is not used if they are off.
	Past history.Reader
	// Oldest, if not nil, returns the time of the history's first samples in Unix seconds, or 0.
	Oldest func() int64
	// LoadErrors, if not nil, returns the sources of rules that failed to load.
	LoadErrors func() []rule.Error
	// AlertmanagerURLs must not contain credentials.
	AlertmanagerURLs []string
	// Delivery is nil if alerts are off.
	Delivery Delivery
	// Recoveries may be nil. It must enforce Policy.
	Recoveries Recoveries
	// History runs the queries of replays. It must enforce Policy.
	History alert.History
	// Replays limits the replays that run at once.
	Replays *ReplayLimit
}

// A Delivery describes where alerts go. *notify.Notifier implements it.
type Delivery interface {
	AlertmanagerSilences(alert.Visible) (areIgnored, differ bool)
	ReachesNoReceiver(alert labels.Labels) bool
}

// Recoveries reports for each firing alert whether its fault is over. *problem.Recoveries implements it.
type Recoveries interface {
	Recovered(ctx context.Context, namespace string, alerts []problems.Firing) ([]bool, error)
}

// restoreWait is how long a request waits for [Source.Restored], which follows readiness by about a second.
const restoreWait, restorePoll = 3 * time.Second, 50 * time.Millisecond

// awaitAlerts returns an error unless the manager has its alerts within restoreWait.
func (s *Source) awaitAlerts(ctx context.Context) error {
	deadline := time.Now().Add(restoreWait)
	for s.Restored != nil && !s.Restored() {
		if ctx.Err() != nil || time.Now().After(deadline) {
			return query.Errorf(query.Unavailable, "%v; try again, or see /readyz and /debug/roster", problems.ErrAlertsNotRestored)
		}
		time.Sleep(restorePoll)
	}
	return nil
}

func (s *Source) incomplete() bool { return s.Incomplete != nil && s.Incomplete() }

// Warnings returns the reasons why the current alerts may be incomplete.
func (s *Source) Warnings() []string {
	if s.incomplete() {
		return []string{problems.ErrAlertsNotRestored.Error()}
	}
	return nil
}

// visible returns the namespaces that a request may see. If namespace is not empty, that is the only
// one, and it is an error if the caller may not see it.
func (s *Source) visible(ctx context.Context, namespace string) (alert.Visible, error) {
	scope := s.Policy.Scope(ctx)
	if namespace == "" {
		return scope.Alerts(ctx)
	}
	grant, err := scope.Samples(ctx, query.Subject{Pods: true, Namespace: namespace})
	return func(name string) bool { return name == namespace }, cmp.Or(err, grant.Refusal)
}

// An Alertmanagers is the data of /api/v1/alertmanagers.
type Alertmanagers struct {
	Active  []Alertmanager `json:"activeAlertmanagers"`
	Dropped []Alertmanager `json:"droppedAlertmanagers"`
}

// An Alertmanager has the URL that alerts are posted to.
type Alertmanager struct {
	URL string `json:"url"`
}

// Alertmanagers lists the Alertmanagers, if the caller may see the whole cluster.
func (s *Source) Alertmanagers(ctx context.Context) (Alertmanagers, error) {
	list := Alertmanagers{Active: []Alertmanager{}, Dropped: []Alertmanager{}}
	if len(s.AlertmanagerURLs) == 0 {
		return list, nil
	}
	visible, err := s.visible(ctx, "")
	if err != nil || !visible("") {
		return list, err
	}
	for _, url := range s.AlertmanagerURLs {
		list.Active = append(list.Active, Alertmanager{url})
	}
	return list, nil
}
