package traffic

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	prommodel "github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// A selector holds label matchers in the syntax of PromQL.
type selector []string

func (s selector) with(label string, operator labels.MatchType, value string) selector {
	return append(slices.Clip(s), fmt.Sprintf("%s%v%q", quoteName(label), operator, value))
}

// of returns the selector of a metric.
func (s selector) of(metric string) string {
	matchers := strings.Join(s, ", ")
	if quoted := quoteName(metric); quoted != metric {
		return "{" + quoted + ", " + matchers + "}"
	}
	return metric + "{" + matchers + "}"
}

// over returns a function of the series of a metric in a window.
func (s selector) over(function, metric string, seconds int64) string {
	return fmt.Sprintf("%s(%s[%v])", function, s.of(metric), prommodel.Duration(time.Duration(seconds)*time.Second))
}

// aggregation returns one such as sum by (pod) (operand).
func aggregation(operator string, by []string, operand string) string {
	var names []string
	for _, label := range by {
		if name := quoteName(label); !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	if len(names) == 0 {
		return operator + "(" + operand + ")"
	}
	return fmt.Sprintf("%s by (%s) (%s)", operator, strings.Join(names, ", "), operand)
}

// quoteName quotes a name of the conventions if PromQL requires that.
func quoteName(name string) string {
	if prommodel.LegacyValidation.IsValidLabelName(name) {
		return name
	}
	return strconv.Quote(name)
}

// matching returns a matcher for a pattern, which must be valid.
func matching(label, pattern string) *labels.Matcher {
	return labels.MustNewMatcher(labels.MatchRegexp, label, pattern)
}

// literal returns a valid pattern for any name. That of a pod's owner is not validated by Kubernetes.
func literal(name string) string {
	return regexp.QuoteMeta(strings.ToValidUTF8(name[:min(len(name), model.MaxName)], ""))
}
