package alerts

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/alert"
	"github.com/rollcall-metrics/rollcall/aggregator/alert/history"
	"github.com/rollcall-metrics/rollcall/aggregator/promql"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/selector"
	"github.com/rollcall-metrics/rollcall/aggregator/silence"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// describedGaps limits the unrecorded periods, and the namespaces with a cut, that a warning names.
const describedGaps = 3

// maxStartMargin is the longest unrecorded time at the start of a request that is not reported, in seconds.
const maxStartMargin = 60

// maxFirstEvaluation is how long after an installation's first samples its history of alerts may begin, in seconds.
// The aggregators start with the agents, but then wait for their lists and the roster. A longer delay is reported.
const maxFirstEvaluation = 180

// A HistoryRequest selects past alerts.
type HistoryRequest struct {
	Start, End time.Time
	// Namespace, if not empty, is the only one.
	Namespace string
	// Selectors, if there are any, select the alerts whose labels match one of them.
	Selectors []selector.Selector
	// OnlyFired omits the alerts that were only pending.
	OnlyFired bool
	// Limit is the most alerts to return, or 0 for all.
	Limit int
}

// A History is the data of /api/v1/alerts/history.
type History struct {
	// Alerts begins with those that changed last. Total counts them before the limit was applied.
	Alerts []PastAlert `json:"alerts"`
	Total  int         `json:"total,omitempty"`
	// Enabled reports whether alerts are on.
	Enabled bool `json:"enabled,omitempty"`
	// Begins is the start of all history, if the requested time starts before that.
	Begins time.Time `json:"begins,omitzero"`
	// Unrecorded lists the periods since then in which any alert may be missing.
	Unrecorded []Period `json:"unrecorded,omitempty"`
	// Cut lists the namespaces that have lost alerts of the requested time for lack of room.
	Cut []Cut `json:"cut,omitempty"`
}

// A Cut is the time until which the history of a namespace, or of the alerts without one, is incomplete.
type Cut struct {
	Namespace string    `json:"namespace,omitempty"`
	Until     time.Time `json:"until"`
}

// A PastAlert is an alert with its states in the requested time.
type PastAlert struct {
	Labels labels.Labels `json:"labels"`
	Object state.Ref     `json:"object,omitzero"`
	// Fired is how often the alert fired, and Seconds for how long. SilencedSeconds is the silenced part of that.
	Fired           int   `json:"fired"`
	Seconds         int64 `json:"seconds"`
	SilencedSeconds int64 `json:"silencedSeconds"`
	// Periods is in order. The first and the last may reach beyond the requested time.
	Periods []StatePeriod `json:"periods"`
}

// A StatePeriod is the time between two transitions of an alert.
type StatePeriod struct {
	Period
	State    alert.State `json:"state"`
	Silenced bool        `json:"silenced,omitempty"`
}

// PastAlerts returns the part of the history that the caller may see.
func (s *Source) PastAlerts(ctx context.Context, q HistoryRequest) (History, error) {
	requested := period.Period{From: q.Start.Unix(), To: q.End.Unix()}
	if requested.Empty() || requested.From < 0 {
		return History{}, promql.Invalidf(`invalid parameter "start": it must be in the past, before the end, and not before 1970`)
	}
	list := History{Alerts: []PastAlert{}, Enabled: s.Config.Enabled()}
	if !list.Enabled {
		return list, nil
	}
	visible, err := s.visible(ctx, q.Namespace)
	if err != nil {
		return History{}, err
	}
	if err := s.awaitAlerts(ctx); err != nil {
		return History{}, err
	}
	result := s.Past.Read(requested, visible)
	for l, episodes := range result.Episodes {
		if err := ctx.Err(); err != nil {
			return History{}, fmt.Errorf("select past alerts: %w", err)
		}
		if a := newPastAlert(l, episodes, requested); q.selects(a) {
			list.Alerts = append(list.Alerts, a)
		}
	}
	slices.SortFunc(list.Alerts, func(a, b PastAlert) int {
		return cmp.Or(b.lastStart().Compare(a.lastStart()), labels.Compare(a.Labels, b.Labels))
	})
	list.Total = len(list.Alerts)
	if q.Limit > 0 {
		list.Alerts = list.Alerts[:min(list.Total, q.Limit)]
	}
	// A period as long as the retention may start a moment before the history.
	margin := min(maxStartMargin, (requested.To-requested.From)/100)
	for _, p := range result.Unrecorded {
		if p.To > requested.From+margin {
			list.Unrecorded = append(list.Unrecorded, newPeriod(p))
		}
	}
	for _, namespace := range slices.Sorted(maps.Keys(result.Cut)) {
		list.Cut = append(list.Cut, Cut{Namespace: namespace, Until: newPeriod(result.Cut[namespace]).To})
	}
	if s.Oldest != nil {
		list.findBeginning(requested, s.Oldest())
	}
	return list, nil
}

// findBeginning sets Begins in place of the unrecorded time before all history. oldest is from [Source.Oldest].
func (h *History) findBeginning(requested period.Period, oldest int64) {
	if len(h.Unrecorded) == 0 || h.Unrecorded[0].From.Unix() > requested.From {
		return
	}
	recorded := h.Unrecorded[0].To.Unix()
	switch {
	case recorded < requested.To && recorded <= oldest+maxFirstEvaluation:
		h.Begins = h.Unrecorded[0].To
	case recorded <= oldest: // All of the requested time precedes the history.
		h.Begins = time.Unix(oldest, 0).UTC()
	default:
		return
	}
	h.Unrecorded = h.Unrecorded[1:]
}

func (q *HistoryRequest) selects(a PastAlert) bool {
	if q.OnlyFired && a.Fired == 0 {
		return false
	}
	matches := func(s selector.Selector) bool { return s.Matches(a.Labels) }
	return len(q.Selectors) == 0 || slices.ContainsFunc(q.Selectors, matches)
}

func newPastAlert(l labels.Labels, episodes []history.Episode, requested period.Period) PastAlert {
	a := PastAlert{Labels: l, Object: silence.Subject(l)}
	add := func(during period.Set, s alert.State, silenced bool) {
		for _, p := range during {
			if p.From < requested.To && p.To > requested.From {
				a.Periods = append(a.Periods, StatePeriod{Period: newPeriod(p), State: s, Silenced: silenced})
			}
		}
	}
	for _, e := range episodes {
		firing := e.Firing.Within(requested)
		a.Fired += len(firing)
		a.Seconds += firing.Seconds()
		a.SilencedSeconds += firing.Intersect(e.Silenced).Seconds()
		add(e.Pending().Subtract(e.Silenced), alert.Pending, false)
		add(e.Pending().Intersect(e.Silenced), alert.Pending, true)
		add(e.Firing.Subtract(e.Silenced), alert.Firing, false)
		add(e.Firing.Intersect(e.Silenced), alert.Firing, true)
	}
	slices.SortFunc(a.Periods, func(x, y StatePeriod) int { return x.From.Compare(y.From) })
	return a
}

func (a PastAlert) lastStart() time.Time { return a.Periods[len(a.Periods)-1].From }

func newPeriod(p period.Period) Period {
	converted := Period{From: time.Unix(p.From, 0).UTC()}
	if p.To != history.Ongoing {
		converted.To = time.Unix(p.To, 0).UTC()
	}
	return converted
}

// Warnings describes Unrecorded and Cut.
func (h *History) Warnings() []string {
	var unrecorded, cut []string
	for _, p := range h.Unrecorded {
		unrecorded = append(unrecorded, "from "+p.From.Format(time.RFC3339)+" to "+p.To.Format(time.RFC3339))
	}
	for _, c := range h.Cut {
		cut = append(cut, "for "+cmp.Or(c.Namespace, "the cluster")+" until "+c.Until.Format(time.RFC3339))
	}
	return slices.Concat(describeGaps(unrecorded, coverage.WhyAlertsUnrecorded), describeGaps(cut, coverage.WhyAlertsCut))
}

// describeGaps returns one warning, or none if there are no gaps.
func describeGaps(gaps []string, why string) []string {
	if len(gaps) == 0 {
		return nil
	}
	text := strings.Join(gaps[:min(len(gaps), describedGaps)], ", ")
	if len(gaps) > describedGaps {
		text += fmt.Sprintf(" and %d more", len(gaps)-describedGaps)
	}
	return []string{"the history of alerts is incomplete " + text + ": " + why}
}
