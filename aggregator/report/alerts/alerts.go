package alerts

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/alert"
	"github.com/rollcall-metrics/rollcall/aggregator/silence"
	"github.com/rollcall-metrics/rollcall/pkg/report/problems"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// An Alert has the fields of Prometheus' API, and then Rollcall's own.
type Alert struct {
	Labels          labels.Labels `json:"labels"`
	Annotations     labels.Labels `json:"annotations"`
	State           alert.State   `json:"state"`
	ActiveAt        time.Time     `json:"activeAt"`
	KeepFiringSince time.Time     `json:"keepFiringSince,omitzero"`
	Value           string        `json:"value"`

	// FiredAt is when the alert began to fire. It is zero while the alert is pending.
	FiredAt time.Time `json:"firedAt,omitzero"`
	// Object is the object that the labels name, if any.
	Object state.Ref `json:"object,omitzero"`
	// Level is the rank of its severity, such as critical for page.
	Level string `json:"level,omitempty"`
	// Held is the reason why the alert keeps its state without data.
	Held string `json:"held,omitempty"`
	// Recovered is set if the alert still fires, although the current states show that its fault is over.
	Recovered bool `json:"recovered,omitempty"`
	// Silence holds back the alert's notifications. It has only its end if the caller may not see it.
	Silence *silence.Silence `json:"silence,omitempty"`
	// NoReceiver is set if all receivers are limited to other namespaces, alerts or severities.
	NoReceiver bool `json:"noReceiver,omitempty"`
}

// Start returns when the alert entered its state. Its history and its notifications have the same time.
func (a *Alert) Start() time.Time {
	if a.FiredAt.IsZero() {
		return a.ActiveAt
	}
	return a.FiredAt
}

func newAlerts(all []alert.Alert) []Alert {
	list := make([]Alert, len(all))
	for i, a := range all {
		list[i] = Alert{
			Labels: a.Labels, Annotations: a.Annotations, State: a.State, ActiveAt: a.ActiveAt.UTC(), KeepFiringSince: a.KeepFiringSince.UTC(),
			Value: strconv.FormatFloat(a.Value, 'e', -1, 64), Object: silence.Subject(a.Labels), Level: a.Level().String(), Held: a.Held,
			FiredAt: a.FiredAt.UTC(),
		}
	}
	return list
}

// A List is the data of /api/v1/alerts.
type List struct {
	Alerts []Alert `json:"alerts"`
	// Total counts the alerts before the limit was applied.
	Total int `json:"total,omitempty"`
	// Enabled reports whether alerts are on.
	Enabled bool `json:"enabled,omitempty"`
	// Incomplete is set if alerts may be missing, because the aggregator has not read their stored states.
	Incomplete bool `json:"incomplete,omitempty"`
}

// Alerts returns the alerts of a namespace or, if that is empty, all that the caller may see. Firing
// and critical alerts come first. A limit of 0 returns all.
func (s *Source) Alerts(ctx context.Context, namespace string, limit int) (List, error) {
	if !s.Config.Enabled() {
		return List{Alerts: []Alert{}}, nil
	}
	visible, err := s.visible(ctx, namespace)
	if err != nil {
		return List{}, err
	}
	if err := s.awaitAlerts(ctx); err != nil {
		return List{}, err
	}
	incomplete := s.incomplete()
	all := slices.SortedFunc(slices.Values(s.Manager.Alerts(visible)), func(a, b alert.Alert) int {
		return cmp.Or(cmp.Compare(a.State, b.State), // "firing" precedes "pending"
			cmp.Compare(rank(a.Labels), rank(b.Labels)), cmp.Compare(a.Name(), b.Name()), labels.Compare(a.Labels, b.Labels))
	})
	list := List{Alerts: newAlerts(all[:min(len(all), cmp.Or(limit, len(all)))]), Total: len(all), Enabled: true, Incomplete: incomplete}
	for i, a := range list.Alerts {
		list.Alerts[i].NoReceiver = s.Delivery != nil && s.Delivery.ReachesNoReceiver(a.Labels)
	}
	s.markRecovered(ctx, namespace, all, list.Alerts)
	return list, s.addSilences(ctx, list.Alerts)
}

// markRecovered sets [Alert.Recovered]. listed describes the first alerts of all, in which the firing alerts come first.
func (s *Source) markRecovered(ctx context.Context, namespace string, all []alert.Alert, listed []Alert) {
	if s.Recoveries == nil {
		return
	}
	var firing []problems.Firing
	for _, a := range all[:len(listed)] {
		if a.State == alert.Firing {
			firing = append(firing, newFiring(&a))
		}
	}
	recovered, err := s.Recoveries.Recovered(ctx, namespace, firing)
	if err != nil {
		return // The alerts are valid without the mark, and must be listed during any outage.
	}
	for i := range recovered {
		listed[i].Recovered = recovered[i]
	}
}

// newFiring converts an alert for the list of problems. It does not set Silenced.
func newFiring(a *alert.Alert) problems.Firing {
	return problems.Firing{
		Name: a.Name(), Critical: rank(a.Labels) == critical, Object: silence.Subject(a.Labels), Container: a.Labels.Get("container"),
		Limit: problems.Limit(a.Labels.Get("limit")), Since: a.Since().Unix(), Text: Text(a.Annotations),
		Labels: distinguishing(a.Labels), Kept: !a.KeepFiringSince.IsZero() && a.Held == "", Held: a.Held != "" || a.Unconfirmed, Builtin: a.Builtin,
	}
}

// The ranks of severities, the worst first.
const (
	critical = iota
	other
	informative
	// harmless is the rank of an alert that only proves that alerting works.
	harmless
)

func rank(l labels.Labels) int {
	switch alert.LevelOf(l.Get("severity")) {
	case alert.LevelCritical:
		return critical
	case alert.LevelInfo:
		return informative
	case alert.LevelNone:
		return harmless
	}
	return other
}

// Problems returns the firing alerts that report a problem, and counts the alerts and the unusable rules.
// The counts are nil if alerts are off. The error may be [problems.ErrAlertsNotRestored], which comes with the
// firing alerts that are known.
func (s *Source) Problems(ctx context.Context, namespace string) ([]problems.Firing, *problems.Alerting, error) {
	if !s.Config.Enabled() {
		return nil, nil, nil
	}
	visible, err := s.visible(ctx, namespace)
	if err != nil {
		return nil, nil, err
	}
	if s.awaitAlerts(ctx) != nil {
		return nil, nil, problems.ErrAlertsNotRestored
	}
	incomplete := s.incomplete()
	var firing []problems.Firing
	counts := &problems.Alerting{LoadErrors: len(s.loadErrors(visible))}
	for _, a := range s.Manager.Alerts(visible) {
		if rank(a.Labels) == harmless {
			continue
		}
		if a.State == alert.Pending {
			counts.Pending++
			continue
		}
		counts.Firing++
		one := newFiring(&a)
		one.Silenced = s.Index.Find(a.Labels, a.Annotations) != nil
		if one.Silenced {
			counts.Silenced++
		}
		firing = append(firing, one)
	}
	for _, g := range s.Manager.Groups(visible) {
		for _, r := range g.Rules {
			if r.Health == alert.Failing || r.Health == alert.Unavailable {
				counts.NotEvaluated++
			}
		}
	}
	if incomplete {
		return firing, nil, problems.ErrAlertsNotRestored
	}
	return firing, counts, nil
}

// distinguishing returns an alert's labels as text, without those that a problem shows in other fields.
func distinguishing(all labels.Labels) string {
	var pairs []string
	all.Range(func(l labels.Label) {
		if !slices.Contains([]string{labels.AlertName, "severity", "namespace"}, l.Name) {
			pairs = append(pairs, l.Name+"="+strconv.Quote(l.Value))
		}
	})
	return strings.Join(pairs, ", ")
}

// Text returns the annotation that best describes an alert, or "".
func Text(annotations labels.Labels) string {
	return cmp.Or(annotations.Get("description"), annotations.Get("message"), annotations.Get("summary"))
}
