package model

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// A Label is one of those that tell series apart.
type Label string

// The labels.
const (
	NodeLabel      Label = "node"
	NamespaceLabel Label = "namespace"
	PodLabel       Label = "pod"
	ContainerLabel Label = "container"
)

// A Matcher is a condition on the value of one label. A label that an entity lacks is
// empty, as a pod's own container is.
type Matcher struct {
	Label Label
	// Op is =, !=, =~ or !~, with Prometheus' meaning: a regular expression has to match
	// the whole value.
	Op    string
	Value string

	pattern *regexp.Regexp
	// literals are all values that the pattern matches, if it is no more than a list of
	// them, as dashboards send by the hundred.
	literals map[string]bool
}

// NewMatcher makes a matcher. It fails if the operator is none or the regular
// expression cannot be read.
func NewMatcher(label Label, op, value string) (Matcher, error) {
	m := Matcher{Label: label, Op: op, Value: value}
	switch op {
	case "=", "!=":
		return m, nil
	case "=~", "!~":
	default:
		return m, fmt.Errorf("%q is none of =, !=, =~, !~", op)
	}
	if m.literals = literals(value); m.literals != nil {
		return m, nil
	}
	var err error
	if m.pattern, err = regexp.Compile("^(?s:" + value + ")$"); err != nil && strings.Contains(value, `\Q`) {
		m.pattern, err = regexp.Compile("^(?s:" + value + `\E)$`) // a quotation need not be closed
	}
	return m, err
}

// literals returns the alternatives of a regular expression that is a list of names,
// nil if it is more than that.
func literals(pattern string) map[string]bool {
	if strings.HasPrefix(pattern, "(") && strings.HasSuffix(pattern, ")") { // as Grafana sends it
		pattern = pattern[1 : len(pattern)-1]
	}
	if strings.ContainsAny(pattern, `\.+*?()[]{}^$`) {
		return nil
	}
	all := map[string]bool{}
	for s := range strings.SplitSeq(pattern, "|") {
		all[s] = true
	}
	return all
}

// Matches reports whether the value of the label meets the condition.
func (m *Matcher) Matches(value string) bool {
	switch m.Op {
	case "=":
		return value == m.Value
	case "!=":
		return value != m.Value
	}
	found := false
	if m.literals != nil {
		found = m.literals[value]
	} else {
		found = m.pattern.MatchString(value)
	}
	return found == (m.Op == "=~")
}

// A Selector keeps the entities that meet all of its conditions; a nil one keeps all. It
// never changes, and is safe for concurrent use.
type Selector struct{ matchers []Matcher }

// Select makes a selector, nil without matchers.
func Select(matchers ...Matcher) *Selector {
	if len(matchers) == 0 {
		return nil
	}
	return &Selector{slices.Clone(matchers)}
}

// Match reports whether the value of a label meets the conditions on it.
func (s *Selector) Match(label Label, value string) bool {
	if s == nil {
		return true
	}
	for i := range s.matchers {
		if m := &s.matchers[i]; m.Label == label && !m.Matches(value) {
			return false
		}
	}
	return true
}

// Pod reports whether a pod meets the conditions on it and its namespace.
func (s *Selector) Pod(namespace, name string) bool {
	return s == nil || s.Match(NamespaceLabel, namespace) && s.Match(PodLabel, name)
}

// Without is the selector without its conditions on a label, nil if none is left.
func (s *Selector) Without(label Label) *Selector {
	if s == nil {
		return nil
	}
	return Select(slices.DeleteFunc(slices.Clone(s.matchers), func(m Matcher) bool { return m.Label == label })...)
}

// And is the selector with one more condition: the label has one of these values.
func (s *Selector) And(label Label, values []string) *Selector {
	m := Matcher{Label: label, Op: "=~", literals: map[string]bool{}}
	quoted := make([]string, len(values))
	for i, v := range values {
		m.literals[v], quoted[i] = true, regexp.QuoteMeta(v)
	}
	m.Value = strings.Join(quoted, "|")
	if s == nil {
		return Select(m)
	}
	return Select(append(slices.Clone(s.matchers), m)...)
}

// String is the selector as PromQL writes it, without braces: pod=~"cart-.*",node!="a".
func (s *Selector) String() string {
	if s == nil {
		return ""
	}
	var b strings.Builder
	for i := range s.matchers {
		if i > 0 {
			b.WriteByte(',')
		}
		b.WriteString(string(s.matchers[i].Label) + s.matchers[i].Op + strconv.Quote(s.matchers[i].Value))
	}
	return b.String()
}

// ParseSelector is the inverse of [Selector.String].
func ParseSelector(text string) (*Selector, error) {
	var matchers []Matcher
	for text != "" {
		at := strings.IndexAny(text, "=!")
		quote := strings.IndexByte(text, '"')
		if at < 0 || quote < at {
			return nil, fmt.Errorf("%q is no condition such as pod=\"cart\"", text)
		}
		label := Label(text[:at])
		if !slices.Contains([]Label{NodeLabel, NamespaceLabel, PodLabel, ContainerLabel}, label) {
			return nil, fmt.Errorf("unknown label %q", label)
		}
		quoted, err := strconv.QuotedPrefix(text[quote:])
		if err != nil {
			return nil, fmt.Errorf("value of %s: %w", label, err)
		}
		value, err := strconv.Unquote(quoted)
		if err != nil {
			return nil, fmt.Errorf("value of %s: %w", label, err)
		}
		m, err := NewMatcher(label, text[at:quote], value)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", label, err)
		}
		matchers = append(matchers, m)
		if text = text[quote+len(quoted):]; text != "" {
			if text[0] != ',' || len(text) == 1 {
				return nil, errors.New("conditions are not separated by a comma")
			}
			text = text[1:]
		}
	}
	return Select(matchers...), nil
}
