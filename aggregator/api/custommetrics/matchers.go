package custommetrics

import (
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
			all = append(all, model.AnyOf(r.Key(), r.ValuesUnsorted()...))
		case selection.NotEquals, selection.NotIn:
			all = append(all, model.Not(model.AnyOf(r.Key(), r.ValuesUnsorted()...)))
		case selection.Exists:
			all = append(all, model.Present(r.Key()))
		case selection.DoesNotExist:
			all = append(all, model.Equal(r.Key(), ""))
		case selection.GreaterThan, selection.LessThan:
			return nil, query.Errorf(query.Invalid, "the selector of a metric cannot compare numbers, as in %s", &r)
		}
	}
	return all, nil
}
