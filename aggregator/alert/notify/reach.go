package notify

import (
	"fmt"
	"slices"
	"strings"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/alert"
	"github.com/rollcall-metrics/rollcall/aggregator/alert/rule"
	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// A Rule describes the labels that the alerts of a rule can have. A zero field rules out nothing.
type Rule struct {
	Name    string `json:"name"`
	Builtin bool   `json:"builtin,omitempty"`
	// Severity is set if all alerts have the same.
	Severity string `json:"severity,omitempty"`
	// Namespace is set if all alerts have the same. It points to "" if they have none.
	Namespace *string `json:"namespace,omitempty"`
	// Namespaced is set if each alert has some namespace.
	Namespaced bool `json:"namespaced,omitempty"`
}

// DescribeRule describes an alerting rule. namespace is [rule.Group.Namespace], and external is [alert.Config.Labels].
func DescribeRule(r rule.Rule, source rule.Source, namespace string, external map[string]string) Rule {
	literal := func(label string) string {
		if strings.Contains(r.Labels[label], "{{") {
			return ""
		}
		return r.Labels[label]
	}
	d := Rule{Name: r.Alert, Builtin: source == rule.FromBuiltin, Severity: literal("severity")}
	switch {
	case namespace != "":
		d.Namespace = &namespace
	case literal(model.NamespaceLabel) != "":
		d.Namespace = new(literal(model.NamespaceLabel))
	case !d.Builtin:
	// A built-in rule names the labels of its alerts in its expression, and links to their object.
	case !strings.Contains(r.Expr, model.NamespaceLabel):
		d.Namespace = new(external[model.NamespaceLabel])
	default:
		link := r.Annotations["link"]
		d.Namespaced = strings.Contains(link, "/#/pod/") || strings.Contains(link, "/#/workload/") || strings.Contains(link, "/#/ns/")
	}
	return d
}

func builtinRules() (rules []Rule) {
	for _, g := range slices.Concat(rule.Builtin(), rule.BuiltinOfScraping()) {
		for _, r := range g.Rules {
			rules = append(rules, DescribeRule(r, g.Source, "", nil))
		}
	}
	return rules
}

// obstacle returns why no alert of the rule passes a selector's conditions on the namespace and a lowest level, or "".
func (r Rule) obstacle(selector model.Matchers, minLevel alert.Level) string {
	level := alert.LevelCritical
	if r.Severity != "" {
		level = alert.LevelOf(r.Severity)
	}
	isExcluded := r.Namespace != nil && !accepts(selector, model.NamespaceLabel, *r.Namespace)
	switch {
	case level == alert.LevelNone:
		return r.Name + " has the severity none, so only an Alertmanager gets it"
	case isExcluded && *r.Namespace == "":
		return r.Name + " never has a namespace"
	case isExcluded:
		return r.Name + " fires only in the namespace " + *r.Namespace
	case r.Namespaced && !acceptsSomeNamespace(selector):
		return r.Name + " always has a namespace"
	case level < minLevel:
		return fmt.Sprintf("%s has the severity %s, which is below min-severity", r.Name, level)
	}
	return ""
}

// reach returns the sorted names of the rules whose alerts can pass a selector and a lowest level. It also returns
// the obstacles of the other rules whose names the selector accepts.
func reach(selector model.Matchers, minLevel alert.Level, rules []Rule) (names, obstacles []string) {
	for _, r := range rules {
		if !accepts(selector, labels.AlertName, r.Name) {
			continue
		}
		if obstacle := r.obstacle(selector, minLevel); obstacle != "" {
			obstacles = append(obstacles, obstacle)
		} else {
			names = append(names, r.Name)
		}
	}
	slices.Sort(names)
	slices.Sort(obstacles)
	return slices.Compact(names), slices.Compact(obstacles)
}

// acceptsSomeNamespace reports whether a selector may accept an alert that has a namespace.
func acceptsSomeNamespace(selector model.Matchers) bool {
	if values := namedValues(selector, model.NamespaceLabel); len(values) > 0 {
		return slices.ContainsFunc(values, func(value string) bool { return value != "" })
	}
	return !slices.ContainsFunc(selector, func(m *labels.Matcher) bool {
		return m.Name == model.NamespaceLabel && m.Type == labels.MatchNotRegexp && m.Value == ".+"
	})
}

// namedValues returns the values of a label that a selector lists and accepts. It returns nil for a pattern.
func namedValues(selector model.Matchers, label string) []string {
	for _, m := range selector {
		isPositive := m.Type == labels.MatchEqual || m.Type == labels.MatchRegexp
		if m.Name == label && isPositive && len(valuesOf(m)) > 0 {
			return matching(selector, label, valuesOf(m))
		}
	}
	return nil
}

// listSome joins the first limit texts, and counts the others.
func listSome(texts []string, limit int, separator string) string {
	shown := slices.Clone(texts[:min(len(texts), limit)])
	if len(texts) > limit {
		shown = append(shown, fmt.Sprintf("%d more", len(texts)-limit))
	}
	return strings.Join(shown, separator)
}
