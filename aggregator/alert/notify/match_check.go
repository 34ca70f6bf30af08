package notify

import (
	"fmt"
	"regexp"
	"regexp/syntax"
	"slices"
	"strings"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// Names are the values that a selector can match at the moment.
type Names struct {
	// Namespaces may be incomplete, because aggregators need not watch them.
	Namespaces []string `json:"namespaces"`
	// Alerts has the names of the alerting rules.
	Alerts []string `json:"alerts"`
}

func (n Names) of(label string) []string {
	if label == labels.AlertName {
		return n.Alerts
	}
	return n.Namespaces
}

var (
	// glob matches a star that repeats a character of a name, as in Workload*.
	glob = regexp.MustCompile(`(^|[^\\])[\w-]\*`)
	// notInNamespace matches a character that the name of a Namespace cannot have.
	notInNamespace = regexp.MustCompile(`[^a-z0-9-]`)
)

// selectorWarnings describes the selectors that cannot match what they name. Unlike an invalid selector, they stay in
// force. A name that does not exist yet is no mistake. The warnings quote nothing of the file.
func selectorWarnings(receivers []*receiver, known Names) (warnings []string) {
	for _, r := range receivers {
		for i, selector := range r.matches {
			if mistake := mistakeIn(selector, known); mistake != "" {
				warnings = append(warnings, fmt.Sprintf("%s: match %d: %s", r.name, i+1, mistake))
			}
		}
	}
	return warnings
}

// mistakeIn describes the first mistake of a selector, or returns "".
func mistakeIn(selector model.Matchers, known Names) string {
	for _, m := range selector {
		if m.Type != labels.MatchEqual && m.Type != labels.MatchRegexp {
			continue
		}
		if m.Type == labels.MatchRegexp && glob.MatchString(m.Value) {
			return "a star only repeats the character before it; for any text, write .*"
		}
		if mistake := mistakeInNames(m, known); mistake != "" {
			return mistake
		}
		values := valuesOf(m)
		if len(values) > 0 && len(matching(selector, m.Name, values)) == 0 {
			return fmt.Sprintf(`it matches nothing, because all conditions on %s must hold at once; for either of two values, write %[1]s=~"a|b"`, m.Name)
		}
	}
	return ""
}

// mistakeInNames describes a name in a positive matcher that nothing can have, or returns "".
func mistakeInNames(m *labels.Matcher, known Names) string {
	names := valuesOf(m)
	if len(names) == 0 && m.Name != labels.AlertName {
		names = literalsOf(m.Value)
	}
	for _, name := range names {
		differsInCase := func(other string) bool { return strings.EqualFold(name, other) }
		switch {
		case slices.Contains(known.of(m.Name), name):
		case m.Name != labels.AlertName:
			if notInNamespace.MatchString(name) {
				return `no namespace can have that name; use lower case, and for several, write namespace=~"shop|cart" without spaces`
			}
		case name == "", name != strings.TrimSpace(name), strings.ContainsAny(name, "|,*"):
			return `no alert has that name; for several, write alertname=~"WorkloadDown|NodeNotReady" without spaces`
		case slices.ContainsFunc(known.Alerts, differsInCase):
			return "no alert has that name; write " + known.Alerts[slices.IndexFunc(known.Alerts, differsInCase)]
		}
	}
	return ""
}

// valuesOf returns all values that a positive matcher accepts, or nil if they are too many.
func valuesOf(m *labels.Matcher) []string {
	if m.Type == labels.MatchEqual {
		return []string{m.Value}
	}
	return m.SetMatches()
}

// literalsOf returns the case-sensitive texts in a valid regular expression.
func literalsOf(pattern string) (literals []string) {
	var visit func(*syntax.Regexp)
	visit = func(re *syntax.Regexp) {
		if re.Op == syntax.OpLiteral && re.Flags&syntax.FoldCase == 0 {
			literals = append(literals, string(re.Rune))
		}
		for _, sub := range re.Sub {
			visit(sub)
		}
	}
	if re, err := syntax.Parse(pattern, syntax.Perl); err == nil {
		visit(re)
	}
	return literals
}

// matching returns the values of a label that a selector accepts.
func matching(selector model.Matchers, label string, values []string) []string {
	return slices.DeleteFunc(slices.Clone(values), func(value string) bool {
		return slices.ContainsFunc(selector, func(m *labels.Matcher) bool { return m.Name == label && !m.Matches(value) })
	})
}
