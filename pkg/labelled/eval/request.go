package eval

import (
	"encoding/json"
	"fmt"
	"regexp/syntax"
	"slices"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
)

// Path is the route of the peer API to which a [Request] is posted, in JSON.
const Path = "/peer/v1/series"

const (
	// MaxBody limits an encoded request, in bytes.
	MaxBody = 1 << 20
	// MaxOperations limits the operations of a request.
	MaxOperations = 256
	// maxPatternSize limits the distinct regular expressions of a request, in characters and operators
	// after repetitions are expanded. That bounds the memory of their programs, and allows a list of 2000 pods.
	maxPatternSize = 128 << 10

	nameLabel = model.MetricNameLabel
)

// A Request is a batch of operations on one node.
type Request struct {
	Operations []Operation `json:"operations"`
	// Ended is the end of the last slot of a node that is gone for good, in Unix seconds, and otherwise 0.
	// All its series end there.
	Ended int64 `json:"ended,omitempty"`
}

// Validate returns an error unless agents accept the request.
func (r *Request) Validate() error {
	if len(r.Operations) == 0 || len(r.Operations) > MaxOperations {
		return fmt.Errorf("%d operations are not between 1 and %d", len(r.Operations), MaxOperations)
	}
	if r.Ended < 0 || r.Ended > maxTime/1000 {
		return fmt.Errorf("the end of the node, %d, is out of range", r.Ended)
	}
	size, counted := 0, map[string]bool{}
	for i := range r.Operations {
		if err := r.Operations[i].Validate(); err != nil {
			return err
		}
		for _, m := range r.Operations[i].Matchers {
			if m.Type != labels.MatchRegexp && m.Type != labels.MatchNotRegexp || counted[m.String()] {
				continue
			}
			counted[m.String()] = true
			parsed, err := syntax.Parse(m.Value, syntax.Perl)
			if err != nil {
				return fmt.Errorf("the matcher of %.64q: %w", m.Name, err)
			}
			if size += patternSize(parsed); size > maxPatternSize {
				return fmt.Errorf("the regular expressions have more than %d characters, counting repetitions", maxPatternSize)
			}
		}
	}
	return nil
}

// patternSize returns the characters and operators of an expression with its repetitions expanded.
func patternSize(re *syntax.Regexp) int {
	size := max(1, len(re.Rune))
	for _, sub := range re.Sub {
		size += patternSize(sub)
	}
	if re.Op == syntax.OpRepeat {
		size *= max(1, re.Min, re.Max)
	}
	return size
}

// ParseRequest decodes and validates a request. It compiles regular expressions only once it has
// checked their size.
func ParseRequest(body []byte) (*Request, error) {
	var r Request
	if err := json.Unmarshal(body, &r); err != nil {
		return nil, err
	}
	if err := r.Validate(); err != nil {
		return nil, err
	}
	compiled := map[string]*labels.Matcher{}
	for _, o := range r.Operations {
		for i, m := range o.Matchers {
			key := m.String()
			if compiled[key] == nil {
				var err error
				if compiled[key], err = labels.NewMatcher(m.Type, m.Name, m.Value); err != nil {
					return nil, fmt.Errorf("the matcher of %.64q: %w", m.Name, err)
				}
			}
			o.Matchers[i] = compiled[key]
		}
	}
	return &r, nil
}

// Matchers selects the series that satisfy all of its elements. In JSON, each is an array of the label
// name, the operator and the value. Decoded matchers are usable only after [ParseRequest].
type Matchers []*labels.Matcher

// MarshalJSON implements [json.Marshaler].
func (all Matchers) MarshalJSON() ([]byte, error) {
	texts := make([][3]string, len(all))
	for i, m := range all {
		texts[i] = [3]string{m.Name, m.Type.String(), m.Value}
	}
	return json.Marshal(texts)
}

// UnmarshalJSON implements [json.Unmarshaler].
func (all *Matchers) UnmarshalJSON(b []byte) error {
	var texts [][3]string
	if err := json.Unmarshal(b, &texts); err != nil {
		return err
	}
	types := []labels.MatchType{labels.MatchEqual, labels.MatchNotEqual, labels.MatchRegexp, labels.MatchNotRegexp}
	*all = nil
	for _, text := range texts {
		i := slices.IndexFunc(types, func(t labels.MatchType) bool { return t.String() == text[1] })
		if i < 0 {
			return fmt.Errorf("the operator %.8q is not one of %s", text[1], types)
		}
		*all = append(*all, &labels.Matcher{Type: types[i], Name: text[0], Value: text[2]})
	}
	return nil
}

// Match reports whether the value of a label satisfies the matchers of that label.
func (all Matchers) Match(name, value string) bool {
	return !slices.ContainsFunc(all, func(m *labels.Matcher) bool { return m.Name == name && !m.Matches(value) })
}

// Families returns the families of the catalogue that have a metric whose name satisfies the matchers.
func Families(matchers Matchers) (selected []*labelled.Family) {
	all := labelled.Families()
	for i := range all {
		if slices.ContainsFunc(all[i].Metrics(), func(name string) bool { return matchers.Match(nameLabel, name) }) {
			selected = append(selected, &all[i])
		}
	}
	return selected
}
