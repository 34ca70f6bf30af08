package alerts

import (
	"context"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/alert"
	"github.com/rollcall-metrics/rollcall/aggregator/promql"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/selector"
	"github.com/rollcall-metrics/rollcall/pkg/report/problems"
)

// The values of [Rule.Type].
const (
	Alerting  = "alerting"
	Recording = "recording"
)

// Rules is the data of /api/v1/rules.
type Rules struct {
	Groups    []Group `json:"groups"`
	NextToken string  `json:"groupNextToken,omitempty"`

	// Enabled reports whether alerts are on.
	Enabled    bool        `json:"enabled,omitempty"`
	LoadErrors []LoadError `json:"loadErrors,omitempty"`
	// BuiltinCharts has the charts of the built-in rules among [Filter.Names], even if these are off.
	BuiltinCharts map[string]Chart `json:"builtinCharts,omitempty"`
	// Warnings belong to the response. There is one if the rules lack their alerts.
	Warnings []string `json:"-"`
}

// A LoadError describes a file or an object whose rules failed to load.
type LoadError struct {
	File  string `json:"file"`
	Error string `json:"error"`
	// Stale reports whether an earlier version is still in use.
	Stale bool `json:"stale,omitempty"`
}

// A Group is a group of rules in Prometheus' API. Durations are in seconds.
type Group struct {
	Name           string    `json:"name"`
	File           string    `json:"file"`
	Rules          []Rule    `json:"rules"`
	Interval       float64   `json:"interval"`
	Limit          int       `json:"limit"`
	EvaluationTime float64   `json:"evaluationTime"`
	LastEvaluation time.Time `json:"lastEvaluation"`
}

// A Rule has the fields of Prometheus' API, and then Rollcall's own. Durations are in seconds.
type Rule struct {
	Type   string        `json:"type"`
	Name   string        `json:"name"`
	Query  string        `json:"query"`
	Labels labels.Labels `json:"labels"`
	*AlertingRule
	// Health is never [alert.Unavailable], which clients of Prometheus do not know. Such a rule
	// is [alert.Failing], and has Missing. Likewise, an [alert.Replaced] rule is [alert.OK], and has ReplacedBy.
	Health         alert.Health `json:"health"`
	LastError      string       `json:"lastError,omitempty"`
	EvaluationTime float64      `json:"evaluationTime"`
	LastEvaluation time.Time    `json:"lastEvaluation"`

	// Missing lists the metrics, selectors or sources without which the rule is not evaluated.
	Missing []string `json:"missing,omitempty"`
	// ReplacedBy names the twins that are evaluated instead of the rule.
	ReplacedBy []string `json:"replacedBy,omitempty"`
	// Warning describes the data that the last evaluation lacked, and the selectors that can never match.
	Warning string `json:"warning,omitempty"`
}

// An AlertingRule has the fields that recording rules lack.
type AlertingRule struct {
	State         alert.State   `json:"state"`
	Duration      float64       `json:"duration"`
	KeepFiringFor float64       `json:"keepFiringFor"`
	Annotations   labels.Labels `json:"annotations"`
	Alerts        []Alert       `json:"alerts"`

	// PartialState is set if State and Alerts cover only some namespaces, although the rule may fire for any.
	PartialState bool `json:"partialState,omitempty"`
	// Chart is set only on request.
	Chart *Chart `json:"chart,omitempty"`
}

// A Filter selects rules. The zero Filter selects all.
type Filter struct {
	// Namespace selects the view of a caller who may see only that namespace.
	Namespace string
	// Type is [Alerting], [Recording] or empty.
	Type                 string
	Names, Groups, Files []string
	// Selectors select the rules whose own labels match one of them.
	Selectors     []selector.Selector
	ExcludeAlerts bool
	// Charts requests [AlertingRule.Chart].
	Charts bool
	// GroupLimit, unless it is 0, is the size of a page. Token is [Rules.NextToken] of the previous one.
	GroupLimit int
	Token      string
}

// Rules returns the rules that the caller may see. It omits groups without a selected rule.
func (s *Source) Rules(ctx context.Context, f Filter) (Rules, error) {
	list := Rules{Groups: []Group{}, Enabled: s.Config.Enabled()}
	if f.Charts {
		list.BuiltinCharts = maps.Clone(builtinCharts())
		maps.DeleteFunc(list.BuiltinCharts, func(name string, _ Chart) bool { return !slices.Contains(f.Names, name) })
	}
	if !list.Enabled {
		return list, nil
	}
	visible, err := s.visible(ctx, f.Namespace)
	if err != nil {
		return Rules{}, err
	}
	list.LoadErrors = s.loadErrors(visible)
	if s.awaitAlerts(ctx) != nil {
		list.Warnings = []string{problems.ErrAlertsNotRestored.Error()}
	}
	groups := s.Manager.Groups(visible)
	if f.Token != "" {
		first := slices.IndexFunc(groups, func(g alert.GroupStatus) bool { return tokenOf(g) == f.Token })
		if first < 0 {
			return Rules{}, promql.Invalidf(`invalid parameter "group_next_token": no group has it; the rules may have changed`)
		}
		groups = groups[first:]
	}
	for _, g := range groups {
		group := f.group(g)
		if len(group.Rules) == 0 {
			continue
		}
		if f.GroupLimit > 0 && len(list.Groups) == f.GroupLimit {
			list.NextToken = tokenOf(g)
			break
		}
		list.Groups = append(list.Groups, group)
	}
	return list, nil
}

func tokenOf(g alert.GroupStatus) string {
	return fmt.Sprintf("%x", sha256.Sum256([]byte(g.Origin+"\x00"+g.Name)))
}

func (s *Source) loadErrors(visible alert.Visible) (list []LoadError) {
	if s.LoadErrors == nil {
		return nil
	}
	for _, e := range s.LoadErrors() {
		if visible(e.Namespace) {
			list = append(list, LoadError{File: e.Origin, Error: e.Err.Error(), Stale: e.Stale})
		}
	}
	return list
}

// group returns a group with the rules that the filter selects.
func (f *Filter) group(g alert.GroupStatus) Group {
	group := Group{Name: g.Name, File: g.Origin, Interval: g.Interval.Seconds(), Limit: g.Limit, EvaluationTime: g.Took.Seconds(), LastEvaluation: g.Evaluated.UTC()}
	if !among(f.Groups, g.Name) || !among(f.Files, g.Origin) {
		return group
	}
	for _, status := range g.Rules {
		if f.ExcludeAlerts {
			status.Alerts = nil
		}
		r := newRule(status)
		matches := len(f.Selectors) == 0 || slices.ContainsFunc(f.Selectors, func(s selector.Selector) bool { return s.Matches(r.Labels) })
		if matches && among(f.Names, r.Name) && (f.Type == "" || f.Type == r.Type) {
			if f.Charts && r.AlertingRule != nil {
				r.Chart = new(ChartOf(g.Origin, r.Name, r.Query))
			}
			group.Rules = append(group.Rules, r)
		}
	}
	return group
}

// among reports whether a list is empty or contains a value.
func among(list []string, value string) bool { return len(list) == 0 || slices.Contains(list, value) }

func newRule(s alert.RuleStatus) Rule {
	r := Rule{
		Type: Recording, Name: s.Name(), Query: s.Expr, Labels: labels.FromMap(s.Labels), Health: s.Health, LastError: s.Error,
		EvaluationTime: s.Took.Seconds(), LastEvaluation: s.Evaluated.UTC(), Missing: s.Missing, Warning: s.Warnings(),
	}
	if r.Health == alert.Unavailable {
		r.Health = alert.Failing
	}
	if r.Health == alert.Replaced {
		r.Health = alert.OK
		r.ReplacedBy = s.ReplacedBy
	}
	if s.Alert != "" {
		r.Type, r.AlertingRule = Alerting, &AlertingRule{
			State: s.State, Duration: s.For.Seconds(), KeepFiringFor: s.KeepFiringFor.Seconds(),
			Annotations: labels.FromMap(s.Annotations), Alerts: newAlerts(s.Alerts), PartialState: s.PartialState,
		}
	}
	return r
}
