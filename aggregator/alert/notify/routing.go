package notify

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/alert"
	"github.com/rollcall-metrics/rollcall/pkg/model"
)

const (
	// debugAddress is the default of the aggregator's --debug-listen.
	debugAddress = "127.0.0.1:9811"
	// maxShown is the number of names that a description of a selector lists.
	maxShown = 10
	// maxObstacles is the number of rules for which a warning gives the reason.
	maxObstacles = 3
)

// A routing is the part of /debug/notifications that test-message reads from the aggregator in its pod.
type routing struct {
	Names
	// Alertmanagers has the URLs without credentials.
	Alertmanagers []string `json:"alertmanagers,omitempty"`
	// HeadersDirectory and Labels are --alertmanager-headers and --alert-labels.
	HeadersDirectory string            `json:"headersDirectory,omitempty"`
	Labels           map[string]string `json:"labels,omitempty"`
}

// fetchRouting returns the routing of the aggregator at [debugAddress].
func fetchRouting(ctx context.Context, dial dialFunc) (*routing, error) {
	u := &url.URL{Scheme: "http", Host: debugAddress, Path: "/debug/notifications"}
	response, err := send(ctx, newClient(dial, sendTimeout), http.MethodGet, u, nil, nil)
	if refused, _ := errors.AsType[refusal](err); refused.status == http.StatusNotFound {
		return nil, errors.New("its alerts are off")
	}
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	var page struct{ Routing *routing }
	if json.NewDecoder(io.LimitReader(response.Body, maxList)).Decode(&page) != nil || page.Routing == nil {
		return nil, errors.New("its response lacks the namespaces and rules")
	}
	return page.Routing, nil
}

// describeMatches returns a line for each selector of a receiver, with the names that it matches.
func (r *receiver) describeMatches(current Names) (lines []string) {
	if !r.isLimited {
		lines = append(lines, "gets all namespaces and rules")
	}
	for i, selector := range r.matches {
		rules := "all rules"
		if hasCondition(selector, labels.AlertName) {
			reached, _ := reach(selector, r.minLevel, current.Rules)
			rules = describeShare(reached, current.of(labels.AlertName), "rules")
		}
		lines = append(lines, fmt.Sprintf("match %d selects %s, and %s", i+1, describeNamespaces(selector, current.Namespaces), rules))
	}
	if r.minLevel > alert.LevelNone {
		lines = append(lines, "only from the severity "+r.minLevel.String())
	}
	return lines
}

func hasCondition(selector model.Matchers, label string) bool {
	return slices.ContainsFunc(selector, func(m *labels.Matcher) bool { return m.Name == label })
}

// describeNamespaces describes the current namespaces that a selector accepts.
func describeNamespaces(selector model.Matchers, current []string) string {
	const without = "the alerts without a namespace"
	names := matching(selector, model.NamespaceLabel, current)
	switch {
	case !hasCondition(selector, model.NamespaceLabel):
		return "all namespaces"
	case !accepts(selector, model.NamespaceLabel, ""):
		return describeShare(names, current, "namespaces")
	case len(names) == 0:
		return without
	}
	return describeShare(names, current, "namespaces") + " plus " + without
}

// describeShare describes some of the current values of a label. plural names those values.
func describeShare(names, current []string, plural string) string {
	if len(names) == 0 {
		return fmt.Sprintf("NONE of the %d current %s", len(current), plural)
	}
	return fmt.Sprintf("%d of %d %s (%s)", len(names), len(current), plural, listSome(names, maxShown, ", "))
}

// checkToday describes what a receiver selects in vain with the current namespaces and rules. That may change without
// a change of the receiver, so these are warnings. It returns an error instead if no rule can reach the receiver.
func (r *receiver) checkToday(current Names) (warnings []string, _ error) {
	if len(current.Rules) == 0 {
		return []string{"the aggregator has not loaded any alerting rule"}, nil
	}
	selectors := r.matches
	if !r.isLimited {
		selectors = []model.Matchers{nil}
	}
	isReached := false
	for i, selector := range selectors {
		reached, _ := reach(selector, r.minLevel, current.Rules)
		isReached = isReached || len(reached) > 0
		if r.mistakeIn(selector, current) != "" { // [selectorWarnings] has it.
			continue
		}
		for _, gap := range slices.Concat(r.missingRules(selector, current), missingNamespaces(selector, current)) {
			if r.isLimited {
				gap = fmt.Sprintf("match %d: %s", i+1, gap)
			}
			warnings = append(warnings, gap)
		}
	}
	if !isReached && len(warnings) > 0 {
		return nil, errors.New("it gets no alert of any current rule: " + strings.Join(warnings, "; "))
	}
	return warnings, nil
}

// missingRules describes the rules that a selector names in vain, or why it matches no rule.
func (r *receiver) missingRules(selector model.Matchers, current Names) (gaps []string) {
	const advice = "; check the spelling, unless the rule is disabled, replaced by its twin or yet to be written"
	reached, obstacles := reach(selector, r.minLevel, current.Rules)
	named := namedValues(selector, labels.AlertName)
	for _, name := range named {
		if slices.Contains(reached, name) {
			continue
		}
		rules := slices.DeleteFunc(slices.Clone(current.Rules), func(rule Rule) bool { return rule.Name != name })
		if len(rules) == 0 {
			gaps = append(gaps, fmt.Sprintf("no rule is named %q%s", name, advice))
		} else {
			gaps = append(gaps, rules[0].obstacle(selector, r.minLevel))
		}
	}
	switch {
	case len(named) > 0 || len(reached) > 0:
		return gaps
	case len(obstacles) > 0:
		return []string{listSome(obstacles, maxObstacles, "; ")}
	}
	return []string{"no rule has such a name" + advice}
}

// missingNamespaces describes the namespaces that a selector names in vain, or that it matches none.
func missingNamespaces(selector model.Matchers, names Names) (gaps []string) {
	const advice = "; check the spelling, unless it is yet to be created"
	if names.LacksNamespaces {
		return nil
	}
	current := names.Namespaces
	named := namedValues(selector, model.NamespaceLabel)
	for _, name := range named {
		if name != "" && !slices.Contains(current, name) {
			gaps = append(gaps, fmt.Sprintf("the namespace %q does not exist%s", name, advice))
		}
	}
	matchesNone := len(matching(selector, model.NamespaceLabel, current)) == 0 && !accepts(selector, model.NamespaceLabel, "")
	if len(named) == 0 && matchesNone {
		return []string{"no namespace has such a name" + advice}
	}
	return gaps
}
