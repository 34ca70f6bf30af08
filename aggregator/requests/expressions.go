package requests

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	prommodel "github.com/prometheus/common/model"

	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// over returns a function of the series of a metric in a window.
func over(function string, ms model.Matchers, metric string, seconds int64) string {
	return fmt.Sprintf("%s(%s[%v])", function, ms.Selector(metric), prommodel.Duration(time.Duration(seconds)*time.Second))
}

// aggregation returns an expression such as sum by (pod) (operand).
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

// literal returns a valid pattern for any name. Kubernetes does not validate the name of a pod's owner.
func literal(name string) string {
	return regexp.QuoteMeta(strings.ToValidUTF8(name[:min(len(name), model.MaxName)], ""))
}
