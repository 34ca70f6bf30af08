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
	Namespaces []string `json:"namespaces"`
	// LacksNamespaces is set if Namespaces are not watched. The list then has only the namespaces of current alerts.
	LacksNamespaces bool `json:"lacksNamespaces,omitempty"`
	// Rules has the alerting rules that are evaluated. Several may have the same name.
	Rules []Rule `json:"rules"`
}

// of returns the sorted values of a label.
func (n Names) of(label string) (values []string) {
	if label != labels.AlertName {
		return n.Namespaces
	}
	for _, r := range n.Rules {
		values = append(values, r.Name)
	}
	slices.Sort(values)
	return slices.Compact(values)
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
			if mistake := r.mistakeIn(selector, known); mistake != "" {
				warnings = append(warnings, fmt.Sprintf("%s: match %d: %s", r.name, i+1, mistake))
			}
		}
	}
	return warnings
}

// mistakeIn describes the first mistake of a selector, or returns "".
func (r *receiver) mistakeIn(selector model.Matchers, known Names) string {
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
	// Users can change their own rules, so only the built-in ones prove a mistake.
	named := namedValues(selector, labels.AlertName)
	isOpen := func(name string) bool {
		rules := slices.DeleteFunc(slices.Clone(known.Rules), func(rule Rule) bool { return rule.Name != name })
		return len(rules) == 0 || slices.ContainsFunc(rules, func(rule Rule) bool { return !rule.Builtin })
	}
	if len(named) == 0 || slices.ContainsFunc(named, isOpen) {
		return ""
	}
	if reached, obstacles := reach(selector, r.minLevel, known.Rules); len(reached) == 0 {
		return "it matches nothing, because " + listSome(obstacles, maxObstacles, "; ")
	}
	return ""
}

// mistakeInNames describes a name in a positive matcher that nothing can have, or returns "".
func mistakeInNames(m *labels.Matcher, known Names) string {
	names := valuesOf(m)
	if len(names) == 0 && m.Name != labels.AlertName {
		names = literalsOf(m.Value)
	}
	current := known.of(m.Name)
	for _, name := range names {
		differsInCase := func(other string) bool { return strings.EqualFold(name, other) }
		switch {
		case slices.Contains(current, name):
		case m.Name != labels.AlertName:
			if notInNamespace.MatchString(name) {
				return `no namespace can have that name; use lower case, and for several, write namespace=~"shop|cart" without spaces`
			}
		case name == "", name != strings.TrimSpace(name), strings.ContainsAny(name, "|,*"):
			return `no alert has that name; for several, write alertname=~"WorkloadDown|NodeNotReady" without spaces`
		case slices.ContainsFunc(current, differsInCase):
			return "no alert has that name; write " + current[slices.IndexFunc(current, differsInCase)]
		}
	}
	return ""
}

// valuesOf returns all values that a positive matcher accepts, or nil if they are too many.
func valuesOf(m *labels.Matcher) []string {
	if m.Type == labels.MatchEqual || m.Value == "" {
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
	return slices.DeleteFunc(slices.Clone(values), func(value string) bool { return !accepts(selector, label, value) })
}

// accepts reports whether a value meets all conditions of a selector on a label.
func accepts(selector model.Matchers, label, value string) bool {
	return !slices.ContainsFunc(selector, func(m *labels.Matcher) bool { return m.Name == label && !m.Matches(value) })
}
