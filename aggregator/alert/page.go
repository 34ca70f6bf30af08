package alert

import (
	"fmt"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
)

// maxProblems limits the failing rules and sources that the debug page lists as problems.
const maxProblems = 20

type pageData struct {
	obs.Problems `json:"problems"`
	Since        time.Time  `json:"evaluatingSince,omitzero"`
	Store        string     `json:"store"`
	Pending      int        `json:"pending"`
	Firing       int        `json:"firing"`
	Rules        []pageRule `json:"rules"`
}

type pageRule struct {
	Origin    string    `json:"origin"`
	Group     string    `json:"group"`
	Name      string    `json:"name"`
	Health    Health    `json:"health"`
	State     State     `json:"state"`
	Alerts    int       `json:"alerts"`
	Held      int       `json:"held"`
	Evaluated time.Time `json:"evaluated,omitzero"`
	TookMs    int64     `json:"tookMs"`
	Error     string    `json:"error,omitempty"`
	Warning   string    `json:"warning,omitempty"`
}

// Page returns the debug page of the rules.
func (m *Manager) Page() obs.Page {
	return obs.Page{Name: "alerts", Title: "Alerting rules, and the outcome of their last evaluation", Data: func() any { return m.page() }}
}

func (m *Manager) page() pageData {
	v := m.view.Load()
	p := pageData{Problems: obs.Problems{}, Since: v.started, Pending: v.count(Pending), Firing: v.count(Firing), Rules: []pageRule{}}
	problem := func(format string, args ...any) {
		if len(p.Problems) < maxProblems {
			p.Problems = append(p.Problems, fmt.Sprintf(format, args...))
		}
	}
	switch {
	case m.env.Store == nil:
		p.Store = "none, so alerts wait anew after a restart"
	case v.store.err != nil:
		p.Store = "failing"
		problem("alerts will wait anew after a restart: %v", v.store.err)
	case v.store.omitted > 0:
		p.Store = "full"
		problem("%d alerts do not fit into the store, and will wait anew after a restart; aggregate in the rules with the most alerts", v.store.omitted)
	case v.store.restored:
		p.Store = "in use"
	default:
		p.Store = "not read yet"
	}
	if v.started.IsZero() {
		problem("no rule is evaluated until the aggregator is ready; see /readyz")
	}
	if v.unloaded > 0 {
		problem("%d stored alerts keep their state until their rules are loaded, for at most %v", v.unloaded, maxUnloaded)
	}
	for _, err := range m.env.Rules.Errors() {
		problem("rules failed to load: %v", err)
	}
	for _, g := range v.groups {
		for _, r := range g.Rules {
			row := pageRule{g.Origin, g.Name, r.Name(), r.Health, r.State, len(r.Alerts), 0, r.Evaluated, r.Took.Milliseconds(), r.Error, r.Warnings()}
			for _, a := range r.Alerts {
				if a.Held != "" {
					row.Held++
				}
			}
			p.Rules = append(p.Rules, row)
			if r.Health == Failing {
				problem("the rule %s of %s fails: %s", r.Name(), g.Origin, r.Error)
			}
		}
	}
	return p
}

type metrics struct {
	duration prometheus.Histogram
	missed   prometheus.Counter
}

func newMetrics(m *Manager, reg prometheus.Registerer) metrics {
	with := promauto.With(reg)
	for _, health := range []Health{Unknown, OK, Failing, Unavailable, Replaced} {
		with.NewGaugeFunc(prometheus.GaugeOpts{
			Name: "rollcall_alert_rules", Help: "Rules, by the outcome of their last evaluation.", ConstLabels: prometheus.Labels{"health": string(health)},
		}, func() float64 { return float64(m.CountRules(health)) })
	}
	for _, state := range []State{Pending, Firing} {
		with.NewGaugeFunc(prometheus.GaugeOpts{
			Name: "rollcall_alerts", Help: "Pending and firing alerts.", ConstLabels: prometheus.Labels{"state": string(state)},
		}, func() float64 { return float64(m.view.Load().count(state)) })
	}
	with.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "rollcall_alert_store_failing", Help: "1 if the states of alerts cannot be read or written, and so would not survive a restart.",
	}, func() float64 {
		if m.view.Load().store.err != nil {
			return 1
		}
		return 0
	})
	return metrics{
		duration: with.NewHistogram(prometheus.HistogramOpts{
			Name: "rollcall_alert_evaluation_duration_seconds", Help: "Time to evaluate all rules that are due at once.", Buckets: []float64{0.01, 0.1, 1, 5, 15, 60},
		}),
		missed: with.NewCounter(prometheus.CounterOpts{
			Name: "rollcall_alert_evaluations_missed_total", Help: "Evaluations of rules that were skipped because an earlier one took too long.",
		}),
	}
}

// CountRules returns the number of rules with a health.
func (m *Manager) CountRules(health Health) (n int) {
	for _, g := range m.Groups(nil) {
		for i := range g.Rules {
			if g.Rules[i].Health == health {
				n++
			}
		}
	}
	return n
}
