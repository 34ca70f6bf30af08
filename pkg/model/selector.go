package model

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/prometheus/prometheus/model/labels"
)

// A Selector matches the entities that meet all of its conditions. A nil
// Selector matches all entities. A Selector is immutable and safe for
// concurrent use.
type Selector struct {
	matchers Matchers
	lists    []valueList
}

// A valueList requires a label to have one of some values. It is not a matcher, because compiling the
// regular expression for thousands of names would take hundreds of MiB.
type valueList struct {
	label  string
	values []string // sorted
}

// Select returns a selector with the given matchers, or nil if there are none.
func Select(matchers ...*labels.Matcher) *Selector {
	if len(matchers) == 0 {
		return nil
	}
	return &Selector{matchers: slices.Clone(matchers)}
}

// conditions returns a shallow copy of s, which may be nil.
func (s *Selector) conditions() Selector {
	if s == nil {
		return Selector{}
	}
	return *s
}

// Matchers returns the conditions as matchers.
func (s *Selector) Matchers() Matchers {
	c := s.conditions()
	all := slices.Clone(c.matchers)
	for _, l := range c.lists {
		all = append(all, OneOf(l.label, l.values))
	}
	return all
}

// Match reports whether the value of a label meets the conditions on it.
func (s *Selector) Match(label, value string) bool {
	if s == nil {
		return true
	}
	for _, l := range s.lists {
		if l.label != label {
			continue
		}
		if _, listed := slices.BinarySearch(l.values, value); !listed {
			return false
		}
	}
	return s.matchers.Match(label, value)
}

// Pod reports whether a pod meets the conditions on the namespace and pod
// labels.
func (s *Selector) Pod(namespace, name string) bool {
	return s.Match(NamespaceLabel, namespace) && s.Match(PodLabel, name)
}

// Constrains reports whether s has a condition on label.
func (s *Selector) Constrains(label string) bool {
	c := s.conditions()
	return slices.ContainsFunc(c.matchers, func(m *labels.Matcher) bool { return m.Name == label }) ||
		slices.ContainsFunc(c.lists, func(l valueList) bool { return l.label == label })
}

// Values returns a list that has every value of a label that meets the conditions. It returns false if no condition is a list.
func (s *Selector) Values(label string) (values []string, ok bool) {
	c := s.conditions()
	for _, l := range c.lists {
		if l.label == label {
			return slices.Clone(l.values), true
		}
	}
	for _, m := range c.matchers.Only(label) {
		if values, ok := valuesOf(m); ok {
			return values, true
		}
	}
	return nil, false
}

// Without returns a copy of s without the conditions on label, or nil if no
// condition remains.
func (s *Selector) Without(label string) *Selector {
	c := s.conditions()
	c.matchers = c.matchers.Without(label)
	c.lists = slices.DeleteFunc(slices.Clone(c.lists), func(l valueList) bool { return l.label == label })
	if len(c.matchers) == 0 && len(c.lists) == 0 {
		return nil
	}
	return &c
}

// And returns a copy of s that also requires label to have one of the values.
func (s *Selector) And(label string, values []string) *Selector {
	if len(values) <= 1 {
		return s.With(OneOf(label, values))
	}
	c := s.conditions()
	c.lists = append(slices.Clip(c.lists), valueList{label, slices.Sorted(slices.Values(values))})
	return &c
}

// With returns a copy of s that also has the condition m.
func (s *Selector) With(m *labels.Matcher) *Selector {
	c := s.conditions()
	c.matchers = c.matchers.With(m)
	return &c
}

// String returns the selector in PromQL syntax, without braces:
// pod=~"cart-.*",node!="a".
func (s *Selector) String() string {
	c := s.conditions()
	var texts []string
	for _, m := range c.matchers {
		texts = append(texts, m.String())
	}
	for _, l := range c.lists {
		texts = append(texts, l.label+"=~"+strconv.Quote(alternatives(l.values)))
	}
	return strings.Join(texts, ",")
}

// ParseSelector is the inverse of [Selector.String].
func ParseSelector(text string) (*Selector, error) {
	var matchers Matchers
	for text != "" {
		at := strings.IndexAny(text, "=!")
		quote := strings.IndexByte(text, '"')
		if at < 0 || quote < at {
			return nil, fmt.Errorf("%q is not a condition such as pod=\"cart\"", text)
		}
		label := text[:at]
		if !slices.Contains([]string{NodeLabel, NamespaceLabel, PodLabel, ContainerLabel}, label) {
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
			return nil, err
		}
		matchers = append(matchers, m)
		text = text[quote+len(quoted):]
		if text != "" {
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
