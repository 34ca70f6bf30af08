package promtest

import (
	"encoding/json"
	"errors"
	"fmt"
	"time"
)

// Rules is a response of /api/v1/rules, from an aggregator or from Prometheus.
type Rules struct {
	Data struct{ Groups []Group }
}

// A Group is a group of rules.
type Group struct {
	Name string
	// Interval is in seconds.
	Interval float64
	Rules    []Rule
	// EvaluationTime is the duration of the last evaluation, in seconds.
	EvaluationTime float64
	LastEvaluation time.Time
}

// A Rule is a rule with the outcome of its last evaluation.
type Rule struct {
	Name, Query string
	// Type is "recording" for a recording rule.
	Type string
	// Duration and KeepFiringFor are in seconds.
	Duration, KeepFiringFor float64
	Labels                  map[string]string
	Health, LastError       string
	// Warning is set only by an aggregator.
	Warning string
}

// Healthy returns an error unless there are rules, and all were evaluated successfully.
func (r *Rules) Healthy() error {
	if len(r.Data.Groups) == 0 {
		return errors.New("there are no rules")
	}
	var errs []error
	for _, g := range r.Data.Groups {
		for _, rule := range g.Rules {
			if rule.Health != "ok" {
				errs = append(errs, fmt.Errorf("the health of %s is %s: %s", rule.Name, rule.Health, rule.LastError))
			}
		}
	}
	return errors.Join(errs...)
}

// RuleFile returns a rule file with the groups. Its rules have no annotations.
func RuleFile(groups []Group) []byte {
	text := []byte("groups:\n")
	for _, g := range groups {
		text = fmt.Appendf(text, "- name: %q\n  interval: %.0fs\n  rules:\n", g.Name, g.Interval)
		for _, r := range g.Rules {
			labels, _ := json.Marshal(r.Labels) // A map of strings cannot fail.
			if r.Type == "recording" {
				text = fmt.Appendf(text, "  - {record: %q, expr: %q, labels: %s}\n", r.Name, r.Query, labels)
				continue
			}
			text = fmt.Appendf(text, "  - {alert: %q, expr: %q, for: %.0fs, keep_firing_for: %.0fs, labels: %s}\n", r.Name, r.Query, r.Duration, r.KeepFiringFor, labels)
		}
	}
	return text
}
