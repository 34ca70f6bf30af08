package notify

import (
	"errors"
	"slices"
	"strings"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/expression"
	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// onlyPrefix begins the URL of a receiver with the option match. Earlier versions ignore an unknown option, and would send
// it the alerts of all namespaces. They refuse this scheme.
const onlyPrefix = "only+"

// addMatch parses the value of the option match. It accepts only the labels of a group, so a receiver gets all of a
// group or nothing. Its errors quote nothing.
func (r *receiver) addMatch(text string) error {
	r.isLimited = true // A mistake must not send it the alerts of other teams.
	if !r.hasOnlyPrefix {
		return errors.New("a receiver with the option match needs " + onlyPrefix + " before its URL, and gets nothing without it")
	}
	ms, err := expression.NewParser().ParseMetricSelector(text)
	isOther := func(m *labels.Matcher) bool { return m.Name != "namespace" && m.Name != labels.AlertName }
	if err != nil || len(ms) == 0 || slices.ContainsFunc(ms, isOther) {
		return errors.New(`match needs a selector of the labels namespace and alertname, such as {namespace=~"shop|cart"}; other routing needs an Alertmanager`)
	}
	isPattern := func(m *labels.Matcher) bool {
		isLiteral := m.Type == labels.MatchEqual || m.Type == labels.MatchNotEqual
		return isLiteral && m.Name == "namespace" && strings.ContainsAny(m.Value, "|*, ")
	}
	if slices.ContainsFunc(ms, isPattern) {
		return errors.New(`no namespace can have that name; for several, write namespace=~"shop|cart"`)
	}
	r.matches = append(r.matches, ms)
	return nil
}

// wants reports whether the receiver gets the alerts of a group.
func (r *receiver) wants(s subject) bool {
	if !r.isLimited {
		return true
	}
	l := labels.FromMap(s.Labels)
	return slices.ContainsFunc(r.matches, func(ms model.Matchers) bool { return ms.MatchSeries(l) })
}

// isUnwanted reports whether there are receivers, and the options match exclude a group from all of them.
func isUnwanted(receivers []*receiver, s subject) bool {
	return len(receivers) > 0 && !slices.ContainsFunc(receivers, func(r *receiver) bool { return r.wants(s) })
}
