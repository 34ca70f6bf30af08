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

	"github.com/rollcall-metrics/rollcall/pkg/model"
)

const (
	// debugAddress is the default of the aggregator's --debug-listen.
	debugAddress = "127.0.0.1:9811"
	// maxShown is the number of names that a description of a selector lists.
	maxShown = 10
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
		return []string{"gets all namespaces and rules"}
	}
	for i, selector := range r.matches {
		namespaces := describeMatching(selector, model.NamespaceLabel, current.Namespaces, "namespaces")
		rules := describeMatching(selector, labels.AlertName, current.Alerts, "rules")
		line := fmt.Sprintf("match %d selects %s, and %s", i+1, namespaces, rules)
		lines = append(lines, line)
	}
	return lines
}

// describeMatching describes the current values of a label that a selector accepts. plural names those values.
func describeMatching(selector model.Matchers, label string, current []string, plural string) string {
	if !slices.ContainsFunc(selector, func(m *labels.Matcher) bool { return m.Name == label }) {
		return "all " + plural
	}
	names := matching(selector, label, current)
	shown := slices.Clone(names[:min(len(names), maxShown)])
	if len(names) > len(shown) {
		shown = append(shown, fmt.Sprintf("%d more", len(names)-len(shown)))
	}
	var parts []string
	if len(names) > 0 {
		parts = append(parts, fmt.Sprintf("%d of %d %s (%s)", len(names), len(current), plural, strings.Join(shown, ", ")))
	}
	if label == model.NamespaceLabel && len(matching(selector, label, []string{""})) > 0 {
		parts = append(parts, "the alerts without a namespace")
	}
	if len(parts) == 0 {
		return fmt.Sprintf("NONE of the %d current %s", len(current), plural)
	}
	return strings.Join(parts, " plus ")
}
