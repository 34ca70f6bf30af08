package custommetrics

import (
	"regexp"
	"slices"
	"strings"

	"github.com/prometheus/prometheus/model/labels"
	kubelabels "k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/selection"

	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query"
)

// maxSelector limits the text of a metric's selector, in bytes.
const maxSelector = 4 << 10

// matchersOf returns the matchers that are equivalent to a selector.
func matchersOf(s kubelabels.Selector) (all model.Matchers, _ error) {
	if len(s.String()) > maxSelector {
		return nil, query.Errorf(query.Invalid, "the selector of the metric is longer than %d bytes", maxSelector)
	}
	requirements, _ := s.Requirements()
	for _, r := range requirements {
		switch r.Operator() {
		case selection.Equals, selection.DoubleEquals, selection.In:
			all = append(all, oneOf(r.Key(), r.ValuesUnsorted()...))
		case selection.NotEquals, selection.NotIn:
			all = append(all, noneOf(r.Key(), r.ValuesUnsorted()...))
		case selection.Exists:
			all = append(all, noneOf(r.Key(), ""))
		case selection.DoesNotExist:
			all = append(all, oneOf(r.Key(), ""))
		case selection.GreaterThan, selection.LessThan:
			return nil, query.Errorf(query.Invalid, "the selector of a metric cannot compare numbers, as in %s", &r)
		}
	}
	return all, nil
}

// oneOf returns a matcher of some values. If there are several, they must be valid UTF-8.
func oneOf(label string, values ...string) *labels.Matcher {
	values = slices.Compact(slices.Sorted(slices.Values(values)))
	if len(values) == 1 {
		return labels.MustNewMatcher(labels.MatchEqual, label, values[0])
	}
	for i, value := range values {
		values[i] = regexp.QuoteMeta(value)
	}
	return labels.MustNewMatcher(labels.MatchRegexp, label, strings.Join(values, "|"))
}

func noneOf(label string, values ...string) *labels.Matcher {
	inverse, _ := oneOf(label, values...).Inverse() // The pattern has compiled before.
	return inverse
}

// selectorOf returns matchers as PromQL.
func selectorOf(ms model.Matchers) string {
	texts := make([]string, len(ms))
	for i, m := range ms {
		texts[i] = m.String()
	}
	return "{" + strings.Join(texts, ",") + "}"
}
