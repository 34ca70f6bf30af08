package model

import (
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/prometheus/prometheus/model/labels"
)

// The labels that identify a series. A label that an entity lacks is empty, such as the container of a
// pod's own series.
const (
	NameLabel      = "__name__"
	NodeLabel      = "node"
	NamespaceLabel = "namespace"
	PodLabel       = "pod"
	ContainerLabel = "container"
)

// NewMatcher returns a matcher with one of the operators =, !=, =~ and !~.
func NewMatcher(label, operator, value string) (*labels.Matcher, error) {
	for _, t := range []labels.MatchType{labels.MatchEqual, labels.MatchNotEqual, labels.MatchRegexp, labels.MatchNotRegexp} {
		if t.String() != operator {
			continue
		}
		m, err := labels.NewMatcher(t, label, value)
		if err != nil {
			return nil, fmt.Errorf("the matcher of %.64q: %w", label, err)
		}
		return m, nil
	}
	return nil, fmt.Errorf("the operator %.8q is not one of =, !=, =~, !~", operator)
}

// Equal returns the matcher label=value.
func Equal(label, value string) *labels.Matcher {
	return labels.MustNewMatcher(labels.MatchEqual, label, value)
}

// Present returns the matcher label!="".
func Present(label string) *labels.Matcher {
	return labels.MustNewMatcher(labels.MatchNotEqual, label, "")
}

// AnyOf is like [OneOf], but sorts the values and omits duplicates. Equal sets then give equal matchers.
func AnyOf(label string, values ...string) *labels.Matcher {
	return OneOf(label, slices.Compact(slices.Sorted(slices.Values(values))))
}

// OneOf returns a matcher for a list of values. If the list is empty, it matches nothing.
func OneOf(label string, values []string) *labels.Matcher {
	switch len(values) {
	case 0:
		return labels.MustNewMatcher(labels.MatchNotRegexp, label, ".*")
	case 1:
		return Equal(label, values[0])
	}
	return labels.MustNewMatcher(labels.MatchRegexp, label, alternatives(values))
}

// Between returns a matcher for the values from first to last in byte order, inclusive. An empty last is no limit. The
// matcher compares only up to the first character in which the two differ, so it also matches some nearby values.
func Between(label, first, last string) *labels.Matcher {
	common := 0
	for common < min(len(first), len(last)) && first[common] == last[common] && first[common] < utf8.RuneSelf {
		common++
	}
	low, high := rune(0), rune(utf8.MaxRune)
	if common < len(last) && last[common] < utf8.RuneSelf {
		high = rune(last[common])
	}
	quantifier := "?" // first may end with the common prefix
	if common < len(first) {
		low = min(rune(first[common]), utf8.RuneSelf, high)
		quantifier = ""
	}
	pattern := fmt.Sprintf(`%s([\x{%x}-\x{%x}].*)%s`, regexp.QuoteMeta(first[:common]), low, high, quantifier)
	return labels.MustNewMatcher(labels.MatchRegexp, label, pattern)
}

// alternatives returns the regular expression that matches any of the values.
func alternatives(values []string) string {
	quoted := make([]string, len(values))
	for i, v := range values {
		quoted[i] = regexp.QuoteMeta(strings.ToValidUTF8(v, "\uFFFD")) // Invalid UTF-8 would not compile.
	}
	return strings.Join(quoted, "|")
}

// valuesOf is the inverse of [OneOf] for names of objects, in which only the dot needs quoting. It returns false for any other matcher.
func valuesOf(m *labels.Matcher) (values []string, ok bool) {
	if m.Type != labels.MatchRegexp {
		return []string{m.Value}, m.Type == labels.MatchEqual
	}
	for quoted := range strings.SplitSeq(m.Value, "|") {
		value := strings.ReplaceAll(quoted, `\.`, ".")
		if regexp.QuoteMeta(value) != quoted {
			return nil, false
		}
		values = append(values, value)
	}
	return values, true
}

// Matching returns the matcher label=~pattern. It panics if the pattern is invalid.
func Matching(label, pattern string) *labels.Matcher {
	return labels.MustNewMatcher(labels.MatchRegexp, label, pattern)
}

// Not returns the opposite of a matcher.
func Not(m *labels.Matcher) *labels.Matcher {
	inverse, _ := m.Inverse() // The pattern has compiled before.
	return inverse
}

// Renamed returns the same condition on another label. It shares the compiled expression with m.
func Renamed(m *labels.Matcher, label string) *labels.Matcher {
	renamed := *m
	renamed.Name = label
	return &renamed
}

// Matchers selects the series that satisfy all of its elements. In JSON, each is an array of the label
// name, the operator and the value.
type Matchers []*labels.Matcher

// Match reports whether the value of a label satisfies the matchers of that label.
func (all Matchers) Match(label, value string) bool {
	for _, m := range all {
		if m.Name == label && !m.Matches(value) {
			return false
		}
	}
	return true
}

// MatchSeries reports whether the labels of a series satisfy all matchers.
func (all Matchers) MatchSeries(series labels.Labels) bool {
	for _, m := range all {
		if !m.Matches(series.Get(m.Name)) {
			return false
		}
	}
	return true
}

// Required returns the value of the first matcher label=value whose value is not empty, or "".
func (all Matchers) Required(label string) string {
	for _, m := range all {
		if m.Name == label && m.Type == labels.MatchEqual && m.Value != "" {
			return m.Value
		}
	}
	return ""
}

// Listed returns the values of the first matcher that lists the values of a label, none of which is empty. Otherwise it returns nil.
func (all Matchers) Listed(label string) []string {
	for _, m := range all.Only(label) {
		if values, ok := valuesOf(m); ok && !slices.Contains(values, "") {
			return values
		}
	}
	return nil
}

// Only returns a copy with the matchers of some labels.
func (all Matchers) Only(names ...string) Matchers {
	return slices.DeleteFunc(slices.Clone(all), func(m *labels.Matcher) bool { return !slices.Contains(names, m.Name) })
}

// Without returns a copy without the matchers of some labels.
func (all Matchers) Without(names ...string) Matchers {
	return slices.DeleteFunc(slices.Clone(all), func(m *labels.Matcher) bool { return slices.Contains(names, m.Name) })
}

// With returns a copy with more matchers.
func (all Matchers) With(more ...*labels.Matcher) Matchers { return slices.Concat(all, more) }

// plainName matches the names of metrics that PromQL accepts without quotes.
var plainName = regexp.MustCompile(`^[a-zA-Z_:][a-zA-Z0-9_:]*$`)

// Selector returns the matchers in the syntax of PromQL, for a metric. If metric is empty, the selector has no name.
func (all Matchers) Selector(metric string) string {
	var parts []string
	if metric != "" && !plainName.MatchString(metric) {
		parts = append(parts, strconv.Quote(metric))
		metric = ""
	}
	for _, m := range all {
		parts = append(parts, m.String())
	}
	return metric + "{" + strings.Join(parts, ", ") + "}"
}

// MarshalJSON implements [json.Marshaler].
func (all Matchers) MarshalJSON() ([]byte, error) {
	texts := make([][3]string, len(all))
	for i, m := range all {
		texts[i] = [3]string{m.Name, m.Type.String(), m.Value}
	}
	return json.Marshal(texts)
}

// UnmarshalJSON implements [json.Unmarshaler]. It compiles the regular expressions.
func (all *Matchers) UnmarshalJSON(b []byte) error {
	var texts [][3]string
	if err := json.Unmarshal(b, &texts); err != nil {
		return err
	}
	*all = nil
	for _, text := range texts {
		m, err := NewMatcher(text[0], text[1], text[2])
		if err != nil {
			return err
		}
		*all = append(*all, m)
	}
	return nil
}
