package model

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// A Label is the name of a label that identifies series.
type Label string

// The labels.
const (
	NodeLabel      Label = "node"
	NamespaceLabel Label = "namespace"
	PodLabel       Label = "pod"
	ContainerLabel Label = "container"
)

// A Matcher is a condition on the value of one label. A label that an entity
// lacks is empty: for example, the container label of a pod's own series.
type Matcher struct {
	Label Label
	// Op is =, !=, =~ or !~. As in Prometheus, a regular expression must match
	// the whole value.
	Op    string
	Value string

	pattern *regexp.Regexp
	// literals is the set of matching values if the pattern is only a list of
	// alternatives. Dashboards send lists of hundreds of names.
	literals map[string]bool
}

// NewMatcher returns a matcher. It fails if the operator or the regular
// expression is invalid.
func NewMatcher(label Label, op, value string) (Matcher, error) {
	m := Matcher{Label: label, Op: op, Value: value}
	switch op {
	case "=", "!=":
		return m, nil
	case "=~", "!~":
	default:
		return m, fmt.Errorf("%q is not one of =, !=, =~, !~", op)
	}
	if m.literals = literals(value); m.literals != nil {
		return m, nil
	}
	var err error
	if m.pattern, err = regexp.Compile("^(?s:" + value + ")$"); err != nil && strings.Contains(value, `\Q`) {
		m.pattern, err = regexp.Compile("^(?s:" + value + `\E)$`) // \Q is valid without a closing \E
	}
	return m, err
}

// literals returns the alternatives of a regular expression that is a list of
// names. It returns nil for any other expression.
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

// A Selector matches the entities that meet all of its conditions. A nil
// Selector matches all entities. A Selector is immutable and safe for
// concurrent use.
type Selector struct{ matchers []Matcher }

// Select returns a selector with the given matchers, or nil if there are none.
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

// Pod reports whether a pod meets the conditions on the namespace and pod
// labels.
func (s *Selector) Pod(namespace, name string) bool {
	return s == nil || s.Match(NamespaceLabel, namespace) && s.Match(PodLabel, name)
}

// Constrains reports whether s has a condition on label.
func (s *Selector) Constrains(label Label) bool {
	return s != nil && slices.ContainsFunc(s.matchers, func(m Matcher) bool { return m.Label == label })
}

// Without returns a copy of s without the conditions on label, or nil if no
// condition remains.
func (s *Selector) Without(label Label) *Selector {
	if s == nil {
		return nil
	}
	return Select(slices.DeleteFunc(slices.Clone(s.matchers), func(m Matcher) bool { return m.Label == label })...)
}

// And returns a copy of s that also requires label to have one of the values.
func (s *Selector) And(label Label, values []string) *Selector {
	m := Matcher{Label: label, Op: "=~", literals: map[string]bool{}}
	quoted := make([]string, len(values))
	for i, v := range values {
		m.literals[v], quoted[i] = true, regexp.QuoteMeta(v)
	}
	m.Value = strings.Join(quoted, "|")
	return s.With(m)
}

// With returns a copy of s that also has the condition m.
func (s *Selector) With(m Matcher) *Selector {
	if s == nil {
		return Select(m)
	}
	return Select(append(slices.Clone(s.matchers), m)...)
}

// String returns the selector in PromQL syntax, without braces:
// pod=~"cart-.*",node!="a".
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
			return nil, fmt.Errorf("%q is not a condition such as pod=\"cart\"", text)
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

// MarshalText implements [encoding.TextMarshaler].
func (s *Selector) MarshalText() ([]byte, error) { return []byte(s.String()), nil }

// UnmarshalText implements [encoding.TextUnmarshaler].
func (s *Selector) UnmarshalText(text []byte) error {
	parsed, err := ParseSelector(string(text))
	if parsed != nil {
		*s = *parsed
	}
	return err
}
